/** Uses promtool to test which alert rules in examples/monitoring fire for Picket's metrics. */
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { condition } from '#src/conditions/catalog.ts';
import { renderMetrics } from '#src/reporting/metrics/render.ts';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy, node, service, wounded } from '#test/api/sample-status.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { must, run } from '#test/lab/run.ts';
import { obtainPrometheus, prometheusMissing } from './prometheus.ts';

const RULES = resolve('examples/monitoring/picket.rules.yml');
const MINUTES = 40;
const ALWAYS = `x${MINUTES}`;

interface Host {
  readonly status: StatusDocument;
  /** Values per minute in promtool's notation, keyed by the series as Picket prints it. */
  readonly course?: Readonly<Record<string, string>>;
  readonly job?: string;
  readonly answers?: boolean;
}

interface Case {
  readonly hosts: readonly Host[];
  /** The name and identifying labels of each alert that is firing at the end. */
  readonly alerts: readonly string[];
}

let programs = '';
let missing: string | undefined;
beforeAll(async () => {
  missing = await prometheusMissing();
  if (missing === undefined) programs = await obtainPrometheus();
}, 180_000);
beforeEach(({ skip }) => skip(missing !== undefined, missing));

const second = (changes: Partial<StatusDocument> = {}): StatusDocument =>
  healthy({
    node: 'node2',
    nodeId: 2,
    nodes: [node(1, { local: false, peer: 'up' }), node(2, { local: true, peer: 'self' })],
    ...changes,
  });
const both = (changes: Partial<StatusDocument>): readonly Host[] => [
  { status: healthy(changes) },
  { status: second(changes) },
];
const LATE = 'picket_events_total{event="peer.late"}';
const DEAD = 'picket_events_total{event="peer.dead"}';
const CLOCK = 'picket_status_timestamp_seconds';
const inStandby = node(2, { standby: { who: 'erika', since: 0 } });
const unarmed = { armed: 'no' as const, why: 'wrong password', proven: null };

const CASES: Readonly<Record<string, Case>> = {
  'no alerts for a healthy cluster': { hosts: both({}), alerts: [] },
  'a node that cannot be fenced': {
    hosts: [{ status: wounded() }, { status: second(), answers: false }],
    alerts: [
      'PicketDaemonGone instance="node2:9750"',
      'PicketNoRedundancy',
      'PicketNodeDown node="node2"',
      'PicketNodeNotFenced node="node2"',
      'PicketServiceFailed service="service:old"',
      'PicketWarnings',
    ],
  },
  'no node responds': {
    hosts: [
      { status: healthy(), answers: false },
      { status: second(), answers: false },
    ],
    alerts: [
      'PicketClusterGone',
      'PicketDaemonGone instance="node1:9750"',
      'PicketDaemonGone instance="node2:9750"',
    ],
  },
  'services that fail, do not start, or do not stay up': {
    hosts: both({
      services: [
        service('vm:a', { state: 'failed' }),
        service('vm:b', { state: 'recovering', owner: null }),
        service('vm:c', { unsteady: { node: 'node1', since: 0, last: 0, count: 4, why: 'exit code 1' } }),
        service('vm:d', { state: 'disabled', owner: null }),
        service('vm:e', { frozen: true }),
      ],
    }),
    alerts: [
      'PicketServiceDown service="vm:b"',
      'PicketServiceFailed service="vm:a"',
      'PicketServiceUnsteady service="vm:c"',
    ],
  },
  'an isolated node without quorum': {
    hosts: [{ status: healthy({ view: null, state: 'joining', services: [] }) }, { status: second() }],
    alerts: ['PicketNoQuorum instance="node1:9750"'],
  },
  'one node in standby, and fencing that does not work': {
    hosts: both({ nodes: [node(1, { fencing: unarmed }), inStandby] }),
    alerts: ['PicketFencingNotArmed node="node1"', 'PicketNoRedundancy'],
  },
  'a disk with an outdated copy': {
    hosts: [
      {
        status: healthy({
          degraded: [{ service: 'vm:a', resource: 'drbd:r0', why: 'it is being resynced', percent: 40 }],
        }),
      },
      { status: second() },
    ],
    alerts: ['PicketResourceDegraded service="vm:a",resource="drbd:r0"'],
  },
  'a node whose failure would leave a service down': {
    hosts: both({
      readiness: {
        state: 'not-ready',
        nodes: [{ node: 'node1', state: 'not-ready', down: ['vm:a'], bound: [], causes: [] }],
      },
    }),
    alerts: ['PicketFailoverNotReady node="node1"'],
  },
  'a guest that is detached from its bridge': {
    hosts: both({
      conditions: [
        condition('guest.detached', {
          service: 'vm:a',
          node: 'node1',
          bridge: 'br0',
          cause: 'vm:a is frozen',
        }),
      ],
    }),
    alerts: ['PicketGuestCutOff'],
  },
  'a link that is down': {
    hosts: both({
      nodes: [
        node(1),
        node(2, { links: [{ name: 'bcn', address: '', up: false, silentFor: null, reason: '' }] }),
      ],
    }),
    alerts: ['PicketLinkDown node="node2",link="bcn"'],
  },
  'late heartbeats, except those of a node that died': {
    hosts: [
      { status: healthy(), course: { [LATE]: '0x20 2x20' } },
      { status: second(), course: { [LATE]: '0x20 1x20', [DEAD]: '0x20 1x20' } },
    ],
    alerts: ['PicketHeartbeatsLate instance="node1:9750"'],
  },
  'clocks that differ': {
    hosts: [
      { status: healthy(), course: { [CLOCK]: `0+60${ALWAYS}` } },
      { status: second(), course: { [CLOCK]: `-8+60${ALWAYS}` } },
    ],
    alerts: ['PicketClocksDiffer'],
  },
  'a node_exporter file that is no longer updated': {
    hosts: [{ status: healthy(), job: 'node', course: { [CLOCK]: `0${ALWAYS}` } }],
    alerts: ['PicketMetricsOld instance="node1:9750"'],
  },
};

/** The series that Prometheus has stored for the host. */
async function seriesOf({
  status,
  course = {},
  job = 'picket',
  answers = true,
}: Host): Promise<readonly object[]> {
  const target = `instance="${status.node}:9750",job="${job}",cluster="an-cluster"`;
  const up = { series: `up{${target}}`, values: `${Number(answers)}${ALWAYS}` };
  if (!answers) return [up];
  const lines = (await renderMetrics(memoryCluster(status))).split('\n');
  const samples = lines.filter((line) => line !== '' && !line.startsWith('#'));
  return [
    up,
    ...samples.map((line) => {
      const [, name = '', value = ''] = /^(.*) (\S+)$/.exec(line) ?? [];
      const labelled = name.endsWith('}') ? `${name.slice(0, -1)},${target}}` : `${name}{${target}}`;
      const usual = name === CLOCK ? `0+60${ALWAYS}` : `${value}${ALWAYS}`;
      return { series: labelled, values: course[name] ?? usual };
    }),
  ];
}

test.each(Object.entries(CASES))('%s', async (_name, { hosts, alerts }) => {
  const directory = await tempDirectory();
  const series = (await Promise.all(hosts.map(seriesOf))).flat();
  const tests = [
    {
      interval: '1m',
      input_series: series,
      promql_expr_test: [
        {
          expr: 'count by (alertname, instance, node, service, resource, link) (ALERTS{alertstate="firing"})',
          eval_time: `${MINUTES - 5}m`,
          exp_samples: alerts.map((alert) => {
            const [name, about] = alert.split(' ');
            return { labels: `{alertname="${name}"${about === undefined ? '' : `,${about}`}}`, value: 1 };
          }),
        },
      ],
    },
  ];
  // JSON is YAML.
  const file = `${directory}/test.yml`;
  await writeFile(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: '1m', tests }));
  const { code, stdout, stderr } = await run([`${programs}/promtool`, 'test', 'rules', file]);
  expect(code, stdout + stderr).toBe(0);
});

test('promtool accepts the metrics, the rules and the scrape configuration', async () => {
  const promtool = `${programs}/promtool`;
  for (const status of [healthy(), wounded()]) {
    const input = await renderMetrics(memoryCluster(status));
    expect(await run([promtool, 'check', 'metrics'], { input })).toEqual({ code: 0, stdout: '', stderr: '' });
  }
  expect(await must([promtool, 'check', 'config', 'examples/monitoring/prometheus.yml'])).toContain(
    'rules found',
  );
});
