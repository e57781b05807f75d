/** Guests migrate back when a standby or a reboot ends, and nothing is stopped for that. */
import { expect, test } from 'vitest';
import type { CommandResult, RestrictCommand, ServiceVerb } from '#src/api/types/commands.ts';
import { asked, prefers, runningCluster } from '#test/cluster/support/cluster.ts';
import {
  expectNoRestart,
  guest,
  guestOnDrbd,
  guestOnEachNode,
  places,
  waitsOn,
} from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const A = 'service:a';

async function restrict(
  world: World,
  verb: RestrictCommand['verb'],
  more: Partial<RestrictCommand> = {},
): Promise<string> {
  const result = await asked(
    world,
    world.host(2).daemon?.restrict({ verb, node: 'node1', wait: true, ...more }),
  );
  expect(result).toMatchObject({ code: 'SUCCESS' });
  return result.message;
}

function order(world: World, verb: ServiceVerb, node?: string): Promise<CommandResult> {
  return asked(world, world.host(2).daemon?.service({ verb, service: A, ...(node && { node }) }));
}

async function drained(services: ClusterPlan['services'], nodes = 2): Promise<World> {
  const world = await runningCluster({ nodes, services });
  expect(world.where(A)).toEqual([1]);
  await restrict(world, 'standby');
  return world;
}

async function settlesAt(world: World, expected: string): Promise<void> {
  await world.run(90_000);
  expect(places(world)).toBe(expected);
  expect(waitsOn(world, 2)).toBe('');
}

test('online migrates the guests back, and only names a service that would need a stop', async () => {
  const world = await drained([guest('a'), guest('b'), { name: 'c' }]);
  expect(await restrict(world, 'online')).toMatch(/service:a will migrate back\. service:c will not return/);
  await settlesAt(world, '1 2 2');
  expect(world.services.stops).toEqual(['service:c@1']);
});

test.each([
  [false, '1 2'],
  [true, '2 2'],
])('a reboot of the coordinator with stay=%s ends with the guests on %s', async (stay, expected) => {
  const world = await guestOnEachNode();
  await restrict(world, 'reboot', { stay });
  await settlesAt(world, expected);
  expectNoRestart(world);
});

test('online --stay declines the return', async () => {
  const world = await drained([guest('a')]);
  await restrict(world, 'online', { stay: true });
  await settlesAt(world, '2');
});

test.each(['migrate', 'relocate'] as const)('a guest stays after an operator has run %s', async (verb) => {
  const world = await drained([guest('a')], 3);
  await order(world, verb, verb === 'migrate' ? 'node3' : undefined);
  await restrict(world, 'online');
  await settlesAt(world, '3');
});

test('a guest that a second standby has moved on returns to its first node', async () => {
  const world = await drained([guest('a')], 3);
  await restrict(world, 'standby', { node: 'node2' });
  await restrict(world, 'online', { node: 'node2' });
  await restrict(world, 'online');
  await settlesAt(world, '1');
});

test.each([
  ['a guest in its group', { ...guest('b'), keepTogether: 't' }, '1 1'],
  ['another service in its group', { name: 'b', keepTogether: 't' }, '2 2'],
  ['a dependent guest', { ...guest('b'), depend: [A] }, '2 2'],
])('nothing is stopped to return a guest with %s', async (_, other, expected) => {
  const world = await drained([{ ...guest('a'), keepTogether: 't' }, other]);
  const stops = [...world.services.stops];
  await restrict(world, 'online');
  await settlesAt(world, expected);
  expect(world.services.stops).toEqual(stops);
});

test('a guest waits for its disk, which status and why explain on every node', async () => {
  const world = await drained([guestOnDrbd('a')]);
  await world.run(10_000);
  world.apply({ kind: 'drbd-disk', resource: 'a', node: 1, dead: true });
  await world.run(30_000);
  await restrict(world, 'online');
  await world.run(30_000);
  expect(places(world)).toBe('2');
  for (const node of [1, 2]) {
    const cause = /waiting to migrate back to node1: .*DRBD a has no local disk/;
    expect(waitsOn(world, node)).toMatch(cause);
    expect(JSON.stringify(await asked(world, world.host(node).daemon?.why(A)))).toMatch(cause);
  }
  world.apply({ kind: 'drbd-disk', resource: 'a', node: 1, dead: false });
  await settlesAt(world, '1');
  expectNoRestart(world);
});

test.each(['1', '2'])(
  'a failing return is abandoned without a restart, and the advice leads to node %s',
  async (end) => {
    const world = await drained([guest('a', { migrate: 'fallback' })]);
    const migration = { kind: 'behave', service: A, node: 2, operation: 'migrate' } as const;
    world.apply({ ...migration, manner: 'fail' });
    await restrict(world, 'online');
    await world.until('it is abandoned', () => waitsOn(world, 2).includes('could not migrate back'), 300_000);
    world.apply({ ...migration, manner: 'ok' });
    await (end === '1' ? order(world, 'migrate', 'node1') : restrict(world, 'online', { stay: true }));
    await settlesAt(world, end);
    expectNoRestart(world);
  },
);

test('a standby still restarts a guest with migrate="fallback" after its return has failed', async () => {
  const world = await drained([guest('a', { migrate: 'fallback' })]);
  world.apply({ kind: 'behave', service: A, node: 2, operation: 'migrate', manner: 'fail' });
  await restrict(world, 'online');
  await world.run(10_000);
  await restrict(world, 'standby', { node: 'node2' });
  await settlesAt(world, '1');
});

test("failback respects an operator's placement after the return", async () => {
  const services = [{ ...guest('a'), domain: 'second', autoFailback: 'live', failbackDelay: 1_000 } as const];
  const world = await runningCluster({ nodes: 2, services, domains: [prefers('second', 2, 1)] });
  await order(world, 'migrate', 'node1');
  await restrict(world, 'standby');
  await restrict(world, 'online');
  await settlesAt(world, '1');
});

test('enable prefers the last node to the least loaded one', async () => {
  const world = await runningCluster({ nodes: 2, services: [guest('a'), guest('b')] });
  await order(world, 'migrate', 'node2');
  await order(world, 'disable');
  expect(await order(world, 'enable')).toMatchObject({ owner: 'node2' });
});
