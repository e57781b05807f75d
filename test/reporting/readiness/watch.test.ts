/** The failover readiness of a running cluster, in all its views. */
import { expect, test } from 'vitest';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { statusMetrics } from '#src/reporting/metrics/status-metrics.ts';
import { readEvents } from '#src/sim/whatif/event-text.ts';
import { simulate } from '#src/sim/whatif/simulate.ts';
import { clusterFindings } from '#src/views/doctor/cluster.ts';
import { check, checkLine } from '#src/views/status/check.ts';
import { statusText } from '#src/views/status/text.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { asked, eventsOf, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const WEB = [{ name: 'web' }];
const text = (world: World, node = 1): string =>
  statusText(statusOf(world, node), { width: 200, palette: palette() });
const states = (world: World) => world.hosts.map(({ id }) => statusOf(world, id).readiness?.state);
const events = (world: World): readonly string[] =>
  eventsOf(world, 1).flatMap(({ name, message }) =>
    name.startsWith('readiness.') ? `${name} ${message}` : [],
  );

test('a new cluster is checked without a warning, and is then ready without an event', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  expect(states(world)).toEqual(['checking', 'checking']);
  expect(check(statusOf(world, 1)).state).toBe('OK');
  await world.run(65_000);
  expect(text(world, 2)).toContain('Failover ready: either node can fail');
  expect(statusOf(world, 1).readiness?.nodes[0]).toBe(statusOf(world, 1).readiness?.nodes[0]);
  await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: 'service:web' }));
  await world.run(30_000);
  expect(events(world)).toEqual([]);
});

test('a failed start on the standby outlasts a restart of the service, until a start there succeeds', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  const service = 'service:web';
  const standby = 3 - (world.where(service)[0] ?? 0);
  for (const manner of ['fail', 'ok'] as const) {
    world.apply({ kind: 'behave', service, node: standby, operation: 'start', manner });
    world.apply({ kind: 'operator', node: 1, verb: 'relocate', service, target: standby });
    await world.run(10_000);
    world.apply({ kind: 'operator', node: 1, verb: 'restart', service });
    await world.run(55_000);
    const expected = manner === 'fail' ? 'not-ready' : 'ready';
    expect(states(world)).toEqual([expected, expected]);
  }
});

const PREFERRED = { name: 'first', restricted: false, ordered: true, nofailback: false };

test.each<[string, Omit<ClusterPlan, 'nodes'>, string?]>([
  ['no rules', { services: WEB }],
  ['a dependency', { services: [{ name: 'db' }, { name: 'web', depend: ['service:db'] }] }, 'service:db'],
  ['a dependent', { services: [...WEB, { name: 'cache', depend: ['service:web'] }] }],
  ['a keep_together group', { services: ['web', 'db'].map((name) => ({ name, keepTogether: 'shop' })) }],
  [
    'failback',
    {
      services: [{ name: 'web', domain: 'first' }],
      domains: [{ ...PREFERRED, members: [1, 2].map((node) => ({ node, priority: node })) }],
    },
  ],
])('the remedy clears the failed start of a service with %s', async (_, plan, moved = 'service:web') => {
  const world = await runningCluster({ nodes: 2, ...plan });
  const service = 'service:web';
  const standby = 3 - (world.where(service)[0] ?? 0);
  const node = `node${standby}`;
  const relocate = async (manner: 'fail' | 'ok', to = node): Promise<void> => {
    world.apply({ kind: 'behave', service, node: standby, operation: 'start', manner });
    await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: moved, node: to }));
    await world.run(10_000);
  };
  await world.run(65_000);
  await relocate('fail');
  // A dependent stays down until its dependency has returned.
  await relocate('fail', `node${3 - standby}`);
  expect(text(world)).toContain('clear the failure by restarting the service there');
  expect(text(world)).toContain(`picket relocate ${moved} ${node}`);
  await relocate('ok');
  expect(states(world)).toEqual(['ready', 'ready']);
});

test('neither time nor a new view refutes a failed start, and why keeps its cause', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  const service = 'service:web';
  const standby = 3 - (world.where(service)[0] ?? 0);
  world.apply({ kind: 'behave', service, node: standby, operation: 'start', manner: 'fail' });
  world.apply({ kind: 'operator', node: 1, verb: 'relocate', service, target: standby });
  await world.run(10_000);
  world.apply({ kind: 'restart-daemon', node: standby });
  await world.run(20_000);
  world.apply({ kind: 'operator', node: 1, verb: 'restart', service });
  await world.run(10 * 60_000);
  expect(states(world)).toEqual(['not-ready', 'not-ready']);
  const why = await asked(world, world.host(1).daemon?.why(service));
  expect(JSON.stringify(why)).toContain(`start on node${standby} failed: `);
});

test.each(['full', 'read-only'] as const)('a standby whose system disk is %s is not ready', async (mode) => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  await world.run(65_000);
  const owner = world.where('service:web')[0] ?? 0;
  const standby = world.host(3 - owner).daemon;
  world.apply({ kind: 'disk', node: 3 - owner, mode });
  await world.run(20_000);
  expect(statusOf(world, owner).readiness?.state).toBe('not-ready');
  for (const { id } of world.hosts) {
    expect(text(world, id)).not.toContain('Failover ready');
    expect(text(world, id)).toMatch(
      mode === 'full' ? /is full.*du -xah/s : /read-only file system.*remount/s,
    );
    expect(check(statusOf(world, id)).state).not.toBe('OK');
  }
  world.apply({ kind: 'disk', node: 3 - owner, mode: 'ok' });
  await world.run(80_000);
  expect(states(world)).toEqual(['ready', 'ready']);
  expect(world.host(3 - owner).daemon).toBe(standby);
});

test('a cluster of one node has no verdict', async () => {
  expect(states(await runningCluster({ nodes: 1, services: WEB }))).toEqual([undefined]);
});

test('only a lasting change causes an event, and a problem that is already shown is not repeated', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  await world.run(65_000);
  const restrict = (verb: 'lock' | 'unlock') => asked(world, world.host(1).daemon?.restrict({ verb }));
  for (const duration of [10_000, 40_000]) {
    await restrict('lock');
    await world.run(duration);
    expect(checkLine(check(statusOf(world, 2)))).toBe('PICKET WARNING: the cluster is locked');
    await restrict('unlock');
    await world.run(30_000);
  }
  expect(events(world)).toEqual([
    expect.stringContaining('readiness.lost If node1 fails, service:web stays down: the cluster is locked'),
    'readiness.restored Failover ready: either node can fail',
  ]);
});

test('both nodes know that one of them does not reach the witness', async () => {
  const witness = { host: '10.0.0.250', port: 695, votes: 1 };
  const world = await runningCluster({
    nodes: 2,
    services: WEB,
    quorum: { twoNode: false, expectedVotes: 3, witness },
  });
  await world.run(65_000);
  expect(states(world)).toEqual(['ready', 'ready']);
  world.apply({ kind: 'witness', up: false, node: 2 });
  await world.run(10_000);
  expect(states(world)).toEqual(['not-ready', 'not-ready']);
  expect(checkLine(check(statusOf(world, 1)))).toContain(
    'node2 needs the witness for quorum and cannot reach it',
  );
});

test('status, --check, the web page, doctor, explain and the metrics agree', async () => {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web', exclusive: 1 }, { name: 'db' }] });
  const line = 'If node1 fails, service:web stays down: service:web cannot start on node2';
  const status = statusOf(world, 2);
  expect(text(world, 2)).toContain(line);
  expect(checkLine(check(status))).toContain(`PICKET WARNING: ${line}`);
  expect(JSON.stringify(pageView(status, []).troubles)).toContain(line);
  expect(JSON.stringify(clusterFindings(status, [status]))).toContain(line);
  expect(JSON.stringify(await asked(world, Promise.resolve(world.host(2).daemon?.explain('web'))))).toContain(
    line,
  );
  expect(JSON.stringify(statusMetrics(status))).toContain(
    '{"labels":{"node":"node1","state":"not-ready"},"value":true}',
  );
});

test('a fault that has its own warning is stated once, and the header adds its impact', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  const unit = (missing: boolean) => world.apply({ kind: 'unit', service: 'service:web', node: 2, missing });
  unit(true);
  await world.run(60_000);
  for (const node of [1, 2]) {
    expect(text(world, node)).toContain(
      'If node1 fails, service:web stays down: node2 does not meet the requirements',
    );
    expect(check(statusOf(world, node)).reasons).toEqual([expect.stringContaining('cannot start on node2')]);
  }
  unit(false);
  await world.run(60_000);
  expect(states(world)).toEqual(['ready', 'ready']);
});

test('the plan of a reboot does not promise a move that it warns about', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  world.apply({ kind: 'unit', service: 'service:web', node: 2, missing: true });
  await world.run(60_000);
  const plan = await asked(world, world.host(1).daemon?.reboots.plan({ node: 'node1' }));
  expect(plan.warnings).toContainEqual(expect.stringContaining('service:web cannot move'));
  expect(plan.nodes).toEqual([{ node: 'node1', migrate: [], restart: [], stop: [] }]);
});

test('simulate reproduces a fault of the real hosts', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  const resources = [{ ...RESOURCE_DEFAULTS, type: 'process', name: 'web', id: 'process:web' }];
  const config = clusterConfig({ nodes: 2, services: [{ name: 'web', resources }] });
  const cause = {
    kind: 'host',
    node: 'node2',
    text: 'on node2, the unit is missing',
    services: ['service:web'],
  } as const;
  const nodes = [
    { node: 'node1', state: 'not-ready', down: cause.services, bound: [], causes: [cause] },
  ] as const;
  const today = { ...statusOf(world, 1), readiness: { state: 'not-ready', nodes } } as const;
  const result = await simulate({
    config,
    today,
    events: readEvents(['power off node1'], config),
    bootTime: 3_600_000,
  });
  expect(result.notes).toEqual(['as in the running cluster: on node2, the unit is missing']);
  expect(JSON.stringify(result.story)).toContain('the unit is missing');
});

test('doctor names a service whose start has failed on the only other node', async () => {
  const world = await runningCluster({ nodes: 2, services: WEB });
  world.services.behave('service:web', 2, { start: 'fail' });
  await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: 'service:web' }));
  await world.run(30_000);
  const status = statusOf(world, 1);
  expect(JSON.stringify(clusterFindings(status, [status]))).toContain('If node1 fails, service:web');
});
