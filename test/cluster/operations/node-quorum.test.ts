/** A node change does not cost the cluster its quorum, whichever client requests it. */
import { expect, test } from 'vitest';
import type { ConfigApplyResult } from '#src/api/types/config-results.ts';
import type { ConfigApplyCommand } from '#src/api/types/rolling.ts';
import { nodeChangeObjection } from '#src/cluster/operations/rolling/mixed-settings.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { configText } from '#src/sim/daemon-run.ts';
import type { SimulatedNode } from '#src/sim/node.ts';
import { asked, isWhole, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { operate } from './steps.ts';

const services = [{ name: 'a' }];
const witness = { host: '10.0.0.250', port: 694, votes: 1 };
const operation = { kind: 'node-change', command: 'node', who: 'root', pid: 1, startTicks: 0 } as const;

function witnessed(nodes: number): ClusterPlan {
  return { nodes, services, quorum: { twoNode: false, expectedVotes: nodes + 1, witness } };
}

function change(next: ClusterConfig, fields: Partial<ConfigApplyCommand> = {}) {
  return ({ rolling }: SimulatedNode): Promise<ConfigApplyResult> =>
    rolling.applyConfig({ text: configText(next), who: 'root', why: '', operation, ...fields });
}

function ask(world: World, request: ReturnType<typeof change>): Promise<ConfigApplyResult> {
  const { daemon } = world.host(1);
  return asked(world, daemon && request(daemon));
}

function withHeavyNode3(config: ClusterConfig, votes = 3): ClusterConfig {
  const nodes = config.nodes.map((node) => (node.id === 3 ? { ...node, votes } : node));
  return { ...config, nodes, quorum: { ...config.quorum, expectedVotes: 5 } };
}

/** With two votes, the new node makes the pair depend on the witness until it runs. */
const GROWN = withHeavyNode3(clusterConfig(witnessed(3)), 2);

test.each([
  ['has just stopped', {}, 3_000],
  ['is unreachable from the peer', { node: 2 }, 8_000],
])('no node with two votes is added to a pair whose witness %s', async (_, where, wait) => {
  const world = await runningCluster(witnessed(2));
  world.apply({ kind: 'witness', up: false, ...where });
  await world.run(wait);
  for (const dryRun of [true, false])
    expect(await ask(world, change(GROWN, { dryRun }))).toMatchObject({
      state: 'refused',
      problems: [expect.stringMatching(/2 of 5 votes.*start picket-witness/)],
    });
});

test('no node is added whose votes the others would need', async () => {
  const world = await runningCluster({ nodes: 2, services });
  const next = withHeavyNode3(clusterConfig({ nodes: 3, services }));
  expect((await ask(world, change(next))).problems.join()).toContain('2 of 5 votes');
});

test('no member is removed whose votes the others need', async () => {
  const world = createWorldFrom(withHeavyNode3(clusterConfig({ nodes: 3, services })), 1);
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  const request = change(clusterConfig({ nodes: 2, services }), { dryRun: true });
  expect((await ask(world, request)).problems.join()).toContain('2 of 5 votes');
});

test('a node is added to a pair with a working witness', async () => {
  const world = await runningCluster(witnessed(2));
  expect(await operate(world, [{ at: 1, request: change(GROWN) }])).toMatchObject([{ state: 'done' }]);
});

test('if the witness fails after the first restart, the client is asked to start the new node', async () => {
  const world = await runningCluster(witnessed(2));
  await operate(world, [{ at: 1, request: change(GROWN) }], 2);
  world.apply({ kind: 'witness', up: false });
  const request = async (daemon: SimulatedNode): Promise<ConfigApplyResult> => {
    const result = await change(GROWN)(daemon);
    return result.needsDaemon === undefined ? result : { ...result, state: 'done' };
  };
  expect(await operate(world, [{ at: 1, request }])).toMatchObject([{ needsDaemon: 'node3' }]);
  expect([statusOf(world, 2).nodes.length, world.where('service:a').length]).toEqual([3, 1]);
});

test.each([
  [2, 3],
  [3, 2],
])('a change from %i to %i nodes does not need the witness', (from, to) => {
  const [before, after] = [clusterConfig(witnessed(from)), clusterConfig(witnessed(to))];
  expect(nodeChangeObjection(before, after, [1, 2, 3], false)).toBeUndefined();
});
