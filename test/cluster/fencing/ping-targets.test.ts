/** Two nodes with ping targets: a node that reaches nothing does not fence. */
import { expect, test } from 'vitest';
import { eventsOf, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Node 1 has the higher fencing priority, so it would fence first. */
const PLAN: ClusterPlan = {
  nodes: 2,
  services: [{ name: 'a', priority: 10, domain: 'first' }],
  domains: [prefers('first', 1, 2)],
  heartbeat: { ping: ['10.0.0.254', '10.1.0.254'] },
};

function isolate(world: World, node: number): void {
  world.network.cut(1, 2);
  world.pingTarget.setUp(false, node);
}

/** The commands sent to the devices, without status queries. */
function offs(world: World): readonly string[] {
  return [...new Set(world.power.powerCommands.filter((order) => order.startsWith('off')))];
}

test('the isolated node does not fence despite its higher priority, and its peer takes over', async () => {
  const world = await runningCluster(PLAN);
  isolate(world, 1);
  // Node 1 reaches no device; node 2 does.
  world.power.setPath(2, 1, false);
  await world.until('all runs on node 2', () => world.where('service:a').join() === '2');
  expect(offs(world)).toEqual(['off node1']);
});

test('a node reports its isolation while it lasts, and fences when it ends', async () => {
  const world = await runningCluster(PLAN);
  isolate(world, 1);
  for (const node of [1, 2]) world.power.setMode(node, 'fails');
  // The node yields to its peer.
  await world.run(80_000);
  expect(offs(world)).not.toContain('off node2');
  expect(eventsOf(world, 1).filter(({ name }) => name === 'fence.isolated')).toHaveLength(1);
  expect(statusOf(world, 1).fences[0]).toMatchObject({
    state: 'waiting',
    lastError: expect.stringContaining(
      'this node appears to be isolated: it cannot reach 10.0.0.254, 10.1.0.254',
    ),
  });
  expect(
    statusOf(world, 1)
      .waits.map(({ what }) => what)
      .join(),
  ).toContain('this node appears to be isolated');
  world.pingTarget.setUp(true, 1);
  world.power.setMode(2, 'ok');
  await world.until('it continues', () => offs(world).includes('off node2') && isWhole(world) === false);
});

test('a node fences if its ping targets are dead but it reaches the device of its peer', async () => {
  const world = await runningCluster(PLAN);
  world.pingTarget.setUp(false);
  world.network.cut(1, 2);
  await world.until('node 2 is off', () => offs(world).length > 0);
  expect(offs(world)).toEqual(['off node2']);
});

test('a node that reaches its ping targets keeps trying to fence when the device does not respond', async () => {
  const world = await runningCluster(PLAN);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  await world.until('it tries', () => offs(world).includes('off node2'));
  expect(eventsOf(world, 1).filter(({ name }) => name === 'fence.isolated')).toEqual([]);
});

test('an unresponsive ping target is reported before it is needed', async () => {
  const world = await runningCluster(PLAN);
  world.pingTarget.setUp(false);
  await world.run(600_000);
  expect(statusOf(world, 1).warnings).toContain('ping target 10.0.0.254 does not respond');
});
