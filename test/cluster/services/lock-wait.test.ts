/** A start that fails on an image lock, which the file server may still keep for a fenced node. */
import { expect, test } from 'vitest';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import {
  asked,
  eventsOf,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const WEB = 'service:web';
const domains = [{ ...prefers('first', 1, 2, 3), nofailback: true }];

function lockWaits(world: World, node: number) {
  return statusOf(world, node).conditions?.filter(({ code }) => code === 'guest.lock-held') ?? [];
}

const attempts = (world: World): number => world.services.starts.filter((one) => one === `${WEB}@2`).length;
const release = (world: World): void => world.services.behave(WEB, 2, {});
const command = (world: World, verb: 'disable' | 'enable') =>
  asked(world, world.host(2).daemon?.service({ verb, service: WEB }));

/** Node 1 has failed with the service and stays off, and the start on node 2 is waiting for its lock. */
async function waitingCluster(plan: Partial<ClusterPlan> = {}): Promise<World> {
  const world = await runningCluster({
    nodes: 2,
    services: [{ name: 'web', domain: 'first' }],
    domains,
    ...plan,
  });
  world.services.behave(WEB, 2, { start: 'locked' });
  world.power.setMode(1, 'drops-on', 3_600_000);
  world.host(1).powerOff();
  await world.until('the start waits', () => lockWaits(world, 2).length > 0);
  return world;
}

test('the guest starts within seconds of the release, with one event and no recorded failure', async () => {
  const world = await waitingCluster();
  await world.run(90_000);
  expect(world.where(WEB)).toEqual([]);
  release(world);
  await world.until('it runs', () => serviceOn(world, 2, WEB).state === 'started', 6_000);
  const own = eventsOf(world, 2).filter(({ service, node }) => service === WEB && node === 'node2');
  expect(own.map(({ name }) => name)).toEqual([
    'service.starting',
    'resource.starting',
    'resource.locked',
    'resource.started',
    'service.started',
  ]);
  expect(lockWaits(world, 2)).toEqual([]);
  expect(JSON.stringify(await asked(world, world.host(2).daemon?.why(WEB)))).not.toContain('failed on');
});

test.each([
  [
    { leased: '/srv/web.raw' },
    [expect.stringMatching(/blocked by a lock on disk \/srv\/web.raw.*lease expires/)],
  ],
  [{}, []],
])('a start that blocks is explained only if a disk is on NFSv4: %j', async (attributes, causes) => {
  const resources = [{ ...RESOURCE_DEFAULTS, type: 'sim', name: 'web', id: 'sim:web', attributes }];
  const world = await runningCluster({
    nodes: 2,
    services: [{ name: 'web', domain: 'first', resources }],
    domains,
  });
  world.services.behave(WEB, 2, { start: 'hang' });
  world.host(1).powerOff();
  await world.until('the start has begun', () => attempts(world) === 1);
  await world.run(12_000);
  expect(lockWaits(world, 2).map(({ cause }) => cause)).toEqual(causes);
  await world.run(10_000);
  expect(lockWaits(world, 2)).toEqual([]);
});

test('every member explains the wait, and no other node is tried', async () => {
  const world = await waitingCluster({ nodes: 3 });
  await world.run(60_000);
  for (const node of [2, 3]) {
    expect(lockWaits(world, node)).toMatchObject([
      { service: WEB, node: 'node2', cause: expect.stringMatching(/node1 was fenced.*lease expires/) },
    ]);
    expect(JSON.stringify(await asked(world, world.host(node).daemon?.why(WEB)))).toMatch(
      /is waiting for a disk lock on node2.*lease expires.*elease the locks of node1/,
    );
  }
  expect(world.services.starts).not.toContain(`${WEB}@3`);
});

test('after five minutes, the start fails and is retried with the usual delays', async () => {
  const world = await waitingCluster();
  await world.run(310_000);
  expect(lockWaits(world, 2)).toEqual([]);
  const failure = statusOf(world, 2).conditions?.find(({ code }) => code === 'service.start-failed');
  expect(failure?.cause).toMatch(/node1 may still hold the lock.*second copy/);
  const before = attempts(world);
  await world.run(120_000);
  expect(attempts(world)).toBe(before + 1);
  release(world);
  await world.until('it runs', () => world.where(WEB).includes(2), 120_000);
});

test('without a fence, a lock suggests a second copy and is not retried quickly', async () => {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web', domain: 'first' }], domains });
  world.services.behave(WEB, 2, { start: 'locked' });
  const result = await asked(
    world,
    world.host(2).daemon?.service({ verb: 'relocate', service: WEB, node: 'node2' }),
  );
  expect(result.message).toContain('a second copy of the guest may be running');
  await world.run(30_000);
  expect(attempts(world)).toBe(1);
  expect(lockWaits(world, 2)).toEqual([]);
});

test('once the guest has run again, a lock is no longer attributed to the fenced node', async () => {
  const world = await waitingCluster();
  release(world);
  await world.until('it runs', () => serviceOn(world, 2, WEB).state === 'started');
  await command(world, 'disable');
  world.services.behave(WEB, 2, { start: 'locked' });
  expect((await command(world, 'enable')).message).toContain(
    'a second copy of the guest may be running. Find',
  );
});

test('the wait leaves its slot to other services', async () => {
  const services = [
    { name: 'web', domain: 'first', priority: 9 },
    { name: 'db', domain: 'first' },
  ];
  const world = await waitingCluster({ services, maxParallel: 1 });
  await world.until('db runs', () => world.where('service:db').includes(2), 3_000);
});

test.each([
  ['disable', (world: World) => command(world, 'disable')],
  ['maintenance', (world: World) => asked(world, world.host(2).daemon?.restrict({ verb: 'maintenance-on' }))],
])('%s ends the attempts', async (_, run) => {
  const world = await waitingCluster();
  const before = attempts(world);
  await run(world);
  release(world);
  await world.run(30_000);
  expect(attempts(world)).toBe(before);
  expect(lockWaits(world, 2)).toEqual([]);
});

test('the wait continues when the fenced node rejoins', async () => {
  const world = await waitingCluster();
  world.host(1).powerOn();
  await world.until('node 1 is back', () => statusOf(world, 2).view?.members.length === 2);
  await world.run(30_000);
  expect(lockWaits(world, 1)).toHaveLength(1);
  release(world);
  await world.until('it runs', () => isWhole(world), 7_000);
  expect(world.where(WEB)).toEqual([2]);
});

test('a node that has lost quorum makes no further attempt', async () => {
  const world = await waitingCluster({ nodes: 3, quorum: { noQuorumPolicy: 'freeze' } });
  world.host(3).powerOff();
  await world.until('quorum is lost', () => statusOf(world, 2).view?.quorate === false);
  const before = attempts(world);
  await world.run(30_000);
  expect(attempts(world)).toBe(before);
});
