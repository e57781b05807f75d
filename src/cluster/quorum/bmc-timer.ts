/**
 * Tracks the gaps in feeding the BMC's watchdog timer, which a peer may read as evidence of a stall.
 *
 * After a long gap between two feedings, this node yields to its peer (fencing/bmc-watchdog.ts). A slow BMC causes such
 * gaps continually, so the node would never fence. It therefore stops announcing the timer in its heartbeats. A peer
 * that missed this change has not heard from the node since, and a feeding one deadtime later shows it that the node
 * may be fencing. From then on no peer can draw a conclusion from the timer, and gaps are ignored.
 */
import type { ClusterConfig } from '#src/config/model.ts';
import { unfedLimit } from '#src/fencing/bmc-watchdog.ts';
import type { Millis } from '#src/host/ports.ts';

export interface BmcTimer {
  /** The end of the last long gap between two feedings. */
  readonly unfedUntil: Millis;
  /** When the BMC last caused such a gap. */
  readonly slowAt: Millis;
  /** Set while the BMC is slow. `isIgnored` means that no peer can still rely on its timer. */
  readonly slow?: { readonly since: Millis; readonly took: Millis; readonly isIgnored: boolean } | undefined;
}

export const NO_GAPS: BmcTimer = { unfedUntil: -Infinity, slowAt: -Infinity };
/** The BMC is treated as slow if it causes two long gaps within this time, and until it has caused none for as long. */
const SLOW_MS: Millis = 5 * 60_000;

/** Records a gap. It lasts only until the timer expires, because a peer can conclude nothing from an expired timer. */
export function afterGap(timer: BmcTimer, now: Millis, expiresAt: Millis): BmcTimer {
  return timer.slow?.isIgnored === true ? timer : { ...timer, unfedUntil: Math.min(now, expiresAt) };
}

/** Evaluates the duration of a feeding that has just been confirmed. `fedAt` is the time of the previous one. */
export function afterFeeding(
  timer: BmcTimer,
  { fedAt, began, now }: Readonly<Record<'fedAt' | 'began' | 'now', Millis>>,
  timing: ClusterConfig['heartbeat'],
): BmcTimer {
  let { slowAt, slow } = timer;
  const took = now - began;
  // A gap that ends with a quick write was caused by the daemon, not by the BMC.
  if (now - fedAt >= unfedLimit(timing) && took >= unfedLimit(timing) / 4) {
    if (now - slowAt < SLOW_MS) slow = { since: now, isIgnored: false, ...slow, took };
    slowAt = now;
  }
  if (now - slowAt >= SLOW_MS) slow = undefined;
  if (slow !== undefined && began >= slow.since + timing.deadtime) slow = { ...slow, isIgnored: true };
  return { ...timer, slowAt, slow };
}
