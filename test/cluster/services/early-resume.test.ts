/** A migrated guest runs on the target while the source is still freeing its memory. */
import { expect, test } from 'vitest';
import { asked, eventsOf, isWhole, runningCluster, serviceOn } from '#test/cluster/support/cluster.ts';
import { expectNoRestart, guest, guestOnDrbd } from '#test/cluster/support/guests.ts';
import type { World } from '#test/simulator/world-type.ts';

const ID = 'service:a';
const EXIT_MS = 8_000;

/** Migrates a guest on DRBD, and resolves when it runs on the target. Node 1 is the coordinator. */
async function resumed(from: number, to: number) {
  const [disk] = guestOnDrbd('a').resources ?? [];
  const resources = [...(disk ? [disk] : []), ...(guest('a', { exit: `${EXIT_MS}` }).resources ?? [])];
  const world = await runningCluster({ nodes: 2, services: [{ name: 'a', resources }] });
  const migrate = (node: number) =>
    world.host(2).daemon?.service({ verb: 'migrate', service: ID, node: `node${node}` });
  if (from === 2) await asked(world, migrate(2));
  await world.run(5_000);
  const command = migrate(to);
  await world.until('it runs on the target', () => world.where(ID).includes(to));
  return { world, command };
}

function startedOn(world: World, node: number): Promise<void> {
  return world.until('it is started', () => {
    if (world.host(node).daemon === undefined) return false;
    const { state, owner } = serviceOn(world, node, ID);
    return state === 'started' && owner === `node${node}`;
  });
}

const WAYS = [
  [1, 2],
  [2, 1],
] as const;

test.each(WAYS)('from node %i to %i, only the change of owner waits for the source', async (from, to) => {
  const { world, command } = await resumed(from, to);
  await world.run(EXIT_MS / 2);
  expect(serviceOn(world, 1, ID)).toMatchObject({ state: 'migrating', owner: `node${from}` });
  const { code, message, pauseMs = Infinity } = await asked(world, command);
  expect(pauseMs).toBeLessThan(200);
  expect([code, message]).toEqual([
    'SUCCESS',
    `${ID} is now running on node${to} after a pause of ${pauseMs} ms`,
  ]);
  await world.run(1_000);
  for (const node of [1, 2])
    expect(eventsOf(world, node).findLast(({ name }) => name === 'service.started')).toMatchObject({
      data: { pauseMs },
      message: expect.stringContaining(`the guest was paused for ${pauseMs} ms`),
    });
  expectNoRestart(world);
});

test('a later start does not repeat the pause', async () => {
  const { world, command } = await resumed(1, 2);
  await asked(world, command);
  expect(
    await asked(world, world.host(1).daemon?.service({ verb: 'restart', service: ID })),
  ).not.toHaveProperty('pauseMs');
  expect(eventsOf(world, 1).findLast(({ name }) => name === 'service.started')).not.toHaveProperty('data');
});

test.each(WAYS.flatMap(([from, to]) => [1, 2].map((node) => [from, to, node] as const)))(
  'from node %i to %i, the guest survives a crash of the daemon on node %i',
  async (from, to, node) => {
    const { world } = await resumed(from, to);
    world.apply({ kind: 'kill-daemon', node, restart: true });
    await world.run(1_000);
    await world.until('both are members', () => isWhole(world));
    await startedOn(world, to);
    expect(world.where(ID)).toEqual([to]);
    expectNoRestart(world);
  },
);

test.each(WAYS)('from node %i to %i, the guest survives the death of the source', async (from, to) => {
  const { world } = await resumed(from, to);
  world.apply({ kind: 'power-off', node: from });
  await startedOn(world, to);
  expect(world.where(ID)).toEqual([to]);
  expectNoRestart(world);
});
