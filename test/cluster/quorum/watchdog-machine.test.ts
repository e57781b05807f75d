/** The transitions of the watchdog's state machine, and the calls to the device that each state allows. */
import { expect, test } from 'vitest';
import type { Watchdog } from '#src/base/ports.ts';
import {
  dueAction,
  NO_WATCHDOG,
  nextWatchdogState,
  type WatchdogEvent,
  type WatchdogState,
} from '#src/cluster/quorum/watchdog-machine.ts';
import type { FeedingInput } from '#src/cluster/quorum/watchdog-policy.ts';

const settings = { device: '/dev/watchdog0', timeout: 10_000, lease: 5_000, strict: true };
const device = { identity: 'softdog', timeout: 10_000 } as Watchdog;
const EVENTS = {
  begin: { type: 'begin', settings },
  defer: { type: 'defer', settings },
  opening: { type: 'opening', isRunning: false },
  reopening: { type: 'opening', isRunning: true },
  opened: { type: 'opened', device, settings },
  idle: { type: 'idle' },
  refused: { type: 'refused', why: 'no majority' },
  joining: { type: 'refused', why: 'no majority', isExpected: true },
  failed: { type: 'failed', why: 'EIO' },
  feeding: { type: 'feeding' },
  fed: { type: 'fed' },
  dropped: { type: 'dropped' },
  closing: { type: 'closing' },
  release: { type: 'release' },
} as const satisfies Record<string, WatchdogEvent>;

/** Applies the named events one second apart, the first at time 0. */
function after(names: string): WatchdogState {
  const events = names.split(' ').map((name) => EVENTS[name as keyof typeof EVENTS]);
  return events.reduce((state, event, index) => nextWatchdogState(state, event, 1_000 * index), NO_WATCHDOG);
}

test.each<[string, Partial<WatchdogState>]>([
  ['release', { phase: 'off' }],
  ['begin opening failed idle', { phase: 'shut', why: 'EIO', isBusy: false, openAt: 16_000 }],
  ['defer reopening failed', { phase: 'shut', openAt: 3_000 }],
  ['defer refused', { phase: 'deferred', why: 'no majority', isReported: false }],
  ['defer refused opened', { phase: 'fed', why: '', fedAt: 2_000 }],
  ['begin opened feeding fed', { phase: 'fed', fedAt: 2_000, feeding: undefined }],
  ['begin opened feeding dropped', { phase: 'fed', fedAt: 1_000, feeding: undefined }],
  ['begin opened joining', { phase: 'starving', isReported: false }],
  ['begin opened refused joining', { phase: 'starving', isReported: true }],
  ['begin opened refused feeding fed', { phase: 'fed', why: '', isReported: false }],
  ['begin opened feeding refused fed', { phase: 'starving', why: 'no majority', fedAt: 2_000 }],
  ['begin opened feeding closing fed', { phase: 'deferred', device: undefined, isBusy: true }],
  ['begin opening opened closing failed', { phase: 'shut', why: 'EIO', openAt: 5_000 }],
  ['begin opened refused release', { phase: 'released', isReported: false }],
])('%s leads to %o', (names, expected) => {
  expect(after(names)).toMatchObject(expected);
});

const SUPPORTED: FeedingInput = { ...settings, now: 4_000, supportedAt: 3_000, owns: true, mustStop: false };

test.each<[string, Partial<FeedingInput>, object]>([
  ['defer', {}, { type: 'open' }],
  ['defer', { supportedAt: undefined }, { type: 'refuse' }],
  ['begin opening failed idle', {}, { type: 'wait' }],
  ['begin opening failed idle', { now: 16_000, owns: false }, { type: 'open' }],
  ['begin opened', {}, { type: 'feed', expires: 8_000 }],
  ['begin opened', { now: 8_000 }, { type: 'refuse' }],
  ['begin opened', { now: 8_000, owns: false }, { type: 'feed', expires: Infinity }],
  ['begin opened', { strict: false }, { type: 'feed', expires: Infinity }],
  ['begin opened feeding', { now: 12_000, owns: false }, { type: 'wait' }],
  ['begin opened feeding', { now: 12_001, owns: false }, { type: 'give-up' }],
])('after %s, with %o, the action is %o', (names, input, expected) => {
  expect(dueAction(after(names), { ...SUPPORTED, ...input })).toMatchObject(expected);
});

test('no reachable state feeds or opens the device without a majority, or behind a pending call', () => {
  const reached = new Map([[JSON.stringify(NO_WATCHDOG), NO_WATCHDOG]]);
  for (const state of reached.values()) {
    for (const event of Object.values(EVENTS)) {
      const next = nextWatchdogState(state, event, 0);
      if (state.phase === 'released') expect(next.phase).toBe('released');
      reached.set(JSON.stringify(next), next);
    }
    expect(dueAction(state, { ...SUPPORTED, supportedAt: undefined }).type).toBe('refuse');
    const { type } = dueAction(state, SUPPORTED);
    if (state.isBusy) expect(type).not.toBe('open');
    if (state.feeding !== undefined) expect(type).not.toBe('feed');
  }
  expect(new Set([...reached.values()].map(({ phase }) => phase)).size).toBe(6);
});
