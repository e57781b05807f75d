/** Neither the reporting code that runs in the core nor the data of a reporting part can prevent a failover. */
import { expect, test } from 'vitest';
import type { Condition } from '#src/conditions/types.ts';
import { asked, isWhole, prefers, runningCluster } from '#test/cluster/support/cluster.ts';
import { INJECTED } from '#test/simulator/node.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const PLAN = { nodes: 2, services: [{ name: 'web', domain: 'second' }], domains: [prefers('second', 2, 1)] };

function bug(): never {
  throw new Error(INJECTED);
}

async function failOver(world: World) {
  expect(world.where('service:web')).toEqual([2]);
  world.host(2).killDaemon();
  await world.until('web runs on node 1', () => world.where('service:web').join() === '1');
}

const faults = (world: World) => world.host(1).daemon?.core.state.faults.map(({ resource }) => resource);

test.each(['peer.dead', 'view.active', 'node.lost'])(
  'an exception for the event %s raises a condition',
  async (name) => {
    let isPlanted = false;
    const world = createWorld(1, PLAN, undefined, {
      heard: (_, event) => void (isPlanted && event.name === name && bug()),
    });
    world.powerOnAll();
    await world.until('everything runs', () => isWhole(world));
    isPlanted = true;
    await failOver(world);
    expect(faults(world)).toEqual(['events']);
  },
);

test('an exception in a listener or a published warning raises a condition', async () => {
  const world = await runningCluster(PLAN);
  world.host(1).daemon?.onEvent(bug);
  world
    .host(1)
    .daemon?.warn('bug', Object.defineProperty({}, 'text', { get: bug, enumerable: true }) as Condition);
  await world.run(3_000);
  // The warning would also stop the status part, which the simulator's rules need.
  world.host(1).daemon?.warn('bug', undefined);
  await failOver(world);
  expect(faults(world)).toEqual(expect.arrayContaining(['events', 'checks']));
});

test('the core refuses records and events that it could not store', async () => {
  const world = await runningCluster(PLAN);
  const core = world.hosts.find(({ daemon }) => daemon?.core.state.isCoordinator)?.daemon?.core;
  const act = (action: string, ...args: unknown[]) =>
    asked(world, core?.act('web', action, args).catch(String));
  const write = (id: string, value: unknown) =>
    act('write', core?.state.view?.epoch, new Map([[`web-link:${id}`, value]]));
  const text = 'x'.repeat(1_100_000);
  for (const { daemon } of world.hosts) daemon?.breakParts(['web']);
  expect(await write('a', { text })).toBe(true);
  expect(await write('b', { text })).toContain('too large');
  expect(await write('a', null)).toBe(true);
  for (const value of [undefined, { count: 1n }]) expect(await write('c', value)).toContain('TypeError');
  expect(await act('emit', { name: 'notify.ok', message: text })).toContain('too large');
  await failOver(world);
});
