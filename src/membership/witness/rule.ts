/**
 * Decides which view gets the witness's vote. Pure.
 *
 * The vote belongs to one view. A later view gets it only if its proposer, or the node that asks, is a member of the
 * view that has it, or if no such member was heard for the lease. That the later view names such members is not enough:
 * they may not hear its proposer, and be fencing it. A node counts its grant for half a lease at most, so the vote
 * never counts on two sides at once. No safety depends on that: lost nodes are fenced all the same.
 */
import type { Millis } from '#src/host/ports.ts';
import { compareEpochs } from '#src/membership/epoch.ts';
import type { Epoch, NodeId } from '#src/wire/types.ts';
import type { VoteWish } from '#src/wire/witness-types.ts';

/** The vote as it must survive a restart of the witness. */
export interface StoredVote {
  readonly epoch: Epoch;
  readonly members: readonly NodeId[];
  readonly lease: Millis;
}

export interface Holder extends StoredVote {
  /** Time at which a member of the view was last heard; monotonic. */
  readonly heard: Millis;
}

export interface Judgement {
  readonly granted: boolean;
  /** Reason of a refusal; empty when granted. */
  readonly why: string;
  /** The view that has the vote from now on. */
  readonly holder: Holder | undefined;
}

const SHORTEST_LEASE: Millis = 200;
const LONGEST_LEASE: Millis = 2 * 3_600_000;

/** Judges a request; `now` is monotonic. If more than `heard` differs, the holder must be stored before the answer. */
export function judgeVote(
  holder: Holder | undefined,
  node: NodeId,
  { epoch, members, lease }: VoteWish,
  now: Millis,
): Judgement {
  const refuse = (why: string): Judgement => ({ granted: false, why, holder });
  if (!members.includes(node) || !members.includes(epoch.proposer))
    return refuse('who asks must be a member of the view it asks for');
  const next: Holder = {
    epoch,
    members,
    lease: Math.min(Math.max(lease, SHORTEST_LEASE), LONGEST_LEASE),
    heard: now,
  };
  const grant: Judgement = { granted: true, why: '', holder: next };
  if (holder === undefined) return grant;
  const order = compareEpochs(epoch, holder.epoch);
  // One epoch can't have two lists of members: if it seems so, the first one counts.
  if (order === 0) {
    return holder.members.includes(node)
      ? { ...grant, holder: { ...holder, heard: now } }
      : refuse('the vote was given to other members of that view');
  }
  if (order < 0) return refuse('a later view has the vote');
  if (holder.members.includes(epoch.proposer) || holder.members.includes(node)) return grant;
  if (now - holder.heard > holder.lease) return grant;
  return refuse('the other side has the vote, and is heard');
}

/** Whether two votes are stored alike, so that a change from one to the other needs no write. */
export function sameVote(a: StoredVote | undefined, b: StoredVote | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return compareEpochs(a.epoch, b.epoch) === 0 && a.lease === b.lease && `${a.members}` === `${b.members}`;
}
