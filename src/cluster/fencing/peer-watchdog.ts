/** Reads the watchdog timer of the peer's BMC during a race, until it shows whether the peer can shoot. */
import type { HeartbeatConfig } from '#src/config/model.ts';
import { judgeTimer, type PeerSilence } from '#src/fencing/bmc-watchdog.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import { inSeconds } from './messages.ts';

export interface PeerWatchdogDeps {
  /** See ReadBmcTimer. */
  readonly read: (cancel: AbortSignal) => Promise<BmcTimer | string>;
  /** Undefined unless the peer's last heartbeat said that it feeds that timer. */
  readonly silence: () => PeerSilence | undefined;
  readonly timing: () => HeartbeatConfig;
  readonly clock: Clock;
}

export interface Unfed {
  readonly unfedFor: Millis;
  /** When the BMC was asked, monotonic ms: the peer may have gone on at any time since. */
  readonly askedAt: Millis;
}

/** A BMC has few sessions, and the shot needs one. */
const MOST_READINGS = 8;

/**
 * Resolves with the reading that shows the peer unable to shoot, or with why none does. Undefined where nobody expects one: the peer
 * feeds no such timer, or the wait is over.
 */
export async function findUnfed(
  deps: PeerWatchdogDeps,
  cancel: AbortSignal,
): Promise<Unfed | string | undefined> {
  let why: string | undefined;
  for (let reading = 0; reading < MOST_READINGS; reading += 1) {
    if (cancel.aborted || deps.silence() === undefined) return undefined;
    const askedAt = deps.clock.now();
    const timer = await deps.read(cancel);
    const silence = deps.silence();
    if (silence === undefined) return undefined;
    if (typeof timer === 'string') return cancel.aborted ? 'its BMC has not answered in time' : timer;
    const verdict = judgeTimer(timer, silence, deps.timing());
    if (verdict.kind === 'unfed') return { unfedFor: verdict.unfedFor, askedAt };
    why = `it was fed ${inSeconds(timer.initialMs - timer.remainingMs)} ago, and the last heartbeat came ${inSeconds(silence.silentFor)} ago`;
    if (verdict.kind === 'no-proof') break;
    await pause(deps.clock, verdict.wait, cancel);
  }
  return why;
}
