/** With BMCs that cut the power late, a partition powers off only one of two nodes, whatever has happened before. */
import { expect, test } from 'vitest';
import { configText } from '#src/sim/daemon-run.ts';
import { operate } from '#test/cluster/operations/steps.ts';
import { isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const LATE_MS = 4_500;
const WITNESS = {
  twoNode: false,
  expectedVotes: 3,
  waitForAll: false,
  witness: { host: '10.0.0.250', port: 694, votes: 1 },
};

function pair(first: number): ClusterPlan {
  return {
    nodes: 2,
    heartbeat: { keepalive: 500, warntime: 3_000, deadtime: 10_000 },
    services: [{ name: 'a', domain: 'home' }],
    domains: [prefers('home', first)],
  };
}

/** Returns the nodes that a partition has powered off. */
async function partition(world: World): Promise<readonly number[]> {
  const before = world.hosts.map(({ losses }) => losses);
  for (const { id: node } of world.hosts) world.apply({ kind: 'device', node, mode: 'late', ms: LATE_MS });
  world.network.cut(1, 2);
  await world.run(40_000);
  return world.hosts.flatMap(({ id, losses }, index) => (losses > (before[index] ?? 0) ? id : []));
}

test('after quick drills of both nodes', async () => {
  const world = await runningCluster(pair(1));
  for (const target of [1, 2]) {
    world.apply({ kind: 'drill', node: 3 - target, target });
    await world.until('the drill', () => world.host(target).losses === 1, 60_000);
    await world.until('both are members', () => world.host(target).hasDaemon && isWhole(world), 120_000);
    await world.run(20_000);
  }
  expect(await partition(world)).toHaveLength(1);
});

/** `before` replaces settings of the running cluster. */
const CHANGES: Readonly<
  Record<string, Pick<ClusterPlan, 'heartbeat'> & { readonly before?: Partial<ClusterPlan> }>
> = {
  'a longer deadtime': { heartbeat: { deadtime: 15_000 } },
  'a shorter deadtime': { heartbeat: { deadtime: 5_000 } },
  'a longer keepalive': { heartbeat: { keepalive: 2_500 } },
  fast_death: { heartbeat: { fastDeath: true } },
  fast_failover: { heartbeat: { fastFailover: true } },
  'a ping target': { heartbeat: { ping: ['10.0.0.254'] } },
  'the removal of the witness': { before: { quorum: WITNESS } },
};

test.each(Object.keys(CHANGES).flatMap((change) => [1, 2].map((first) => ({ change, first }))))(
  'after $change has reached only node 1, with the higher fencing priority on node $first',
  async ({ change, first }) => {
    const old = pair(first);
    const { heartbeat, before } = CHANGES[change] ?? {};
    const next = clusterConfig({ ...old, heartbeat: { ...old.heartbeat, ...heartbeat } });
    const world = await runningCluster({ ...old, ...before }, first);
    const command = { text: configText(next), who: 'root', why: '' };
    await operate(world, [{ at: 1, request: (daemon) => daemon.rolling.applyConfig(command) }], 2);
    await world.run(20_000);
    expect(statusOf(world, 2).configVersion).toBe(1);
    expect(world.events.filter(({ text }) => text.endsWith('starts its daemon'))).toHaveLength(3);
    expect(await partition(world)).toEqual([3 - first]);
  },
);
