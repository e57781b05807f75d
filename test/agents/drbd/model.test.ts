/** One program watches all devices, and idle devices need no further programs. */
import { expect, test } from 'vitest';
import type { DrbdResource, DrbdStatus } from '#src/base/ports.ts';
import { createHistoryCheck } from '#src/drbd/kernel-log.ts';
import { createDrbdModel } from '#src/drbd/model.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

const NAMES = Array.from({ length: 30 }, (_, index) => `r${index}`);

function resource(name: string, done?: number, state = 'SyncSource'): DrbdResource {
  const resyncs = done === undefined ? {} : { resyncs: [{ state, done }] };
  const peer = { name: 'peer', peerId: undefined, state: 'Connected', peerRole: 'Secondary' };
  const connections = [{ ...peer, peerDisks: ['UpToDate'], ...resyncs }];
  return { name, role: 'Primary', suspended: [], disks: ['UpToDate'], connections };
}

const TIMEOUT = { problem: 'timeout', silent: true } as const;

function followed(proc = '', minors = ['0']) {
  const timeline = createTimeline();
  const clock = createClock(timeline, () => 0, { over: false });
  const state = {
    probes: 0,
    followers: 0,
    done: undefined as number | undefined,
    role: 'Primary',
    /** Replaces the result of the next readings. */
    answer: undefined as Promise<DrbdStatus> | undefined,
  };
  let line: (text: string) => void = () => {};
  let ended: (how: string) => void = () => {};
  const commands = {
    follow: (_program: unknown, hear: typeof line, end: typeof ended) => {
      state.followers += 1;
      [line, ended] = [hear, end];
      return () => {
        state.followers -= 1;
      };
    },
  };
  const drbd = {
    async query() {
      state.probes += 1;
      const first = { ...resource('r0', state.done), role: state.role };
      return state.answer ?? [first, ...NAMES.slice(1).map((name) => resource(name))];
    },
    minors: async () => minors,
  };
  const files = { read: async () => Buffer.from(proc) };
  const watch = createDrbdModel({ clock, commands, files } as never, drbd as never, SILENT);
  return {
    watch,
    state,
    unlisten: watch.listen('other', () => {}),
    updateAll: (): Promise<unknown> => Promise.all(NAMES.map((name) => watch.current(name))),
    run: (ms: number) => timeline.run(ms, () => {}),
    report: (text = 'change resource name:r0') => line(text),
    die: () => ended('it was killed'),
    /** Begins a reading that ends when the returned function is called. */
    block() {
      const { promise, resolve } = Promise.withResolvers<DrbdStatus>();
      state.answer = promise;
      void watch.freshStatus();
      state.answer = undefined;
      return resolve;
    },
  };
}

test('thirty idle devices need at most one status query per minute, however often each is monitored', async () => {
  const { state, updateAll, run, report } = followed();
  report('exists -');
  for (let round = 0; round < 60; round += 1) {
    await run(10_000);
    await updateAll();
  }
  expect(state.probes).toBeLessThanOrEqual(10);
  expect(state.followers).toBe(1);
});

test('the slow reading reveals a change whose event was lost', async () => {
  const { watch, state, updateAll, run, report } = followed();
  report('exists -');
  await run(100);
  await updateAll();
  const woken: string[] = [];
  for (const name of ['r0', 'r1']) watch.listen(name, () => woken.push(name));
  state.role = 'Secondary';
  await run(70_000);
  await updateAll();
  await run(100);
  expect(woken).toEqual(['r0']);
  expect(await watch.current('r0')).toMatchObject({ role: 'Secondary' });
});

test('a repeated decision relies on no event', async () => {
  const { watch, state, run, report } = followed();
  report('exists -');
  await watch.recent('r0');
  state.role = 'Secondary';
  await run(1_001);
  expect(await watch.recent('r0')).toMatchObject({ role: 'Secondary' });
  state.role = 'Primary';
  watch.invalidate('r0');
  expect(await watch.recent('r0')).toMatchObject({ role: 'Primary' });
});

test('no caller gets a reading that began before its request or before an event', async () => {
  const { watch, state, report, block } = followed();
  const finish = block();
  state.role = 'Secondary';
  report();
  const answers = Promise.all([
    watch.fresh('r0'),
    watch.fresh('r0'),
    watch.recent('r0'),
    watch.current('r0'),
  ]);
  finish([resource('r0')]);
  expect(await answers).toMatchObject(Array(4).fill({ role: 'Secondary' }));
  expect(state.probes).toBe(2);
});

test('the handlers that call after a slow reading share the next one', async () => {
  const { watch, state, run, block } = followed();
  const finish = block();
  await run(100);
  finish([]);
  const answers = [];
  for (const name of NAMES) {
    await run(10);
    watch.invalidate(name);
    answers.push(watch.recent(name));
  }
  await run(200);
  expect(await Promise.all(answers)).toMatchObject(NAMES.map((name) => ({ name })));
  expect(state.probes).toBe(2);
});

test('the callers that wait for a blocked reading share its timeout', async () => {
  const { watch, state, block } = followed();
  const finish = block();
  const answer = watch.fresh('r0');
  finish(TIMEOUT);
  expect([await answer, watch.isBlocked(), state.probes]).toEqual([TIMEOUT, true, 1]);
  await watch.fresh('r0');
  expect(watch.isBlocked()).toBe(false);
});

test.each([
  ['one timeout on an idle host', 1, false, { name: 'r1' }],
  ['two timeouts', 2, false, TIMEOUT],
  ['a timeout after an event of another resource', 1, true, TIMEOUT],
])('the state for an observer after %s', async (_, timeouts, hasEvent, expected) => {
  const { watch, state, report } = followed();
  report('exists -');
  await watch.freshStatus();
  state.answer = Promise.resolve(TIMEOUT);
  if (hasEvent) report();
  for (let count = 0; count < timeouts; count += 1) await watch.freshStatus();
  expect(await watch.current('r1')).toMatchObject(expected);
});

const PROC = `version: 8.4.11 (api:1/proto:86-101)
 0: cs:NetworkFailure ro:Secondary/Unknown ds:UpToDate/DUnknown C r-----
    ns:10 nr:4905 dw:4916 dr:12 al:1 bm:0 lo:1 pe:0 ua:1 ap:0 ep:1 wo:f oos:0
 1: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----
 2: cs:Unconfigured

10: cs:BrokenPipe ro:Primary/Unknown ds:UpToDate/DUnknown C s-----
`;

test.each([
  [['0'], [{ name: 'r0', role: 'Secondary', disks: ['UpToDate'] }]],
  [['0', '10'], [{ role: 'Primary', disks: ['UpToDate', 'UpToDate'] }]],
  [['0', '1'], TIMEOUT],
  [['2'], TIMEOUT],
  [[], TIMEOUT],
])(
  '/proc/drbd replaces a blocked reading only if all of the minors %j are closing',
  async (minors, expected) => {
    for (const timeoutAfter of [10, 5_000]) {
      const { watch, run, block } = followed(PROC, minors);
      const finish = block();
      const answer = watch.freshOrClosing(['r0']);
      await run(timeoutAfter);
      finish(TIMEOUT);
      expect(await answer).toMatchObject(expected);
    }
  },
);

test('no program runs without a listener, and a copy may then become stale unnoticed', () => {
  const { watch, state, unlisten } = followed();
  unlisten();
  expect([state.followers, watch.timesStale('r0')]).toEqual([0, 1]);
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
  await watch.current('r1');
  report('change connection name:r0 peer-node-id:1 connection:Connecting');
  await watch.current('r1');
  expect(state.probes).toBe(1);
  await watch.current('r0');
  expect(state.probes).toBe(2);
});

test('without events, each round queries the status, and the event program is restarted', async () => {
  const { watch, state, updateAll, run, die } = followed();
  die();
  await updateAll();
  state.role = 'Secondary';
  expect(await watch.current('r0')).toMatchObject({ role: 'Secondary' });
  await run(1_000);
  expect(state.followers).toBe(2);
});

test('tracks the progress and remaining time of a resync, and detects a stall', async () => {
  const { watch, state, run, report } = followed();
  report('exists -');
  state.done = 10;
  await watch.current('r0');
  await run(60_000);
  state.done = 20;
  await watch.current('r0');
  expect(watch.pace('r0')).toEqual({ minutes: 8, standsStill: 0, waits: false });
  for (let again = 0; again < 8; again += 1) {
    await run(10_000);
    await watch.current('r0');
  }
  expect(watch.pace('r0')?.standsStill).toBe(80);
  expect(watch.pace('r1')).toBeUndefined();
});

test('a paused resync has stalled only if no other resync makes progress', async () => {
  const { watch, state, run } = followed();
  const after = async (ms: number, done: number): Promise<number | undefined> => {
    await run(ms);
    state.answer = Promise.resolve([resource('r0', done), resource('r1', 5, 'PausedSyncS')]);
    await watch.fresh('r1');
    return watch.pace('r1')?.standsStill;
  };
  expect([await after(0, 10), await after(90_000, 20), await after(90_000, 20)]).toEqual([0, 0, 90]);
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
