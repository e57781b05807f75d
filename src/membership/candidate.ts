/**
 * A new incarnation of a peer that has not yet echoed a heartbeat from this node. Its heartbeats could be replayed, so
 * they are echoed but have no other effect.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { sameIncarnation } from './epoch.ts';
import type { Incarnation } from './types.ts';

export interface Candidate {
  readonly incarnation: Incarnation;
  /** The latest heartbeat on each link and its arrival time. */
  readonly heard: readonly ({ readonly sequence: number; readonly at: Millis } | undefined)[];
}

/** Updates the candidate with a heartbeat received at `at`. A different incarnation starts a new candidate. */
export function hearCandidate(
  before: Candidate | undefined,
  { incarnation, sequence }: Heartbeat,
  link: number,
  at: Millis,
): Candidate {
  const heard = sameIncarnation(before?.incarnation, incarnation) ? [...(before?.heard ?? [])] : [];
  // Duplicates are ignored.
  if (sequence > (heard[link]?.sequence ?? -1)) heard[link] = { sequence, at };
  return { incarnation, heard };
}

/** The time of the candidate's last heartbeat on any link, or -Infinity if there is no candidate. */
export function candidateHeardAt(candidate: Candidate | undefined): Millis {
  if (candidate === undefined) return -Infinity;
  // Links without a heartbeat may be array holes, which `map` would skip.
  return Math.max(-Infinity, ...Array.from(candidate.heard, (one) => one?.at ?? -Infinity));
}
