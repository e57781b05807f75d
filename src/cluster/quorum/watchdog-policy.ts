/**
 * Decides whether a node may feed its watchdog.
 *
 * Other nodes rely on this rule when they treat a node as reset (`<method name="self">`). A node that runs anything
 * feeds its watchdog only while a majority has acknowledged (echoed) one of its heartbeats that is less than a lease
 * old. Any two majorities overlap, so a majority that has acknowledged none of its heartbeats for that long can be sure
 * that it has stopped feeding.
 */
import type { Millis } from '#src/base/ports.ts';
import { judgeQuorum, type Votes } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';

/** The witness among the voters, where the others are node IDs. */
export const WITNESS = 0;

export interface FeedingInput {
  /** Current time, monotonic ms. */
  readonly now: Millis;
  /** See FeedingRules. */
  readonly lease: Millis;
  /**
   * Whether a service may be running, a shared file system is mounted, or a disk is up that must be down once this node
   * is treated as fenced.
   */
  readonly owns: boolean;
  /**
   * Whether feeding requires a majority. False if no other node relies on this watchdog and `no_quorum_policy` keeps
   * services running.
   */
  readonly strict: boolean;
  /** When this node sent the last heartbeat that a majority has acknowledged (monotonic ms), if any. */
  readonly supportedAt: Millis | undefined;
  /** Whether local services must stop because quorum is lost. */
  readonly mustStop: boolean;
}

export type Feeding = { readonly feed: true } | { readonly feed: false; readonly why: string };

export function judgeFeeding(input: FeedingInput): Feeding {
  const { now, lease, owns, strict, supportedAt, mustStop } = input;
  if (!owns) return { feed: true };
  if (mustStop) return { feed: false, why: 'quorum is lost, and the services on this node have not stopped' };
  if (!strict || isFresh(now, lease, supportedAt)) return { feed: true };
  const since = supportedAt === undefined ? 'yet' : `for ${Math.round((now - supportedAt) / 1_000)} s`;
  return {
    feed: false,
    why: `a majority has not acknowledged this node ${since}, and services or their disks may be active on it`,
  };
}

/**
 * The time until which a feeder process may feed the watchdog, which is in the past if feeding is not allowed. A node
 * that owns nothing may start a service whenever its acknowledgment is fresh, so it then gets no longer than an owner.
 * The keeper can renew a lease that has only expired, as after a stall of the daemon. -Infinity revokes the lease.
 */
export function leaseEnd(input: FeedingInput): Millis {
  const { now, lease, strict, supportedAt, mustStop } = input;
  if (!judgeFeeding(input).feed) return mustStop ? -Infinity : (supportedAt ?? -Infinity) + lease;
  return (strict && isFresh(now, lease, supportedAt) ? (supportedAt ?? now) : now) + lease;
}

/** Whether a majority has acknowledged one of this node's heartbeats recently enough. */
export function isFresh(now: Millis, lease: Millis, supportedAt: Millis | undefined): boolean {
  return supportedAt !== undefined && now - supportedAt < lease;
}

export interface Support {
  readonly votes: Votes;
  readonly self: NodeId;
  readonly now: Millis;
  /** For each peer, the age of the latest heartbeat from this node that it is known to have received, if any. */
  readonly peers: readonly { readonly id: NodeId; readonly unheardFor: Millis | undefined }[];
  /** When this node sent the last request that the witness has granted, if any. */
  readonly witnessedAt: Millis | undefined;
  /** Whether the active view has quorum. */
  readonly quorate: boolean;
}

/**
 * Returns when this node sent the last heartbeat that a majority has acknowledged. In a two-node cluster without a
 * witness, a single node is never a majority, so a quorate view is accepted instead.
 */
export function supportOf({ votes, self, now, peers, witnessedAt, quorate }: Support): Millis | undefined {
  if (votes.twoNode) return quorate ? now : undefined;
  const heard = peers.map(({ id, unheardFor = Infinity }) => ({ id, at: now - unheardFor }));
  const isSupportedSince = (time: Millis): boolean => {
    const members = heard.flatMap(({ id, at }) => (at >= time ? id : []));
    return judgeQuorum(votes, [self, ...members], (witnessedAt ?? -Infinity) >= time).quorate;
  };
  const times = [now, witnessedAt ?? -Infinity, ...heard.map(({ at }) => at)].filter(Number.isFinite);
  return times.sort((a, b) => b - a).find(isSupportedSince);
}
