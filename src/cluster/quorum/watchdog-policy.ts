/**
 * Decides whether a node may feed its watchdog now. Pure.
 *
 * The others rely on this rule when they count a node as off by its watchdog (`<method name="self">`): a node that owns
 * anything feeds only while a majority has echoed a heartbeat that it sent less than `patience` ago. Two majorities
 * have a node in common, so one that has not echoed it for so long has seen the last of its feeding.
 */
import type { Millis } from '#src/host/ports.ts';
import { judgeQuorum, type Votes } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface FeedingInput {
  /** Current time, monotonic ms. */
  readonly now: Millis;
  /** deadtime + no_quorum_grace. */
  readonly patience: Millis;
  /** Whether a service may run here, a file system is mounted that others write, or a disk is up that must not outlast a fence. */
  readonly owns: boolean;
  /** Whether a majority is needed to feed. Not so where nobody counts on the watchdog and the policy keeps services. */
  readonly strict: boolean;
  /** When this node sent the last heartbeat that a majority has echoed (monotonic); undefined when there is none. */
  readonly supportedAt: Millis | undefined;
  /** Whether services here have to stop for want of quorum. */
  readonly mustStop: boolean;
}

export type Feeding = { readonly feed: true } | { readonly feed: false; readonly why: string };

export function judgeFeeding(input: FeedingInput): Feeding {
  const { now, patience, owns, strict, supportedAt, mustStop } = input;
  if (!owns) return { feed: true };
  if (mustStop) return { feed: false, why: 'there is no quorum, and what runs here has not stopped' };
  if (!strict || isFresh(now, patience, supportedAt)) return { feed: true };
  const since = supportedAt === undefined ? 'yet' : `for ${Math.round((now - supportedAt) / 1_000)} s`;
  return {
    feed: false,
    why: `no majority of the nodes has heard this one ${since}, and services or their disks may be up here`,
  };
}

/** Whether a majority has heard this node lately enough. */
export function isFresh(now: Millis, patience: Millis, supportedAt: Millis | undefined): boolean {
  return supportedAt !== undefined && now - supportedAt < patience;
}

export interface Support {
  readonly votes: Votes;
  readonly self: NodeId;
  readonly now: Millis;
  /** ms since the last heartbeat of this node that the peer is known to have heard left; undefined: none. */
  readonly peers: readonly { readonly id: NodeId; readonly unheardFor: Millis | undefined }[];
  /** Whether this node has the witness's vote now. */
  readonly witnessed: boolean;
  /** Whether the active view may act. */
  readonly quorate: boolean;
}

/**
 * When this node sent the last heartbeat that a majority has echoed. Of two nodes without a witness there is no
 * majority without the other one: there, a view that may go on stands for it.
 */
export function supportOf({ votes, self, now, peers, witnessed, quorate }: Support): Millis | undefined {
  if (votes.twoNode) return quorate ? now : undefined;
  const members = [self];
  if (judgeQuorum(votes, members, witnessed).quorate) return now;
  const heard = peers.flatMap(({ id, unheardFor }) => (unheardFor === undefined ? [] : { id, unheardFor }));
  for (const { id, unheardFor } of heard.sort((a, b) => a.unheardFor - b.unheardFor)) {
    members.push(id);
    if (judgeQuorum(votes, members, witnessed).quorate) return now - unheardFor;
  }
  return undefined;
}
