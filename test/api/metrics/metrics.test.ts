/** The Prometheus metrics for a node's status and events, on its sockets and over TCP. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { METRICS } from '#src/api/metrics/catalog.ts';
import { metricsText } from '#src/api/metrics/exposition.ts';
import { serveMetrics } from '#src/api/metrics/metrics-server.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { condition } from '#src/conditions/catalog.ts';
import { renderMetrics } from '#src/reporting/metrics/render.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { memoryCluster } from '../memory-cluster.ts';
import { healthy, NOW, node, service, wounded } from '../sample-status.ts';
import { serve } from '../serve.ts';

const linesOf = async (document: StatusDocument): Promise<readonly string[]> =>
  (await renderMetrics(memoryCluster(document))).split('\n');

/** Samples that are not 0, without the counters of events. */
const reports = async (document: StatusDocument, about: RegExp): Promise<readonly string[]> =>
  (await linesOf(document)).filter(
    (line) => about.test(line) && !line.startsWith('#') && !line.endsWith(' 0'),
  );

test('reports a lost node, its fence and its services', async () => {
  expect(await reports(wounded(), /"node2"|^picket_(?:quorate|members|warnings)/)).toEqual([
    'picket_warnings 1',
    'picket_quorate 1',
    'picket_members 1',
    'picket_node_state{node="node2",state="lost"} 1',
    'picket_node_heard_state{node="node2",state="dead"} 1',
    'picket_node_fencing_armed{node="node2",state="no"} 1',
    'picket_last_fence_state{node="node2",state="retrying"} 1',
    `picket_last_fence_timestamp_seconds{node="node2"} ${(NOW - 11_000) / 1_000}`,
    'picket_last_fence_failed_attempts{node="node2"} 3',
    'picket_service_owner{service="service:db",node="node2"} 1',
    'picket_heartbeat_age_seconds{node="node2",link="bcn"} 12.3',
    'picket_heartbeat_age_seconds{node="node2",link="sn"} 12.3',
  ]);
  expect(await reports(wounded(), /service:old/)).toEqual([
    'picket_service_state{service="service:old",state="failed"} 1',
    'picket_service_owner{service="service:old",node="node1"} 1',
  ]);
});

test('a joining node has no quorum, and states from later versions are reported', async () => {
  const joining = {
    view: null,
    state: 'joining' as const,
    services: [service('vm:a', { state: 'resting' })],
  };
  const lines = await linesOf(healthy({ ...joining, nodes: [node(1, { standing: 'asleep' })] }));
  expect(lines).toContain('picket_quorate 0');
  expect(lines).toContain('picket_members 0');
  expect(lines).toContain('picket_service_state{service="vm:a",state="resting"} 1');
  expect(lines).toContain('picket_node_state{node="node1",state="asleep"} 1');
});

test('the node that uses a disk reports its resync', async () => {
  const degraded = [
    { service: 'vm:a', resource: 'drbd:r0', why: 'it is being resynced', percent: 40 },
    { service: 'vm:b', resource: 'drbd:r1', why: 'it is written here alone', percent: null },
  ];
  expect(await reports(healthy({ degraded }), /degraded|resync/)).toEqual([
    'picket_resource_degraded{service="vm:a",resource="drbd:r0"} 1',
    'picket_resource_degraded{service="vm:b",resource="drbd:r1"} 1',
    'picket_drbd_resync_ratio{service="vm:a",resource="drbd:r0"} 0.4',
  ]);
});

test('heartbeat lateness is reported for each node and link, in seconds', async () => {
  const times = { count: 100, p50: 1, p99: 20, max: 1_500 };
  const timing = {
    keepalive: 1_000,
    warntime: 5_000,
    deadtime: 10_000,
    longestPause: 250,
    failedSends: 3,
    links: [{ node: 'node2', link: 'bcn', roundTrip: times, late: times }],
    proposal: null,
  };
  expect(await reports(healthy({ timing }), /late_seconds|limit|unsent|pause/)).toEqual([
    'picket_heartbeat_late_seconds{node="node2",link="bcn",percentile="50"} 0.001',
    'picket_heartbeat_late_seconds{node="node2",link="bcn",percentile="99"} 0.02',
    'picket_heartbeat_late_seconds{node="node2",link="bcn",percentile="100"} 1.5',
    'picket_heartbeat_limit_seconds{limit="keepalive"} 1',
    'picket_heartbeat_limit_seconds{limit="warntime"} 5',
    'picket_heartbeat_limit_seconds{limit="deadtime"} 10',
    'picket_heartbeats_unsent_total 3',
    'picket_daemon_longest_pause_seconds 0.25',
  ]);
});

test('special characters in labels are escaped', () => {
  const samples = [{ labels: { service: 'a"} 1\nb\\' }, value: true }];
  expect(metricsText([{ name: 'x', help: 'About x.', type: 'gauge', samples }])).toBe(
    '# HELP x About x.\n# TYPE x gauge\nx{service="a\\"} 1\\nb\\\\"} 1\n',
  );
});

test('a thousand services have at most twenty series each, none twice', async () => {
  const services = Array.from({ length: 1_000 }, (_, index) => service(`vm:guest${index}`));
  const few = (await linesOf(healthy({ services: [] }))).length;
  const lines = await linesOf(healthy({ services }));
  expect(lines.length - few).toBeLessThan(20_000);
  const series = lines.filter((line) => line !== '').map((line) => line.replace(/ \S+$/, ''));
  expect(new Set(series).size).toBe(series.length);
});

const FAILOVER: readonly Omit<ClusterEvent, 'sequence' | 'message'>[] = [
  { at: NOW, name: 'peer.dead', node: 'node1', data: { silentFor: 10_001 } },
  { at: NOW, name: 'node.lost', node: 'node1', failover: 'f1' },
  { at: NOW + 1_600, name: 'node.fenced', node: 'node1', failover: 'f1' },
  { at: NOW + 1_900, name: 'service.started', node: 'node2', service: 'vm:a', failover: 'f1' },
  { at: NOW + 2_100, name: 'service.started', node: 'node2', service: 'vm:b', failover: 'f1' },
  { at: NOW + 9_000, name: 'service.started', node: 'node2', service: 'vm:c' },
];

const LAST_FAILOVER = {
  id: 'f1',
  node: 'node1',
  at: NOW - 10_001,
  asked: false,
  services: [],
  notice: 10_001,
  delay: 1_200,
  fence: 400,
  start: 500,
};

const FENCE = {
  id: 'f1',
  node: 'node1',
  state: 'fenced' as const,
  by: 'node2',
  method: 'ipmi',
  agentMs: 400,
  began: NOW,
  ended: NOW + 1_600,
  attempts: 0,
  lastError: '',
  evidence: 'status read off twice',
};

test('events are counted once, and the time of a failover is split up', async () => {
  const lastFailover = { ...LAST_FAILOVER, notice: null, start: null };
  const cluster = memoryCluster(healthy({ lastFailover }));
  const counted = async (): Promise<readonly string[]> =>
    (await renderMetrics(cluster))
      .split('\n')
      .filter((line) => /^picket_(?:events|last_failover)/.test(line) && !line.endsWith(' 0'));
  expect(await counted()).toEqual([
    'picket_last_failover_seconds{node="node1",phase="delay"} 1.2',
    'picket_last_failover_seconds{node="node1",phase="fence"} 0.4',
  ]);
  for (const event of FAILOVER) cluster.emit({ ...event, message: '' });
  cluster.document = healthy({ lastFailover: LAST_FAILOVER });
  const all = [
    'picket_events_total{event="node.fenced"} 1',
    'picket_events_total{event="node.lost"} 1',
    'picket_events_total{event="peer.dead"} 1',
    'picket_events_total{event="service.started"} 3',
    'picket_last_failover_seconds{node="node1",phase="notice"} 10.001',
    'picket_last_failover_seconds{node="node1",phase="delay"} 1.2',
    'picket_last_failover_seconds{node="node1",phase="fence"} 0.4',
    'picket_last_failover_seconds{node="node1",phase="start"} 0.5',
  ];
  expect(await counted()).toEqual(all);
  expect(await counted()).toEqual(all);
  const [one, other] = await Promise.all([counted(), counted()]);
  expect(other).toEqual(one);
});

test('events of earlier runs of the daemon are not counted again after its restart', async () => {
  const cluster = memoryCluster(healthy({ eventsAfter: 1 }));
  for (const name of ['peer.late', 'peer.up']) cluster.emit({ at: NOW, name, node: 'node1', message: '' });
  const lines = (await renderMetrics(cluster)).split('\n');
  expect(lines).toContain('picket_events_total{event="peer.late"} 0');
  expect(lines).toContain('picket_events_total{event="peer.up"} 1');
});

test('every metric in the catalog is reported if it has a value', async () => {
  const times = { count: 1, p50: 1, p99: 1, max: 1 };
  const full = node(1, {
    health: [{ name: 'bridge', state: 'ok', since: NOW, why: '' }],
    watchdog: { armed: true, timeout: 10_000, fed: NOW, why: '' },
  });
  const document = healthy({
    nodes: [full, node(2)],
    services: [service('vm:a', { trials: [{ guest: 'a', node: 'node2', state: 'proven', at: NOW }] })],
    fences: [FENCE],
    lastFailover: LAST_FAILOVER,
    witness: {
      address: '10.0.0.9',
      port: 5_404,
      votes: 1,
      reachable: true,
      silentFor: 10,
      holders: [],
      ours: false,
      since: null,
      why: '',
    },
    backups: {
      guests: [
        {
          guest: 'a',
          service: 'vm:a',
          running: { node: 'node1', pid: 7, since: NOW, target: '/backup', percent: 40 },
          lastGood: { at: NOW, took: 1_000, node: 'node1', target: '/backup' },
          lastFailure: null,
        },
      ],
      schedules: [],
    },
    conditions: [condition('watchdog.plain-file', {})],
    degraded: [{ service: 'vm:a', resource: 'drbd:r0', why: '', percent: 40 }],
    timing: {
      keepalive: 1_000,
      warntime: 5_000,
      deadtime: 10_000,
      longestPause: 250,
      failedSends: 3,
      links: [{ node: 'node2', link: 'bcn', roundTrip: times, late: times }],
      proposal: null,
    },
    readiness: {
      state: 'ready',
      nodes: [{ node: 'node1', state: 'ready', down: [], bound: [], causes: [] }],
    },
  });
  const reports = (await renderMetrics(memoryCluster(document))).matchAll(/^# TYPE picket_(\S+)/gm);
  expect([...reports].map(([, name]) => name).sort()).toEqual(Object.keys(METRICS).sort());
});

test('everyone on the host may read them', async () => {
  const { client } = await serve({ access: 'read' });
  expect(await client.metrics()).toContain(
    'picket_info{version="0.1.0",node="node1",cluster_name="an-cluster"} 1',
  );
});

const POLL = { timeout: 30_000 };

/** Occupies a local port until `free` is called. */
async function takenPort(): Promise<{ readonly port: number; readonly free: () => Promise<void> }> {
  const other = createServer();
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
  const free = (): Promise<void> => new Promise((resolve) => other.close(() => resolve()));
  return { port: (other.address() as AddressInfo).port, free };
}

test('the TCP server serves only metrics, and retries an address that is in use', async () => {
  const { port, free } = await takenPort();
  const clock = manualClock();
  const warnings: string[] = [];
  const log = { ...SILENT, warn: (_fields: object, message: string) => warnings.push(message) };
  const server = serveMetrics({
    control: memoryCluster(healthy()),
    address: { host: '127.0.0.1', port },
    clock,
    log,
  });
  onTestFinished(() => server.close());
  await expect.poll(() => warnings, POLL).toHaveLength(1);
  expect(warnings[0]).toBe(`cannot serve metrics at 127.0.0.1 port ${port}; retrying`);
  await free();
  clock.advance(5_000);

  const url = `http://127.0.0.1:${port}`;
  await expect.poll(() => fetch(`${url}/metrics`).catch(() => undefined), POLL).toBeDefined();
  const found = await fetch(`${url}/metrics?x=1`);
  expect(found.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8');
  expect(await found.text()).toContain('\npicket_members 2\n');
  for (const path of ['/', '/v1/status', '/metrics/']) expect((await fetch(url + path)).status).toBe(404);
  expect((await fetch(`${url}/metrics`, { method: 'POST', body: '{}' })).status).toBe(405);
  expect((await fetch(`${url}/metrics`, { method: 'HEAD' })).status).toBe(200);
});
