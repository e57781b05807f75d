/** The plan of a change shows what status would report afterward. */
import { expect, test } from 'vitest';
import type { ConfigApplyResult } from '#src/api/types/config-results.ts';
import { previewLines } from '#src/apps/cli/rolling/preview-text.ts';
import type { ClusterConfig, FenceDevice } from '#src/config/model.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, eventsOf, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';
import { operate } from './steps.ts';

const PAIR: ClusterPlan = { nodes: 2, services: [{ name: 'a' }] };
const READY = 'After this change: Failover ready: either node can fail';

function apply(world: World, config: ClusterConfig, dryRun: boolean): Promise<ConfigApplyResult> {
  const command = { text: configText(config), who: 'root', why: '', dryRun };
  return asked(world, world.host(1).daemon?.rolling.applyConfig(command));
}

/** The simulated hosts have no host check. */
async function planned(world: World, config: ClusterConfig): Promise<readonly string[]> {
  const { state, plan } = await apply(world, config, true);
  expect(state).toBe('planned');
  return previewLines({ ...plan?.preview, hosts: [] });
}

function withDevice(change: Partial<FenceDevice>): ClusterConfig {
  const config = clusterConfig(PAIR);
  const nodes = config.nodes.map((node) => ({
    ...node,
    fence: node.fence.map((method) => ({
      ...method,
      devices: method.devices.map((device) => (node.id === 2 ? { ...device, ...change } : device)),
    })),
  }));
  return { ...config, nodes };
}

test('only a changed fence device is tested, and its failure makes the cluster not ready', async () => {
  const world = await runningCluster(PAIR);
  expect(await planned(world, withDevice({ timeout: 9_000 }))).toEqual([
    expect.stringMatching(/^node1: bmc2 of node2: reports on/),
    READY,
  ]);
  expect(await planned(world, withDevice({ agent: 'fence_gone' }))).toEqual([
    expect.stringMatching(/^node1: warning: bmc2 of node2: /),
    expect.stringMatching(/^After this change: If node2 fails, .*node2 cannot be fenced/),
  ]);
  expect(statusOf(world, 1).warnings).toEqual([]);
});

test.each([
  { from: 3, to: 2, lines: [READY] },
  { from: 2, to: 3, lines: [] },
])('only a node change goes from $from to $to nodes, and it has a preview', async ({ from, to, lines }) => {
  const world = await runningCluster({ ...PAIR, nodes: from });
  const next = clusterConfig({ ...PAIR, nodes: to });
  expect((await apply(world, next, false)).problems.join()).toContain('picket node remove');
  const operation = { kind: 'node-change', command: 'node', who: 'root', pid: 1, startTicks: 0 } as const;
  const command = { text: configText(next), who: 'root', why: '', dryRun: true, operation };
  const { plan } = await asked(world, world.host(1).daemon?.rolling.applyConfig(command));
  expect(plan?.restarts).toEqual(['node1', 'node2']);
  expect(previewLines({ ...plan?.preview, hosts: [] })).toEqual(lines);
});

test('a witness that does not respond is reported by each node', async () => {
  const world = await runningCluster(PAIR);
  const witness = { host: '10.0.0.251', port: 694, votes: 1 };
  const next = clusterConfig({ ...PAIR, quorum: { twoNode: false, expectedVotes: 3, witness } });
  expect(await planned(world, next)).toEqual([
    'node1: warning: the new witness does not respond',
    'node2: warning: the new witness does not respond',
    expect.stringContaining('needs the witness for quorum and cannot reach it'),
  ]);
});

test('a corrected witness is reported as responding', async () => {
  const at = (host: string): ClusterPlan => ({
    ...PAIR,
    quorum: { twoNode: false, expectedVotes: 3, witness: { host, port: 694, votes: 1 } },
  });
  const world = await runningCluster(at('10.0.0.250'));
  const command = { text: configText(clusterConfig(at('10.0.0.251'))), who: 'root', why: '' };
  await operate(world, [{ at: 1, request: (daemon) => daemon.rolling.applyConfig(command) }]);
  await world.run(6_000);
  expect(await planned(world, clusterConfig(at('10.0.0.250')))).toEqual([
    'node1: the new witness responds',
    'node2: the new witness responds',
    READY,
  ]);
});

test('a fence device can be corrected while its node is down and cannot be fenced', async () => {
  const world = await runningCluster(PAIR);
  expect(await apply(world, withDevice({ agent: 'fence_gone' }), false)).toMatchObject({ state: 'done' });
  world.host(2).powerOff();
  await world.run(30_000);
  expect(statusOf(world, 1).nodes[1]?.standing).toBe('lost');
  expect(await planned(world, clusterConfig(PAIR))).toContainEqual(
    expect.stringMatching(/^node1: bmc2 of node2: reports/),
  );
  await apply(world, clusterConfig(PAIR), false);
  await world.until('node2 is fenced', () =>
    eventsOf(world, 1).some(({ name }) => name === 'fence.succeeded'),
  );
});

test('a new dependency on a disabled service is shown as a stop, which then happens', async () => {
  const world = await runningCluster(PAIR);
  const services = [
    { name: 'a', depend: ['service:off'] },
    { name: 'off', autostart: false },
  ];
  const next = clusterConfig({ ...PAIR, services });
  expect(await planned(world, next)).toEqual([
    'warning: service:a will be stopped, because it depends on service:off, which is disabled',
  ]);
  await apply(world, next, false);
  await world.until('a has stopped', () => world.where('service:a').length === 0);
});
