/** One program watches all devices, and idle devices need no further programs. */
import { expect, test } from 'vitest';
import type { DrbdResource } from '#src/base/ports.ts';
import { createHistoryCheck } from '#src/drbd/kernel-log.ts';
import { createDrbdWatch } from '#src/drbd/watch.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

const NAMES = Array.from({ length: 30 }, (_, index) => `r${index}`);

function resource(name: string, done?: number): DrbdResource {
  const resyncs = done === undefined ? {} : { resyncs: [{ state: 'SyncSource', done }] };
  const peer = { name: 'peer', peerId: undefined, state: 'Connected', peerRole: 'Secondary' };
  const connections = [{ ...peer, peerDisks: ['UpToDate'], ...resyncs }];
  return { name, role: 'Primary', suspended: [], disks: ['UpToDate'], connections };
}

function followed() {
  const timeline = createTimeline();
  const clock = createClock(timeline, () => 0, { over: false });
  const state = { probes: 0, followers: 0, done: undefined as number | undefined };
  let line: (text: string) => void = () => {};
  let ended: (how: string) => void = () => {};
  const commands = {
    run: () => Promise.reject(new Error('only status is asked')),
    follow: (_program: unknown, hear: typeof line, end: typeof ended) => {
      state.followers += 1;
      line = hear;
      ended = end;
      return () => {};
    },
  };
  const drbd = {
    query: () => {
      state.probes += 1;
      return Promise.resolve(NAMES.map((name) => resource(name, name === 'r0' ? state.done : undefined)));
    },
  };
  const watch = createDrbdWatch({ clock, commands }, drbd, {}, SILENT);
  const updateAll = (): Promise<unknown> => Promise.all(NAMES.map((name) => watch.query(name)));
  return {
    watch,
    state,
    updateAll,
    clock,
    run: (ms: number) => timeline.run(ms, () => {}),
    report: (text = 'change resource name:r0') => line(text),
    die: () => ended('it was killed'),
  };
}

test('thirty idle devices need one status query per hour, however often each is monitored', async () => {
  const { state, updateAll, run, report } = followed();
  report('exists -');
  await run(100);
  for (let minute = 0; minute < 60; minute += 1) {
    await updateAll();
    await run(60_000);
  }
  expect(state).toMatchObject({ probes: 1, followers: 1 });
});

test('a change is reported once to each listener, and all listeners share one query', async () => {
  const { watch, state, updateAll, run, report } = followed();
  report('exists -');
  await run(100);
  await updateAll();
  let reports = 0;
  const leave = watch.listen('r0', () => {
    reports += 1;
  });
  for (let lines = 0; lines < 5; lines += 1) report();
  await run(100);
  await updateAll();
  expect([reports, state.probes]).toEqual([1, 2]);
  leave();
  report();
  await run(100);
  expect(reports).toBe(1);
});

test('an event wakes only the listeners of its resource, and the end of the events wakes all', async () => {
  const { watch, run, report, die } = followed();
  const woken: string[] = [];
  for (const name of ['r0', 'r1']) watch.listen(name, () => woken.push(name));
  report('change resource name:r1 role:Primary');
  await run(100);
  expect(woken).toEqual(['r1']);
  die();
  await run(100);
  expect(woken).toEqual(['r1', 'r0', 'r1']);
});

test('a changed device is queried again, and the others are cached', async () => {
  const { watch, state, run, report } = followed();
  report('exists -');
  await run(100);
  await watch.query('r1');
  report('change connection name:r0 peer-node-id:1 connection:Connecting');
  await watch.query('r1');
  expect(state.probes).toBe(1);
  await watch.query('r0');
  expect(state.probes).toBe(2);
});

test('without events, each round queries the status, and the event program is restarted', async () => {
  const { state, updateAll, run, die } = followed();
  die();
  await updateAll();
  await updateAll();
  expect(state.probes).toBe(2);
  await run(1_000);
  expect(state.followers).toBe(2);
});

test('tracks the progress and remaining time of a resync, and detects a stall', async () => {
  const { watch, state, run, report } = followed();
  report('exists -');
  state.done = 10;
  await watch.query('r0');
  await run(60_000);
  state.done = 20;
  await watch.query('r0');
  expect(watch.pace('r0')).toEqual({ minutes: 8, standsStill: 0 });
  for (let again = 0; again < 8; again += 1) {
    await run(10_000);
    await watch.query('r0');
  }
  expect(watch.pace('r0')?.standsStill).toBe(80);
  expect(watch.pace('r1')).toBeUndefined();
});

test.each([
  ['change device name:r0 volume:0 minor:0 disk:Outdated', true],
  ['change peer-device name:r0 volume:0 peer-disk:Outdated', false],
])(
  'a disconnected copy needs proof only if it was stale between two observations: %s',
  async (event, expected) => {
    const { watch, report } = followed();
    const isUnproven = createHistoryCheck();
    const tools = { kernelLog: async () => '', minors: async () => ['0'] };
    await isUnproven(resource('r0'), watch.timesStale('r0'), tools);
    report(event);
    const alone = { ...resource('r0'), role: 'Secondary', connections: [] };
    expect(await isUnproven(alone, watch.timesStale('r0'), tools)).toBe(expected);
  },
);
