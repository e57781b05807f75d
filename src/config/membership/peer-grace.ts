/** How long to wait after DRBD reports a lost peer before fencing that peer. */
import type { Millis } from '#src/base/ports.ts';

/** The minimum time for a link to recover. DRBD retries every 10 s (connect-int) and must get a chance to reconnect. */
const LEAST_MS: Millis = 15_000;
/** The margin after deadtime. A peer that is really dead has been declared lost by then, and is fenced anyway. */
const AFTER_DEADTIME_MS: Millis = 5_000;

export function peerGrace(deadtime: Millis): Millis {
  return Math.max(LEAST_MS, deadtime + AFTER_DEADTIME_MS);
}
