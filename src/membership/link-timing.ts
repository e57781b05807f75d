/**
 * Measures heartbeat latency and jitter on each link.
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
