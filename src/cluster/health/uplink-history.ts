/** Derives the state of a guests' network from its recent probes, so that a short outage or a flapping link moves no guest needlessly. */
import type { Millis } from '#src/base/ports.ts';
import type { NetworkState } from '#src/cluster/ledger/health-records.ts';

/** Times are monotonic. */
export interface UplinkHistory {
  readonly works: boolean;
  readonly changedAt: Millis;
  /** The total length of the earlier outages since the link was last stable. */
  readonly downFor: Millis;
  /** When the last two outages began, the latest first. */
  readonly losses: readonly Millis[];
}

/** A link renegotiation or a restart of the host's networking is shorter than this. */
const LOST_AFTER_MS: Millis = 10_000;
/** The cause of an outage may affect the other nodes too, and they need this long to report it. */
const ALL_REPORTED_MS: Millis = 3_000;
/** The ports of a switch that has restarted come up as much as 30 s apart, and spanning tree may block them as long. */
const STABLE_AFTER_MS: Millis = 45_000;
/** A link is flapping while it has failed twice within this time. */
const FLAPPING_MS: Millis = 30 * 60_000;

export const ALWAYS_UP: UplinkHistory = { works: true, changedAt: -Infinity, downFor: 0, losses: [] };

export function afterProbe(history: UplinkHistory, works: boolean, now: Millis): UplinkHistory {
  if (works === history.works) return history;
  const lasted = now - history.changedAt;
  if (works) return { ...history, works, changedAt: now, downFor: history.downFor + lasted };
  const downFor = lasted < STABLE_AFTER_MS ? history.downFor : 0;
  return { works, changedAt: now, downFor, losses: [now, ...history.losses.slice(0, 1)] };
}

export function stateOf(history: UplinkHistory, now: Millis): NetworkState['state'] {
  const lasted = now - history.changedAt;
  if (!history.works)
    return lasted < Math.max(ALL_REPORTED_MS, LOST_AFTER_MS - history.downFor) ? 'down' : 'lost';
  if (lasted < STABLE_AFTER_MS) return 'returning';
  return now - (history.losses[1] ?? -Infinity) < FLAPPING_MS ? 'flapping' : 'up';
}
