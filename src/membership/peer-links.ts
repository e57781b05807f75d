/** State of each link to a peer. */
import type { Millis } from '#src/base/ports.ts';
import type { Echo } from '#src/wire/types.ts';

export interface Link {
  heardAt: Millis | undefined;
  /** When this node sent the heartbeat that the peer last echoed. */
  echoedAt: Millis | undefined;
  /** When the peer's kernel last reported that the port is closed. */
  refusedAt: Millis;
  claims: readonly Echo[];
  lastSequence: number;
  /** Sequence of the last padded heartbeat. */
  lastPadded?: number;
  window: ReplayWindow;
}

export function newLinks(count: number): Link[] {
  return Array.from({ length: count }, () => ({
    heardAt: undefined,
    echoedAt: undefined,
    refusedAt: -Infinity,
    claims: [],
    lastSequence: -1,
    window: createReplayWindow(),
  }));
}

/** Whether, on every selected link, the peer's kernel has reported a closed port since the last heartbeat. */
export function isRefused(all: readonly Link[], counts: (link: Link) => boolean): boolean {
  const links = all.filter(counts);
  return links.length > 0 && links.every(({ refusedAt, heardAt }) => refusedAt > (heardAt ?? -Infinity));
}

export function wasHeard({ heardAt }: Link): boolean {
  return heardAt !== undefined;
}

/** The latest value of that timestamp across all links, or -Infinity if there is none. */
export function latest(links: readonly Link[], what: 'heardAt' | 'echoedAt' | 'refusedAt'): Millis {
  return links.reduce((last, link) => Math.max(last, link[what] ?? -Infinity), -Infinity);
}

const WIDTH = 64;

export interface ReplayWindow {
  /** True once per sequence number, and never for one that is WIDTH or more behind the highest. */
  accept(sequence: number): boolean;
}

/** Detects duplicate sequence numbers even if datagrams are reordered, as IPsec does (RFC 4303). */
export function createReplayWindow(): ReplayWindow {
  let highest = -1;
  // The slot for a number is its remainder modulo WIDTH. Each slot holds the last number that was accepted for it.
  const accepted = new Float64Array(WIDTH).fill(-1);
  return {
    accept(sequence) {
      if (highest - sequence >= WIDTH) return false;
      const place = sequence % WIDTH;
      if (accepted[place] === sequence) return false;
      accepted[place] = sequence;
      highest = Math.max(highest, sequence);
      return true;
    },
  };
}
