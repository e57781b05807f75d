/** `on_stop_failure="fence"` drains and fences the owner of a failed service, unless that would do harm. */
import { expect, test } from 'vitest';
import type { RestrictCommand } from '#src/api/types/commands.ts';
import {
  asked,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { guest, guestOnDrbd, places, waitsOn } from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const WEB = { name: 'web', onStopFailure: 'fence' } as const;
const PINNED = { name: 'pinned', domain: 'only' };

function cluster(services: ClusterPlan['services'], nodes = 2): Promise<World> {
  const domains = [
    prefers('first', 1, 2),
    prefers('second', 2, 1),
    { ...prefers('only', 1), restricted: true },
  ];
  return runningCluster({ nodes, domains, services: services.map((one) => ({ domain: 'first', ...one })) });
}

async function failStop(world: World): Promise<void> {
  world.services.behave('service:web', 1, { stop: 'fail' });
  await asked(world, world.host(1).daemon?.service({ verb: 'restart', service: 'web' }));
}

function restrict(world: World, command: RestrictCommand): Promise<unknown> {
  return asked(world, world.host(1).daemon?.restrict(command));
}

function fences(world: World): readonly string[] {
  return world.power.powerCommands.filter((command) => command.startsWith('off'));
}

async function expectRecovery(world: World): Promise<void> {
  await world.until('web has moved', () => world.where('service:web')[0] === 2, 180_000);
  await world.until(
    'node1 is back',
    () => isWhole(world) && statusOf(world, 2).nodes[0]?.standby === undefined,
    120_000,
  );
  expect(fences(world)).toEqual(['off node1']);
}

async function expectNoFence(world: World, reason: string): Promise<void> {
  const before = fences(world);
  await world.run(60_000);
  expect(fences(world)).toEqual(before);
  expect(serviceOn(world, 1, 'service:web').state).toBe('failed');
  expect(waitsOn(world, 1)).toContain(reason);
}

test.each([2, 3])('with %i nodes, guests migrate before the fence', async (nodes) => {
  const world = await cluster([WEB, guest('vm'), { name: 'db' }], nodes);
  await failStop(world);
  await expectRecovery(world);
  expect(places(world)).toBe('2 2 2');
  expect(world.services.starts.filter((start) => start.includes('vm'))).toHaveLength(1);
});

test.each([
  [
    'its dependencies',
    [{ ...WEB, depend: ['service:db'] }, { name: 'db', depend: ['service:disk'] }, { name: 'disk' }],
  ],
  ['its group', [WEB, guest('vm'), { name: 'db' }].map((one) => ({ ...one, keepTogether: 'shop' }))],
])('the service recovers together with %s', async (_, services) => {
  const world = await cluster(services);
  await failStop(world);
  await expectRecovery(world);
  expect(places(world)).toBe('2 2 2');
});

test.each([
  [2, 'no other node is available'],
  [3, 'would lose quorum'],
])('with one of %i nodes offline, nothing moves until it returns', async (nodes, reason) => {
  const world = await cluster([WEB, { name: 'db' }], nodes);
  world.apply({ kind: 'leave', node: nodes });
  await world.run(20_000);
  await failStop(world);
  await expectNoFence(world, reason);
  expect(places(world)).toBe('1 1');
  world.apply({ kind: 'start-daemon', node: nodes });
  await expectRecovery(world);
});

test('the fence waits while the peer is in standby', async () => {
  const world = await cluster([WEB]);
  await restrict(world, { verb: 'standby', node: 'node2' });
  await failStop(world);
  await expectNoFence(world, 'postponed: all other nodes are in standby');
  await restrict(world, { verb: 'online', node: 'node2' });
  await expectRecovery(world);
});

test('the fence waits while the node has the only current copy of a disk that the peer uses', async () => {
  const world = await cluster([WEB, PINNED, { ...guestOnDrbd('vm'), domain: 'second' }]);
  await failStop(world);
  await expectNoFence(world, 'service:pinned cannot move');
  world.apply({ kind: 'drbd-disk', resource: 'vm', node: 2, dead: true });
  await world.run(20_000);
  await asked(world, world.host(1).daemon?.service({ verb: 'disable', service: 'pinned' }));
  await expectNoFence(world, 'only up-to-date copy');
  world.apply({ kind: 'drbd-disk', resource: 'vm', node: 2, dead: false });
  await world.until('web has moved', () => world.where('service:web')[0] === 2, 180_000);
});

test('picket online cancels the fence, also for later coordinators', async () => {
  const world = await cluster([WEB, PINNED]);
  await failStop(world);
  await world.run(5_000);
  await restrict(world, { verb: 'online', node: 'node1' });
  await asked(world, world.host(1).daemon?.service({ verb: 'disable', service: 'pinned' }));
  world.apply({ kind: 'leave', node: 2 });
  await world.run(20_000);
  world.apply({ kind: 'start-daemon', node: 2 });
  await world.run(60_000);
  expect(fences(world)).toEqual([]);
});

test('a cleanup cancels the fence', async () => {
  const world = await cluster([WEB, PINNED]);
  await failStop(world);
  world.services.cleanUp('service:web', 1);
  for (const service of ['web', 'pinned'])
    await asked(world, world.host(1).daemon?.service({ verb: 'disable', service }));
  await world.run(30_000);
  expect(fences(world)).toEqual([]);
  expect(statusOf(world, 1).nodes[0]?.standby).toBeUndefined();
});

test('a node is not fenced again if the stop fails again after the reset', async () => {
  const world = await cluster([WEB]);
  await failStop(world);
  await expectRecovery(world);
  await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: 'web', node: 'node1' }));
  await failStop(world);
  await expectNoFence(world, 'already reset');
  world.apply({ kind: 'leave', node: 2 });
  await world.run(20_000);
  world.apply({ kind: 'start-daemon', node: 2 });
  await expectNoFence(world, 'already reset');
});

test('if stops fail on both nodes, they are fenced one after the other', async () => {
  const world = await cluster([WEB, { ...WEB, name: 'db', domain: 'second' }]);
  world.services.behave('service:db', 2, { stop: 'fail' });
  void world.host(1).daemon?.service({ verb: 'disable', service: 'db' });
  world.services.behave('service:web', 1, { stop: 'fail' });
  void world.host(1).daemon?.service({ verb: 'disable', service: 'web' });
  await world.until(
    'both have stopped',
    () => {
      expect(world.hosts.some(({ hasDaemon }) => hasDaemon)).toBe(true);
      return places(world) === ' ';
    },
    240_000,
  );
  expect(fences(world).toSorted()).toEqual(['off node1', 'off node2']);
});

test('a stop that fails during a cluster shutdown causes no fence', async () => {
  const world = await cluster([WEB]);
  world.services.behave('service:web', 1, { stop: 'fail' });
  await asked(world, world.host(2).daemon?.shutdown.begin({ poweroff: true, within: 60_000 }));
  await world.until('all hosts are off', () => world.hosts.every(({ powered }) => !powered), 600_000);
  expect(fences(world)).toEqual([]);
});
