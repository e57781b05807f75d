/** Every outage is reported, however short it is and whatever else happens before its alert is delivered. */
import { expect, onTestFinished, test } from 'vitest';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import type { Program } from '#src/sim/processes.ts';
import { isWhole, prefers, statusOf } from '#test/cluster/support/cluster.ts';
import { res } from '#test/cluster/support/configs.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import type { TestNode } from '#test/simulator/node.ts';
import { AS_IN_THE_GUIDE } from '#test/simulator/pair/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import { type AlertedPair, MINUTE, PROGRAM, startAlertedPair } from './alerted-pair.ts';

const service = 'service:guest1';

const start = (xml = PROGRAM): Promise<AlertedPair> =>
  startAlertedPair({ ...AS_IN_THE_GUIDE, guests: 1 }, 1, xml);
const crashGuest = ({ world }: AlertedPair): void => world.apply({ kind: 'crash', service });
const ownerOf = ({ world }: AlertedPair): number => Number(statusOf(world, 1).services[0]?.owner?.at(-1));
const reports = ({ alerts }: AlertedPair, code: string): readonly string[] =>
  alerts.flatMap(({ problems }) => problems.flatMap((one) => (one.code === code ? one.text : [])));

function restartDaemons({ world }: AlertedPair): void {
  for (const node of [1, 2]) world.apply({ kind: 'restart-daemon', node });
}

function crashHosts(pair: AlertedPair, nodes: readonly number[]): void {
  for (const node of nodes) pair.setBootTime(node, 20_000);
  for (const kind of ['power-off', 'power-on'] as const)
    for (const node of nodes) pair.world.apply({ kind, node });
}

async function openWarning(pair: AlertedPair): Promise<void> {
  pair.world.apply({ kind: 'disk', node: 3 - ownerOf(pair), mode: 'full' });
  await pair.until('the warning', () => pair.alerts.length > 0, 2 * MINUTE);
}

const OUTAGES = [
  {
    name: 'a failover',
    code: 'node.fenced',
    cause: (pair: AlertedPair) => crashHosts(pair, [ownerOf(pair)]),
  },
  { name: 'a crashed guest', code: 'service.recovering', cause: crashGuest },
  { name: 'a blackout', code: 'cluster.restarted', cause: (pair: AlertedPair) => crashHosts(pair, [1, 2]) },
];

test.each(OUTAGES)('$name is not delayed by an open warning', async ({ code, cause }) => {
  const pair = await start();
  await openWarning(pair);
  cause(pair);
  await pair.run(90_000);
  expect(reports(pair, code), pair.transcript()).toHaveLength(1);
});

test.each(OUTAGES)(
  '$name is reported once after failed deliveries and restarts of both daemons',
  async ({ code, cause }) => {
    const pair = await start('<alert program="/bin/page" severity="critical"/>');
    pair.broken.add(1).add(2);
    cause(pair);
    await pair.run(4 * MINUTE);
    restartDaemons(pair);
    pair.broken.clear();
    await pair.untilCleared();
    restartDaemons(pair);
    await pair.run(2 * MINUTE);
    expect(reports(pair, code), pair.transcript()).toHaveLength(1);
    expect(pair.alerts, pair.transcript()).toHaveLength(2);
  },
);

test('a crash of a guest is reported if both daemons restart immediately after it', async () => {
  const pair = await start();
  crashGuest(pair);
  await pair.until('the failure', () => statusOf(pair.world, 1).services[0]?.state !== 'started', MINUTE);
  await pair.until('the restart', () => isWhole(pair.world), MINUTE);
  await pair.run(1_500);
  restartDaemons(pair);
  await pair.untilCleared();
  expect(reports(pair, 'service.recovering'), pair.transcript()).toHaveLength(1);
});

test('a guest that crashes while no daemon is running is reported', async () => {
  const pair = await start();
  for (const node of [1, 2]) pair.world.host(node).killDaemon(2_000);
  crashGuest(pair);
  await pair.run(MINUTE);
  expect(reports(pair, 'service.recovering'), pair.transcript()).toEqual([
    expect.stringMatching(/^service:guest1 had stopped while .* \(at [\d:]+\)$/),
  ]);
});

test('a crash of a guest is reported by the part that starts after it', async () => {
  const pair = await start();
  const repairs = pair.world.hosts.map(({ daemon }) => (daemon as TestNode).breakParts(['alerts']));
  crashGuest(pair);
  await pair.run(2 * MINUTE);
  for (const repair of repairs) repair();
  await pair.run(2 * MINUTE);
  expect(reports(pair, 'service.recovering'), pair.transcript()).toHaveLength(1);
});

test('a failover is reported without the detailed status', async () => {
  const pair = await start();
  (pair.world.host(2).daemon as TestNode).breakParts(['status']);
  await pair.until('the warning', () => pair.alerts.length > 0, 2 * MINUTE);
  pair.setBootTime(1, 60 * MINUTE);
  pair.world.apply({ kind: 'power-off', node: 1 });
  await pair.run(MINUTE);
  expect(reports(pair, 'node.fenced'), pair.transcript()).toEqual([
    expect.stringMatching(/^node1 is confirmed off/),
  ]);
});

test('a guest that keeps crashing causes few alerts, which count every crash', async () => {
  const pair = await start();
  for (let crashes = 0; crashes < 8; crashes++) {
    crashGuest(pair);
    await pair.run(55_000);
  }
  await pair.untilCleared(20 * MINUTE);
  expect(pair.alerts.length, pair.transcript()).toBeLessThanOrEqual(6);
  expect(reports(pair, 'service.recovering').at(-1), pair.transcript()).toContain('(8 times since ');
});

test('an undelivered critical problem is reported after restarts of both daemons', async () => {
  const pair = await start();
  pair.broken.add(1).add(2);
  const behave = (manner: 'fail' | 'ok'): void => {
    for (const node of [1, 2])
      pair.world.apply({ kind: 'behave', service, node, operation: 'start', manner });
    pair.world.apply({ kind: 'operator', node: 1, verb: manner === 'fail' ? 'restart' : 'enable', service });
  };
  behave('fail');
  await pair.run(40_000);
  behave('ok');
  await pair.until('the start', () => statusOf(pair.world, 1).services[0]?.state === 'started', 3 * MINUTE);
  restartDaemons(pair);
  pair.broken.clear();
  await pair.run(3 * MINUTE);
  expect(pair.alerts[0]?.title, pair.transcript()).toMatch(/^resolved: .*guest1/);
});

const migrate: Action = { kind: 'operator', node: 1, verb: 'migrate', service, target: 2 };
const migration = (manner: 'fail' | 'hang'): Action => ({
  kind: 'behave',
  service,
  node: 1,
  operation: 'migrate',
  manner,
});
const uplinkFails: Action = { kind: 'ping-target', node: 1, up: false };

test.each<[string, string, readonly Action[], string | undefined]>([
  ['a failed health check', 'never', [uplinkFails], 'health check uplink'],
  ['a failed health check', 'live', [uplinkFails], undefined],
  ['a failed migration', 'fallback', [migration('fail'), migrate], 'migration to node2 failed'],
  ['a failed migration', 'live', [migration('fail'), migrate], undefined],
  [
    'a reset during a migration',
    'live',
    [migration('hang'), migrate, { kind: 'reset', node: 1 }],
    'node rebooted',
  ],
  ['a relocation', 'live', [{ ...migrate, verb: 'relocate' }], undefined],
])(
  '%s with migrate="%s" is an outage only if a fault restarts the guest',
  async (_, mode, actions, cause) => {
    const texts: string[] = [];
    const page: Program = ({ command, exit }) => {
      texts.push(...(JSON.parse(String(command.input)) as Alert).problems.map(({ text }) => text));
      exit(0);
    };
    const resources = [{ ...res('guest1'), type: 'simguest', attributes: { migrate: mode } }];
    // The host returns from its reset before it is fenced.
    const config = clusterConfig({
      nodes: 2,
      heartbeat: { deadtime: 30_000 },
      services: [{ name: 'guest1', domain: 'first', needs: ['uplink'], resources }],
      domains: [{ ...prefers('first', 1, 2), nofailback: true }],
    });
    const world = createWorldFrom(
      {
        ...config,
        health: [{ name: 'uplink', kind: 'ping', target: '10.0.0.254', interval: 2_000, timeout: 1_000 }],
        alerts: [
          {
            name: 'page',
            kind: 'program',
            target: '/bin/page',
            severity: 'critical',
            remind: 0,
            timeout: 10_000,
          },
        ],
      },
      1,
      () => new Map([['/bin/page', page]]),
      { bootTime: () => 2_000 },
    );
    onTestFinished(() => world.end());
    world.powerOnAll();
    await world.until('everything runs', () => isWhole(world));
    await world.run(20_000);
    for (const action of actions) {
      world.apply(action);
      await world.run(1_500);
    }
    await world.run(MINUTE);
    expect(texts).toEqual(cause === undefined ? [] : [expect.stringContaining(cause)]);
  },
);
