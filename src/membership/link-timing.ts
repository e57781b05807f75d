/**
 * Measures heartbeat latency and jitter on each link, and recommends a warntime and deadtime.
 *
 * An echo gives the round-trip time after subtracting the time that the peer held it. The interval since the previous
 * heartbeat gives the jitter.
 */
import type { Millis } from '#src/base/ports.ts';
import { createHistogram, type Quantiles } from './histogram.ts';
import type { NodeId } from './types.ts';

export interface LinkTiming {
  readonly peer: NodeId;
  /** Position of the link in the configuration. */
  readonly link: number;
  readonly roundTrip: Quantiles;
  /** The amount by which the interval between heartbeats exceeded the keepalive. */
  readonly late: Quantiles;
}

export interface Timings {
  /** Records a heartbeat. `before` is the arrival time of the previous one on that link. */
  heard(peer: NodeId, link: number, at: Millis, before: Millis | undefined): void;
  /** Records the first echo of the heartbeat sent at `sentAt`, which the peer held for `kept` ms. */
  echoed(peer: NodeId, link: number, at: Millis, sentAt: Millis, kept: Millis): void;
  /** The timing of every link that has received a heartbeat. */
  all(): readonly LinkTiming[];
}

/** More links than any cluster has. */
const LINKS_LIMIT = 256;

export function createTimings(keepalive: Millis, deadtime: Millis): Timings {
  const links = new Map<number, ReturnType<typeof newLink>>();

  function linkOf(peer: NodeId, link: number): ReturnType<typeof newLink> {
    const key = peer * LINKS_LIMIT + link;
    return links.getOrInsertComputed(key, () => newLink(peer, link));
  }

  return {
    heard(peer, link, at, before) {
      // A gap of a deadtime is an outage, not jitter.
      if (before !== undefined && at - before < deadtime)
        linkOf(peer, link).late.add(at - before - keepalive);
    },
    echoed: (peer, link, at, sentAt, kept) => linkOf(peer, link).roundTrip.add(at - sentAt - kept),
    all: () =>
      [...links.values()]
        .toSorted((a, b) => a.peer - b.peer || a.link - b.link)
        .map(({ peer, link, roundTrip, late }) => ({
          peer,
          link,
          roundTrip: roundTrip.quantiles(),
          late: late.quantiles(),
        })),
  };
}

function newLink(peer: NodeId, link: number) {
  return { peer, link, roundTrip: createHistogram(), late: createHistogram() };
}

export interface TimingProposal {
  readonly warntime: Millis;
  readonly deadtime: Millis;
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
): TimingProposal | undefined {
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
