/** Which node sends an alert or a ping, across restarts and failed deliveries, and during planned work. */
import { expect, test } from 'vitest';
import { CALLS } from '#src/cluster/base/calls.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { AS_IN_THE_GUIDE } from '#test/simulator/pair/config.ts';
import { pullCords, stopPicket } from '#test/simulator/pair/faults.ts';
import { type AlertedPair, MINUTE, PROGRAM, startAlertedPair } from './alerted-pair.ts';

const WITH_PING = `${PROGRAM}<alert ping="http://switch.invalid/id" interval="10s"/>`;

const start = (xml?: string): Promise<AlertedPair> => startAlertedPair(AS_IN_THE_GUIDE, 1, xml);
const sent = ({ alerts }: AlertedPair): readonly string[] =>
  alerts.map(({ sender, phase, severity }) => `${sender} ${phase} ${severity}`);
const fillDisk = ({ world }: AlertedPair, mode: 'full' | 'ok' = 'full'): void =>
  world.apply({ kind: 'disk', node: 2, mode });

async function pingsWithin(pair: AlertedPair, ms: number): Promise<readonly string[]> {
  pair.pings.length = 0;
  await pair.run(ms);
  return [...new Set(pair.pings)];
}

test('a node that reboots while its peer crashes reports the outage and its remedy', async () => {
  const pair = await start();
  pair.setBootTime(2, MINUTE);
  pair.world.apply({ kind: 'reboot', node: 1, target: 2 });
  await pair.until('the reboot', () => pair.world.host(2).losses > 0, 2 * MINUTE);
  pullCords(pair, 1);
  await pair.run(MINUTE + 60_000);
  expect(sent(pair)).toEqual(['node2 began critical']);
  expect(pair.alerts[0]?.title).toContain('waiting for node1 to join');
  expect(pair.alerts[0]?.problems.flatMap(({ remedies }) => remedies).join()).toContain(
    'picket drbd use-data --all node2 --confirm-down',
  );
  expect(pair.alerts[0]?.problems[0]?.remedies[0]).not.toContain('confirm-down');
});

test('a crash of the only running node is reported even if both nodes return quickly', async () => {
  const pair = await start();
  pair.setBootTime(1, 15_000);
  pair.setBootTime(2, 20_000);
  pair.world.apply({ kind: 'reboot', node: 1, target: 2 });
  await pair.until('the reboot', () => pair.world.host(2).losses > 0, 2 * MINUTE);
  pair.world.apply({ kind: 'power-off', node: 1 });
  pair.world.apply({ kind: 'power-on', node: 1 });
  await pair.run(3 * MINUTE);
  const codes = pair.alerts.flatMap(({ problems }) => problems.map(({ code }) => code));
  expect(codes, pair.transcript()).toContain('cluster.restarted');
});

test('the first remedy for a failed start is its fix, and not to wait for the next attempt', async () => {
  const pair = await start();
  const service = statusOf(pair.world, 1).services[0]?.id ?? '';
  for (const node of [1, 2])
    pair.world.apply({ kind: 'behave', service, node, operation: 'start', manner: 'fail' });
  pair.world.apply({ kind: 'operator', node: 1, verb: 'restart', service });
  await pair.until('an alert', () => pair.alerts.length > 0, 2 * MINUTE);
  const { remedies = [] } =
    pair.alerts[0]?.problems.find(({ code }) => code === 'service.start-failed') ?? {};
  expect(remedies[0], pair.transcript()).toMatch(/^correct the cause/);
  expect(remedies[1]).toMatch(/^wait until the next attempt/);
});

test('a dead host with 15 guests causes one short alert', async () => {
  const pair = await startAlertedPair({ ...AS_IN_THE_GUIDE, guests: 15 }, 1);
  pair.world.apply({ kind: 'power-off', node: 1 });
  pair.setBootTime(1, 60 * MINUTE);
  await pair.run(MINUTE);
  expect(sent(pair)).toEqual(['node2 began warning']);
  expect(pair.alerts[0]?.problems.map(({ code }) => code)).toEqual([
    'node.fenced',
    'resource.degraded',
    'redundancy.lost',
  ]);
});

test('restarts of both daemons neither repeat an alert nor lose its end', async () => {
  const pair = await start();
  pair.lan.set('bmc2', 'down');
  await pair.until('the alert', () => pair.alerts.length > 0, 2 * MINUTE);
  await pair.run(1_000);
  for (const node of [1, 2]) pair.world.apply({ kind: 'restart-daemon', node });
  await pair.run(2 * MINUTE);
  pair.lan.set('bmc2', 'forwarding');
  await pair.untilCleared();
  expect(sent(pair), pair.transcript()).toEqual(['node1 began warning', 'node1 cleared ok']);
  expect(pair.alerts[1]?.incident).toBe(pair.alerts[0]?.incident);
});

test('a problem that returns during a lasting incident causes another alert', async () => {
  const pair = await start();
  const reports = (): number =>
    pair.alerts.filter(({ problems }) => problems.some(({ code }) => code.startsWith('fence.'))).length;
  fillDisk(pair);
  for (const expected of [1, 2]) {
    pair.lan.set('bmc2', 'down');
    await pair.until('an alert about the BMC', () => reports() === expected, 12 * MINUTE);
    pair.lan.set('bmc2', 'forwarding');
    await pair.run(3 * MINUTE);
  }
  expect(new Set(pair.alerts.map(({ incident }) => incident)).size).toBe(1);
});

test('the next member delivers what the first one cannot, and reports that failure', async () => {
  const pair = await start();
  pair.broken.add(1);
  fillDisk(pair);
  await pair.run(2 * MINUTE);
  expect(sent(pair)).toEqual(['node2 began warning']);
  expect(pair.alerts[0]?.notes).toEqual([
    expect.stringMatching(/^node1 could not deliver .*exited with code 1/),
  ]);
});

test('a node does not wait for a member that sends no reports, such as one of an older release', async () => {
  const { alerts: call } = CALLS;
  const pair = await start();
  // Each node now refuses its peer's report.
  Object.assign(CALLS, { alerts: { ...call, argument: CALLS.fetch.argument } });
  try {
    pair.world.apply({ kind: 'restart-daemon', node: 2 });
    await pair.run(20_000);
    pair.broken.add(1);
    fillDisk(pair);
    await pair.run(MINUTE);
    expect(sent(pair)).toEqual(['node2 began warning']);
  } finally {
    Object.assign(CALLS, { alerts: call });
  }
});

test('an alert that no member can deliver is a warning on every node, and stops the pings', async () => {
  const pair = await start(WITH_PING);
  expect(await pingsWithin(pair, 20_000)).toEqual(['node1']);
  pair.broken.add(1).add(2);
  pair.lan.set('bmc2', 'down');
  await pair.run(2 * MINUTE);
  const failures = statusOf(pair.world, 2).conditions?.filter(({ code }) => code === 'alert.failed');
  expect(failures?.map(({ node }) => node).toSorted()).toEqual(['node1', 'node2']);
  expect(await pingsWithin(pair, 20_000)).toEqual([]);
  pair.broken.clear();
  await pair.run(2 * MINUTE);
  expect(pair.alerts, pair.transcript()).toHaveLength(1);
  expect(await pingsWithin(pair, 20_000)).toEqual(['node1']);
  expect(statusOf(pair.world, 2).warnings.join()).not.toContain('alert target');
});

test('the pings continue from the peer of a node without a network, and stop in an outage', async () => {
  const pair = await start(WITH_PING);
  pair.lan.set('host1', 'down');
  await pair.run(MINUTE);
  expect(await pingsWithin(pair, 20_000)).toEqual(['node2']);
  pullCords(pair, 1);
  await pair.run(40_000);
  expect(pair.alerts.at(-1)?.severity).toBe('critical');
  expect(await pingsWithin(pair, 20_000)).toEqual([]);
});

test('commands for services cause no alert, but a guest that crashes does', async () => {
  const pair = await start();
  const command = (verb: 'disable' | 'stop' | 'enable' | 'freeze', guest: number): void =>
    pair.world.apply({ kind: 'operator', node: 1, verb, service: `service:guest${guest}` });
  command('disable', 1);
  command('stop', 2);
  await pair.run(MINUTE);
  command('enable', 1);
  command('freeze', 2);
  await pair.run(MINUTE);
  expect(pair.transcript()).toBe('');
  pair.world.apply({ kind: 'crash', service: 'service:guest1' });
  await pair.run(90_000);
  expect(pair.alerts.map(({ problems }) => problems.map(({ code }) => code))).toEqual([
    ['service.recovering'],
  ]);
});

test('a failure during planned work is reported without the work', async () => {
  const pair = await start();
  await stopPicket(pair, 2);
  pair.world.apply({ kind: 'disk', node: 1, mode: 'full' });
  await pair.run(MINUTE);
  expect(pair.alerts.map(({ problems }) => problems.map(({ code }) => code))).toEqual([['disk.low']]);
});

test('a node that does not return from its reboot is reported after 15 min', async () => {
  const pair = await start();
  pair.setBootTime(2, 600 * MINUTE);
  pair.world.apply({ kind: 'reboot', node: 1, target: 2 });
  await pair.run(14 * MINUTE);
  expect(pair.transcript()).toBe('');
  await pair.run(3 * MINUTE);
  expect(pair.alerts).toMatchObject([{ title: expect.stringContaining('node2 offline since') }]);
});

test('a drill that fails is reported', async () => {
  const pair = await start();
  pair.world.apply({ kind: 'drill', node: 1, target: 2 });
  await pair.until('the drill', () => statusOf(pair.world, 1).nodes[1]?.reboot !== undefined, MINUTE);
  pair.world.apply({ kind: 'device', node: 2, mode: 'fails' });
  await pair.run(2 * MINUTE);
  expect(pair.transcript()).toMatch(/drill\.failed|fence\.failed/);
});
