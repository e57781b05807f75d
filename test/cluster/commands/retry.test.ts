/** An operator's command tries a node again immediately, although the service has just failed there. */
import { expect, test } from 'vitest';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { asked, prefers, runningCluster, serviceOn } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const ID = 'service:db';
const GUEST = { ...RESOURCE_DEFAULTS, type: 'simguest', name: 'db', id: 'simguest:db' };
const domains = [prefers('first', 1, 2)];
const PLAIN = { nodes: 2, services: [{ name: 'db', domain: 'first' }], domains };
const LIVE = { nodes: 2, services: [{ name: 'db', domain: 'first', resources: [GUEST] }], domains };

function run(world: World, command: Omit<ServiceCommand, 'service'>, service = ID): Promise<CommandResult> {
  return asked(world, world.host(2).daemon?.service({ service, ...command }));
}

test('enable starts a service on a node where it has just failed', async () => {
  const world = await runningCluster(PLAIN);
  for (const node of [1, 2]) world.services.behave(ID, node, { start: 'fail' });
  expect(await run(world, { verb: 'restart' })).toMatchObject({ code: 'FAIL' });
  world.services.behave(ID, 2, {});
  expect(await run(world, { verb: 'enable', node: 'node2' })).toMatchObject({ code: 'SUCCESS' });
  expect(world.where(ID)).toEqual([2]);
});

test.each([
  [PLAIN, { verb: 'relocate', node: 'node2' }],
  [PLAIN, { verb: 'relocate' }],
  [LIVE, { verb: 'migrate', node: 'node2' }],
] as const)('a move retries a node where the start has just failed (%#)', async (plan, command) => {
  const world = await runningCluster(plan);
  world.services.behave(ID, 2, { start: 'fail' });
  expect(await run(world, { verb: 'relocate', node: 'node2' })).toMatchObject({
    code: 'RELO',
    message: expect.stringContaining('again: it failed on node2: start: '),
  });
  world.services.behave(ID, 2, {});
  expect(await run(world, command)).toMatchObject({ code: 'SUCCESS', owner: 'node2' });
  expect(world.where(ID)).toEqual([2]);
});

test('relocate also retries the services that move with the service', async () => {
  const services = ['db', 'web'].map((name) => ({ name, domain: 'first', keepTogether: 'shop' }));
  const world = await runningCluster({ nodes: 2, services, domains });
  const isOn = (node: string): boolean =>
    [ID, 'service:web'].every((id) => {
      const { state, owner } = serviceOn(world, 1, id);
      return state === 'started' && owner === node;
    });
  world.services.behave('service:web', 2, { start: 'fail' });
  await run(world, { verb: 'relocate', node: 'node2' });
  await world.until('both are back', () => isOn('node1'), 30_000);
  world.services.behave('service:web', 2, {});
  expect(await run(world, { verb: 'relocate', node: 'node2' })).toMatchObject({ code: 'SUCCESS' });
  await world.until('both have moved', () => isOn('node2'), 10_000);
});

test.each(['standby', 'reboot'] as const)('a repeated %s retries a failed migration', async (verb) => {
  const world = await runningCluster(LIVE);
  const drain = (): Promise<CommandResult> =>
    asked(world, world.host(2).daemon?.restrict({ verb, node: 'node1', wait: true }));
  world.services.behave(ID, 1, { migrate: 'fail' });
  expect(await drain()).toMatchObject({ code: 'FAIL' });
  world.services.behave(ID, 1, {});
  expect(await drain()).toMatchObject({ code: 'SUCCESS' });
  expect(world.where(ID)).toEqual([2]);
});

test('no command overrides a failed stop', async () => {
  const world = await runningCluster(PLAIN);
  world.services.behave(ID, 1, { stop: 'fail' });
  await run(world, { verb: 'relocate', node: 'node2' });
  for (const verb of ['enable', 'relocate', 'migrate'] as const)
    expect((await run(world, { verb, node: 'node2' })).code).not.toBe('SUCCESS');
  expect(serviceOn(world, 1, ID).state).toBe('failed');
  expect(world.where(ID)).toEqual([1]);
});
