/**
 * State machine of this node's watchdog. watchdog-controller.ts makes the calls to the device.
 *
 * | phase    | meaning                                           | transitions                                     |
 * | -------- | ------------------------------------------------- | ----------------------------------------------- |
 * | off      | no watchdog is configured or running              | begin -> shut; defer -> deferred                |
 * | shut     | the device has not been opened, or has failed     | opened -> fed                                   |
 * | deferred | it runs, but stays closed until it may be fed     | opened -> fed; failed -> shut                   |
 * | fed      | the watchdog is being fed                         | refused -> starving; closing -> deferred        |
 * | starving | not fed; the node is reset at the time in status  | fed -> fed; closing -> deferred                 |
 * | released | the daemon is exiting, or the node has left       |                                                 |
 *
 * The kernel also feeds the watchdog when the device is opened, and when it is closed, for example because the daemon is
 * killed. Other nodes allow for one such close (self-fence-timeout.ts), so a new daemon opens the device only while
 * feeding is allowed. In a two-node cluster no peer relies on the timeout, and the device may be opened once without
 * quorum, which is recorded in a note for the next daemon (watchdog-note.ts).
 *
 * With a feeder process (host/watchdog/watchdog-feeder.ts), the daemon's calls only pass on the end of the lease. The feeder then
 * opens and feeds the device by the same rules.
 *
 * A call to the device may block, so at most one feeding is pending, and it is dropped unless it begins while feeding
 * is allowed. If a call finishes after that, the device is closed immediately, so that it cannot be fed again later.
 */
import type { Millis, Watchdog } from '#src/base/ports.ts';
import { latestReset } from '#src/cluster/ledger/watchdog-terms.ts';
import type { WatchdogNote } from './watchdog-note.ts';
import { type FeedingInput, isFresh, judgeFeeding } from './watchdog-policy.ts';

export type WatchdogPhase = 'off' | 'shut' | 'deferred' | 'fed' | 'starving' | 'released';
export type WatchdogSettings = Omit<WatchdogNote, 'boot' | 'heard'>;

export interface WatchdogState {
  readonly phase: WatchdogPhase;
  readonly settings: WatchdogSettings;
  readonly device?: Watchdog | undefined;
  /** Whether the device is being opened or closed. Opening feeds it, so it must not be queued behind a blocked call. */
  readonly isBusy: boolean;
  /** The pending feeding, and the phase in which it began. */
  readonly feeding?: { readonly began: Millis; readonly phase: WatchdogPhase } | undefined;
  readonly fedAt: Millis;
  /** The earliest time of the next attempt to open the device. */
  readonly openAt: Millis;
  /** Why the watchdog is not fed. */
  readonly why: string;
  /** Whether the current period of starving has been reported. */
  readonly isReported: boolean;
}

export type WatchdogEvent =
  | { readonly type: 'begin' | 'defer' | 'configured'; readonly settings: WatchdogSettings }
  | { readonly type: 'opening'; readonly isRunning: boolean }
  | { readonly type: 'opened'; readonly device: Watchdog; readonly settings: WatchdogSettings }
  | { readonly type: 'refused' | 'failed'; readonly why: string; readonly isExpected?: boolean }
  | { readonly type: 'feeding' | 'fed' | 'dropped' | 'closing' | 'idle' | 'release' };

const TABLE: Readonly<Record<WatchdogPhase, Partial<Record<WatchdogEvent['type'], WatchdogPhase>>>> = {
  off: { begin: 'shut', defer: 'deferred' },
  shut: { opened: 'fed', release: 'released' },
  deferred: { opened: 'fed', failed: 'shut', release: 'released' },
  fed: { refused: 'starving', closing: 'deferred', release: 'released' },
  starving: { fed: 'fed', closing: 'deferred', release: 'released' },
  released: {},
};

export const NO_WATCHDOG: WatchdogState = {
  phase: 'off',
  settings: { device: '', timeout: 0, lease: Infinity, strict: false },
  isBusy: false,
  fedAt: 0,
  openAt: 0,
  why: '',
  isReported: false,
};

/** The minimum number of feedings per timeout. */
export const FEEDINGS = 5;
/** The delay after a failed open. By then a driver may be loaded, or another program may have closed the device. */
const REOPEN_MS: Millis = 15_000;

export function nextWatchdogState(state: WatchdogState, event: WatchdogEvent, now: Millis): WatchdogState {
  // Feeding may have been forbidden while the write was pending.
  const isOutdated = event.type === 'fed' && state.feeding?.phase !== state.phase;
  const phase = isOutdated ? state.phase : (TABLE[state.phase][event.type] ?? state.phase);
  const isAlarming = event.type === 'refused' && event.isExpected !== true;
  const isReported = phase === 'starving' && (state.isReported || isAlarming);
  return { ...state, ...changes(state, event, now), phase, isReported, ...(phase === 'fed' && { why: '' }) };
}

function changes(state: WatchdogState, event: WatchdogEvent, now: Millis): Partial<WatchdogState> {
  const retryAt = now + state.settings.timeout / FEEDINGS;
  switch (event.type) {
    case 'begin':
    case 'defer':
    case 'configured':
      return { settings: event.settings };
    case 'opening':
      return { isBusy: true, openAt: event.isRunning ? retryAt : now + REOPEN_MS };
    case 'opened':
      return { device: event.device, settings: event.settings, fedAt: now };
    case 'refused':
    case 'failed':
      return { why: event.why };
    case 'feeding':
      return { feeding: { began: now, phase: state.phase } };
    case 'fed':
      return { feeding: undefined, fedAt: state.feeding?.began ?? state.fedAt };
    case 'dropped':
      return { feeding: undefined };
    case 'closing':
      // Closing leaves the timer running, so the device must be reopened in time.
      return { device: undefined, isBusy: true, openAt: Math.min(state.openAt, retryAt) };
    case 'idle':
      return { isBusy: false };
    case 'release':
      return {};
  }
}

export type WatchdogAction =
  | { readonly type: 'open' | 'wait' }
  | { readonly type: 'refuse' | 'give-up'; readonly why: string }
  | { readonly type: 'feed'; readonly device: Watchdog; readonly expires: Millis };

/** Decides which call to the device is due. A feeding must not be written after it `expires`. */
export function dueAction(state: WatchdogState, input: FeedingInput): WatchdogAction {
  const { device, feeding } = state;
  const { now, lease, strict, supportedAt } = input;
  const verdict = judgeFeeding(input);
  if (!verdict.feed) return { type: 'refuse', why: verdict.why };
  if (device === undefined) return { type: !state.isBusy && now >= state.openAt ? 'open' : 'wait' };
  if (feeding === undefined) {
    // Without a fresh acknowledgment, feeding is allowed for another reason, which does not expire.
    const expires = strict && isFresh(now, lease, supportedAt) ? (supportedAt ?? 0) + lease : Infinity;
    return { type: 'feed', device, expires };
  }
  if (now - feeding.began <= latestReset(device)) return { type: 'wait' };
  return { type: 'give-up', why: `the watchdog ${state.settings.device} does not respond` };
}
