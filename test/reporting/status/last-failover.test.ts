/** The duration of a failover: its phases add up or are omitted, and clock adjustments do not affect them. */
import { expect, test } from 'vitest';
import type { FailoverStatus } from '#src/api/types/fencing-status.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { type FenceRecord, newFence } from '#src/cluster/ledger/records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import { aftermath, failoverLine } from '#src/views/derived/failover.ts';
import { lastFailover, observedFailovers } from '#src/views/last-failover.ts';
import {
  asked,
  eventsOf,
  isWhole,
  prefers,
  runningCluster,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { epoch, ledgerOf, record } from '#test/membership/support/samples.ts';
import { AS_IN_THE_GUIDE } from '#test/simulator/pair/config.ts';
import { repairDataDisk } from '#test/simulator/pair/faults.ts';
import { createPair } from '#test/simulator/pair/pair.ts';

/** Time of the last heartbeat. */
const T = 1_800_000_000_000;
const FENCED: FenceRecord = {
  ...newFence(2, 1, { asked: false, lookFirst: false }, T + 5_010),
  state: 'fenced',
  method: 'ipmi',
  ended: T + 8_700,
  offMs: 300,
};

type Entry = readonly [at: number, name: string, more: Partial<ClusterEvent>];

const n2 = { node: 'n2' };
const ours = { ...n2, failover: '2-2' };
const web = { service: 'service:web', node: 'n1' };
const db = { service: 'service:db', node: 'n1' };
const FAILOVER: readonly Entry[] = [
  [2_000, 'peer.late', { ...ours, data: { silentFor: 2_000 } }],
  [5_000, 'peer.dead', { ...ours, data: { silentFor: 5_000 } }],
  [5_010, 'node.lost', ours],
  [5_010, 'fence.started', ours],
  [8_710, 'node.fenced', ours],
  [8_710, 'service.starting', { ...web, failover: '2-2' }],
  [8_710, 'service.starting', { ...db, failover: '2-2' }],
  [9_000, 'service.started', { ...web, failover: '2-2' }],
  [9_110, 'service.started', { ...db, failover: '2-2' }],
];

function after(entries: readonly Entry[], fence: Partial<FenceRecord> = {}): FailoverStatus | undefined {
  return afterFence(entries, { ...FENCED, ...fence });
}

function asEvents(entries: readonly Entry[]): ClusterEvent[] {
  return entries.map(([at, name, more], index) => ({
    sequence: index + 1,
    at: T + at,
    name,
    message: '',
    ...more,
  }));
}

function afterFence(entries: readonly Entry[], fence: FenceRecord): FailoverStatus | undefined {
  return lastFailover(ledgerOf(record('fence:2-2', fence)), asEvents(entries), (id) => `n${id}`);
}

test('a node without a view does not report a fence race that it lost as a failover', () => {
  const ledger = ledgerOf(record('fence:2-2', { ...FENCED, state: 'waiting', ended: null }));
  expect(lastFailover(ledger, [], (id) => `n${id}`, false)).toBeUndefined();
  expect(lastFailover(ledger, [], (id) => `n${id}`, true)?.node).toBe('n2');
});

const WHOLE: FailoverStatus = {
  id: '2-2',
  node: 'n2',
  asked: false,
  at: T,
  notice: 5_010,
  delay: 3_400,
  fence: 300,
  start: 400,
  services: [
    { service: 'service:web', node: 'n1' },
    { service: 'service:db', node: 'n1' },
  ],
};

test('the phases add up to the time from the last heartbeat to the last start', () => {
  expect(after(FAILOVER)).toEqual(WHOLE);
  const { notice, delay, fence, start } = WHOLE;
  expect((notice ?? 0) + (delay ?? 0) + (fence ?? 0) + (start ?? 0)).toBe(9_110);
});

test('a long wait for quorum is a delay, and not a slow detection', () => {
  const wait = 600_000;
  const late = FAILOVER.map(([at, name, more], index): Entry => [index < 2 ? at : at + wait, name, more]);
  expect(after(late)).toEqual({ ...WHOLE, notice: 5_000, delay: 3_410 + wait });
  expect(after(late, { attempts: 2 })).toMatchObject({ notice: 5_000, delay: 10 + wait, fence: 3_700 });
  expect(after(late.slice(0, 4), { state: 'retrying' })).toMatchObject({ at: T, notice: 5_000, delay: null });
  expect(observedFailovers(asEvents(late))).toMatchObject([{ at: T, notice: 5_000, fence: 3_710 + wait }]);
});

test('a clock adjustment changes no duration', () => {
  const hours = 5 * 3_600_000;
  const set = FAILOVER.map(([at, name, more], index): Entry => {
    if (index < 4) return [at, name, more];
    return [at + hours, name, { ...more, ...(index === 4 && { clockStep: hours }) }];
  });
  expect(after(set)).toEqual(WHOLE);
});

test('unknown durations are omitted', () => {
  const unknown = { notice: null, delay: null, fence: null, start: null, services: [] };
  // This node was offline, so it has only the durations that its peer recorded.
  expect(after([])).toMatchObject({ ...unknown, at: T + 5_010, delay: 3_390, fence: 300 });
  expect(after([], { silence: { lan0: 5_000, lan1: 5_200, lan2: null } })).toMatchObject({
    notice: 5_000,
    at: T + 10,
  });
  // The node has not been fenced yet.
  expect(after(FAILOVER.slice(0, 4), { state: 'retrying' })).toMatchObject({ ...unknown, notice: 5_010 });
  // One service is still starting.
  expect(after(FAILOVER.slice(0, -1))).toMatchObject({ fence: 300, start: null, services: [web] });
  // No heartbeat was received before.
  expect(after(FAILOVER.slice(2))).toMatchObject({ at: T + 5_010, notice: null, delay: 3_400 });
  expect(after(FAILOVER, { state: 'called-off' })).toBeUndefined();
});

test('missed heartbeats may be detected after the loss, if other nodes or an operator acted first', () => {
  const [, , lost, ...rest] = FAILOVER;
  if (lost === undefined) throw new Error('no loss');
  const noticed: Entry = [5_050, 'peer.dead', { ...ours, data: { silentFor: 5_050 } }];
  const entries = [lost, noticed, ...rest];
  expect(after(entries)).toEqual(WHOLE);
  expect(after(entries, { asked: true })).toMatchObject({ at: T + 5_010, notice: null, delay: 3_400 });
});

test('the fence duration includes all attempts, even if none switched the power', () => {
  expect(after(FAILOVER, { attempts: 2 })).toMatchObject({ delay: 0, fence: 3_700 });
  const { offMs: _, ...found } = FENCED;
  expect(afterFence(FAILOVER, { ...found, alreadyOff: true })).toMatchObject({ delay: 0, fence: 3_700 });
});

test('a service that failed at first, restarts later or is enabled the next day changes nothing', () => {
  const mail = { service: 'service:mail', node: 'n1' };
  const later: readonly Entry[] = [
    [8_720, 'service.starting', { ...mail, failover: '2-2' }],
    [8_730, 'service.stopping', mail],
    [20_000, 'service.starting', web],
    [20_100, 'service.started', web],
    [80_000_000, 'service.starting', { ...mail, failover: '2-2' }],
    [80_001_000, 'service.started', { ...mail, failover: '2-2' }],
  ];
  expect(after([...FAILOVER, ...later])).toEqual(WHOLE);
});

test('a fence that another coordinator took over goes back to the loss', () => {
  const taken = FAILOVER.map(([at, name, more], index): Entry => {
    return [at, name, index < 3 ? { ...more, failover: '1-2' } : more];
  });
  expect(after(taken)).toEqual(WHOLE);
  const back: Entry = [5_005, 'node.joined', n2];
  // That loss was over: this one was not seen.
  expect(after([...taken.slice(0, 3), back, ...taken.slice(3)])).toMatchObject({
    notice: null,
    delay: 3_390,
  });
});

test('a simulated cluster reports the failover of a lost node', async () => {
  const world = await runningCluster({
    nodes: 2,
    services: [{ name: 'web', domain: 'first' }],
    domains: [prefers('first', 2, 1)],
  });
  world.host(2).powerOff();
  await world.until('web runs on node 1', () => statusOf(world, 1).lastFailover?.start != null);
  const reported = statusOf(world, 1).lastFailover;
  expect(reported).toMatchObject({ node: 'node2', services: [{ service: 'service:web', node: 'node1' }] });
  const { at = 0, notice, delay, fence, start } = reported ?? {};
  const started = eventsOf(world, 1).findLast(({ name }) => name === 'service.started');
  expect((notice ?? NaN) + (delay ?? NaN) + (fence ?? NaN) + (start ?? NaN)).toBe((started?.at ?? 0) - at);
});

test('a node that an operator confirmed down without any fence is the last failover, not an older fence', () => {
  const fenced = { standing: 'fenced', since: T + 900_000, why: 'confirmed', incarnation: undefined };
  const ledger = ledgerOf(record('fence:2-2', FENCED), record('node:2', fenced, { epoch: epoch(9) }));
  const entries: readonly Entry[] = [
    [900_000, 'node.fenced', { ...n2, failover: '9-2' }],
    [900_010, 'service.starting', { ...web, failover: '9-2' }],
    [900_400, 'service.started', { ...web, failover: '9-2' }],
  ];
  const events = entries.map(([at, name, more], index) => ({
    sequence: index + 1,
    at: T + at,
    name,
    message: '',
    ...more,
  }));
  const reported = {
    id: '9-2',
    node: 'n2',
    asked: false,
    confirmed: true,
    at: T + 900_000,
    notice: null,
    delay: null,
    fence: null,
    start: 400,
    services: [web],
  };
  expect(lastFailover(ledger, events, (id) => `n${id}`)).toEqual(reported);

  // The node has rejoined, so its own record describes the failover, even on nodes that did not observe it.
  const before = { standing: 'fenced', since: T + 900_000, why: 'confirmed', epoch: 9 };
  const back = { standing: 'member', since: T + 990_000, why: 'joined', incarnation: undefined, before };
  const choice = { node: 1, from: 2, at: T + 900_010, cause: 'confirmed', rule: 'the only one', others: [] };
  const entry = {
    ...newEntry({ id: 'service:web' } as ServiceConfig, T),
    state: 'started',
    owner: 1,
    choice,
  };
  const later = ledgerOf(
    record('fence:2-2', FENCED),
    record('node:2', back, { epoch: epoch(10) }),
    record('service:web', entry),
  );
  expect(lastFailover(later, events, (id) => `n${id}`)).toEqual(reported);
  expect(lastFailover(later, [], (id) => `n${id}`)).toEqual({ ...reported, start: null });
});

test('a node that lost power and rebooted before it could be fenced is reported as such', () => {
  const called = { state: 'called-off', ended: T + 45_000, hostSilent: true } as const;
  expect(after(FAILOVER.slice(0, 4), { ...called, booted: true })).toMatchObject({
    node: 'n2',
    at: T,
    back: T + 45_000,
    notice: 5_010,
    fence: null,
    services: [],
  });
  expect(after(FAILOVER.slice(0, 4), called)).toBeUndefined();
});

test('the known power state is included', () => {
  expect(after(FAILOVER, { hostSilent: true, alreadyOff: true })).toMatchObject({
    hostSilent: true,
    foundOff: true,
  });
  const why = "it can't store what the cluster decides: no space left on device";
  expect(after(FAILOVER, { why })?.why).toBe(why);
  expect(after(FAILOVER, { why: 'vanished without leaving' })?.why).toBeUndefined();
});

test('status points to the log of the previous boot only until the node has rebooted again', async () => {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web' }] });
  const becomes = (standing: string): Promise<unknown> =>
    world.until(`node2 is ${standing}`, () => statusOf(world, 1).nodes[1]?.standing === standing);
  world.apply({ kind: 'power-off', node: 2 });
  await becomes('fenced');
  world.host(2).powerOn();
  await becomes('member');
  expect(aftermath(statusOf(world, 1))?.text).toContain('journalctl -b -1');
  world.apply({ kind: 'leave', node: 2 });
  await becomes('left');
  world.host(2).powerOff();
  world.host(2).powerOn();
  await becomes('member');
  const status = statusOf(world, 1);
  expect(aftermath(status)).toBeUndefined();

  const lastFailover = {
    ...status.lastFailover,
    why: 'it may be running services',
    foundOff: true,
  } as FailoverStatus;
  expect(failoverLine({ ...status, lastFailover })).toContain('running services; it was found powered off');
});

test.each([true, false])(
  'the time of the return outlasts a daemon restart (announced: %s)',
  async (isAnnounced) => {
    const world = await runningCluster({ nodes: 2, services: [{ name: 'web' }] });
    world.apply({ kind: 'power-off', node: 2 });
    await world.until('node2 is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
    world.host(2).powerOn();
    await world.until('node2 has rejoined', () => isWhole(world));
    await world.run(60_000);
    const shown = () => [1, 2].map((node) => aftermath(statusOf(world, node))?.text);
    const before = shown();
    expect(before).not.toContain(undefined);
    // The fence is canceled when the daemon returns.
    world.apply({ kind: 'device', node: 2, mode: 'does-nothing' });
    if (isAnnounced) await asked(world, world.host(2).daemon?.restarting());
    world.host(2).killDaemon();
    await world.until('node2 is missed', () => statusOf(world, 1).nodes[1]?.peer !== 'up');
    if (!isAnnounced)
      await world.until('node2 is lost', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
    world.host(2).startDaemon();
    await world.run(30_000);
    expect(shown()).toEqual(before);
  },
);

test('a start that is still in progress when the fenced node rejoins belongs to the failover', () => {
  const interrupted: readonly Entry[] = [
    ...FAILOVER.slice(0, -1),
    [9_050, 'service.checking', db],
    [9_110, 'service.started', db],
  ];
  expect(after(interrupted)).toEqual(WHOLE);
});

test('both nodes report a disk that hung in the past tense', async () => {
  const pair = createPair({ ...AS_IN_THE_GUIDE, guests: 2 }, 1);
  const { world } = pair;
  await pair.start();
  world.drbd.disks.setSpeed(1, 'hangs');
  await pair.until('the failover', () => statusOf(world, 2).lastFailover?.start != null, 300_000);
  repairDataDisk(pair, 1);
  await pair.run(300_000);
  for (const node of [1, 2])
    expect(failoverLine(statusOf(world, node))).toContain(
      'its data disk hung, and it requested a fence so that its services could fail over',
    );
});
