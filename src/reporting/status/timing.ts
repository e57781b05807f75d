/** The part of the status that `picket status --timing` shows. */

import type { TimingStatus } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Quantiles } from '#src/membership/histogram.ts';
import type { LinkTiming } from '#src/membership/link-timing.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface TimingInput {
  readonly heartbeat: ClusterConfig['heartbeat'];
  readonly links: readonly LinkTiming[];
  readonly traffic: { readonly longestPause: Millis; readonly failed: number };
  readonly nodeName: (id: NodeId) => string;
}

export function timingStatus({ heartbeat, links, traffic, nodeName }: TimingInput): TimingStatus {
  const { keepalive, warntime, deadtime } = heartbeat;
  return {
    keepalive,
    warntime,
    deadtime,
    longestPause: precise(traffic.longestPause),
    failedSends: traffic.failed,
    links: links.map((link) => ({
      node: nodeName(link.peer),
      link: heartbeat.links[link.link] ?? `${link.link}`,
      roundTrip: show(link.roundTrip),
      late: show(link.late),
    })),
    proposal: proposeTiming(links, keepalive, traffic.longestPause) ?? null,
  };
}

function show({ count, p50, p99, max }: Quantiles): TimingStatus['links'][number]['late'] {
  return { count, p50: precise(p50), p99: precise(p99), max: precise(max) };
}

/** Rounds to hundredths of a millisecond. */
function precise(ms: Millis): Millis {
  return Math.round(ms * 100) / 100;
}

/** The minimum number of heartbeats for a meaningful measurement. */
const MIN_SAMPLES = 100;
const SHORTEST_DEADTIME = 100;

/**
 * Recommends a warntime of twice the longest gap seen in normal operation, so that warnings are meaningful, and a
 * deadtime of twice the warntime but at least three keepalives. `longestPause` is this node's longest event loop stall.
 * It is included so that a similar stall does not get the node declared dead. Returns undefined until there are enough
 * samples.
 */
export function proposeTiming(
  links: readonly LinkTiming[],
  keepalive: Millis,
  longestPause: Millis,
): NonNullable<TimingStatus['proposal']> | undefined {
  const measured = links.filter(({ late }) => late.count >= MIN_SAMPLES);
  if (measured.length === 0) return undefined;
  const gap = keepalive + Math.max(longestPause, ...measured.map(({ late }) => late.max));
  const warntime = roundUp(2 * gap);
  return { warntime, deadtime: Math.max(SHORTEST_DEADTIME, roundUp(Math.max(2 * warntime, 3 * keepalive))) };
}

/** Rounds up to two significant digits, so 1234 becomes 1300. */
function roundUp(ms: Millis): Millis {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(Math.max(ms, 1))) - 1);
  return Math.ceil(ms / step) * step;
}
