/**
 * Decides which view gets the witness's vote.
 *
 * One view at a time holds the vote. A newer view gets the vote if its proposer or the requesting node is a member of
 * the view that holds it, or if no member of that view has contacted the witness for a whole lease. It is not enough
 * that the new view lists those members, because they may be disconnected from its proposer and about to fence it.
 *
 * A node uses a granted vote for at most half a lease. When a view takes the vote over from an earlier one, the members
 * that it has dropped may therefore count the vote for that much longer. A fence by timeout allows for this.
 */
import type { Millis } from '#src/base/ports.ts';
import { compareEpochs } from '#src/membership/epoch.ts';
import type { Epoch, Member, NodeId } from '#src/wire/types.ts';
import type { FormerHolder, GrantedBoot, VoteWish } from '#src/wire/witness-types.ts';

/** The part of the vote that must survive a restart of the witness. */
export interface StoredVote {
  readonly epoch: Epoch;
  readonly members: readonly NodeId[];
  readonly lease: Millis;
  /** Shows that a node has not had the vote since it left. */
  readonly former?: readonly FormerHolder[];
  /** The last boots in which each node held the vote, by node ID. */
  readonly boots?: Readonly<Record<NodeId, readonly GrantedBoot[]>>;
}

export interface Holder extends StoredVote {
  /** The monotonic time of the last request from a member of the view. */
  readonly heard: Millis;
}

export interface Judgement {
  readonly granted: boolean;
  /** The reason for a refusal, or empty if granted. */
  readonly why: string;
  /** The view that has the vote from now on. */
  readonly holder: Holder | undefined;
}

const SHORTEST_LEASE: Millis = 200;
const LONGEST_LEASE: Millis = 2 * 3_600_000;

/** Decides a request at monotonic time `now`. If more than `heard` changes, store the holder before replying. */
export function judgeVote(
  holder: Holder | undefined,
  node: NodeId,
  { epoch, members, lease }: VoteWish,
  now: Millis,
): Judgement {
  const refuse = (why: string): Judgement => ({ granted: false, why, holder });
  if (!members.includes(node) || !members.includes(epoch.proposer))
    return refuse('the requesting node must be a member of the requested view');
  const next: Holder = {
    epoch,
    members,
    lease: Math.min(Math.max(lease, SHORTEST_LEASE), LONGEST_LEASE),
    former: formerHolders(holder, members),
    ...(holder?.boots && { boots: holder.boots }),
    heard: now,
  };
  const grant: Judgement = { granted: true, why: '', holder: next };
  if (holder === undefined) return grant;
  const order = compareEpochs(epoch, holder.epoch);
  // An epoch cannot have two member lists. If they conflict, the first one wins.
  if (order === 0) {
    return holder.members.includes(node)
      ? { ...grant, holder: { ...holder, heard: now } }
      : refuse('the vote was given to other members of that view');
  }
  if (order < 0) return refuse('a newer view holds the vote');
  if (holder.members.includes(epoch.proposer) || holder.members.includes(node)) return grant;
  if (now - holder.heard > holder.lease) return grant;
  return refuse('another partition holds the vote and is still alive');
}

/** The former holders once the vote has passed from `holder` to a view of `members`. */
function formerHolders(holder: Holder | undefined, members: readonly NodeId[]): readonly FormerHolder[] {
  if (holder === undefined) return [];
  const last = holder.members.map((node) => ({ node, epoch: holder.epoch }));
  return [...(holder.former ?? []), ...last].filter(({ node }) => !members.includes(node));
}

/** Records that the member holds the vote in its boot. It may rely on the proposer's grant, and never contact the witness. */
export function withBoot(holder: Holder, { id, incarnation: { boot } }: Member): Holder {
  const known = holder.boots?.[id] ?? [];
  const view = holder.epoch.number;
  if (known.some((one) => one.boot === boot && one.view === view)) return holder;
  // The previous boot is kept, so that a delayed request from an earlier boot cannot hide the current one.
  const boots = [...known.filter((one) => one.boot !== boot).slice(-1), { boot, view }];
  return { ...holder, boots: { ...holder.boots, [id]: boots } };
}

/** Whether two votes have the same stored form, so that no write is needed. */
export function sameVote(a: StoredVote | undefined, b: StoredVote | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const isSameView = compareEpochs(a.epoch, b.epoch) === 0 && `${a.members}` === `${b.members}`;
  return isSameView && a.lease === b.lease && a.boots === b.boots;
}
