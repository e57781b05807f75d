/** Decides the next value of the record in ledger/witness-role.ts. */
import { sameJson } from '#src/base/json.ts';
import { isCommonVote, type WitnessRole } from '#src/cluster/ledger/witness-role.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import type { Epoch, NodeStanding } from '#src/membership/types.ts';

export interface TogetherFacts {
  readonly epoch: Epoch;
  readonly boots: readonly string[];
  /** Whether cluster.xml makes the witness optional, and both daemons know the rules for that. */
  readonly isOptional: boolean;
  readonly isWaivable: boolean;
  /** `voted`: the view has the vote, and both nodes use the witness. `unusable`: one of them cannot get its vote. */
  readonly witness: 'voted' | 'unusable' | 'unknown';
  /** The boot of the node that remains, if its peer is about to leave. */
  readonly remaining?: string | undefined;
  /** See WitnessRole. */
  readonly mayBeFollowed?: boolean;
}

export interface AloneFacts {
  readonly boot: string;
  readonly isOptional: boolean;
  /** The last view with the peer that had the vote, according to the witness. */
  readonly peerVote: Epoch | undefined;
  /** Whether the peer may have continued without a vote. Undefined while that is being determined. */
  readonly mayBeOutlived: boolean | undefined;
  /** Whether a node without a vote is unaccounted for, and may still rely on the peer's independence. */
  readonly mayBeFollowed?: boolean;
  readonly peer: {
    readonly standing: NodeStanding;
    readonly boot: string | undefined;
    /** Whether the peer may keep running in the same boot after a fence by a device. */
    readonly survivesFence: boolean;
  };
}

/** A sole survivor rarely reboots, and its copies need only the previous boot in which they were up. */
const BOOTS_KEPT = 8;

/** The record without any permission. It lies between two different values, because each node stores a change separately. */
export function neutralRole({ agreed, waivable }: WitnessRole, next: WitnessRole): WitnessRole {
  return {
    optional: true,
    ...(agreed && next.agreed && { agreed, ...(waivable && next.waivable && { waivable }) }),
  };
}

/** Whether the next record differs only in the vote of this view, which the current one already accepts. */
export function isRenewal(current: WitnessRole, next: WitnessRole, epoch: Epoch): boolean {
  if (!sameEpoch(current.nextVote, epoch) || !isCommonVote(current, epoch) || next.independent) return false;
  // A timeout for a node that has just stored the withdrawal must count from a later heartbeat.
  if (next.lastVote !== undefined && next.mayBeFollowed !== current.mayBeFollowed) return false;
  return sameJson(neutralRole(current, current), neutralRole(next, next)) && next.optional === true;
}

/** For a view with both nodes. */
export function roleTogether({
  epoch,
  boots,
  isOptional,
  isWaivable,
  witness,
  remaining,
  mayBeFollowed,
}: TogetherFacts): WitnessRole {
  const role: WitnessRole = isOptional
    ? { optional: true, agreed: true, ...(isWaivable && { waivable: true }) }
    : {};
  if (isOptional && witness === 'unusable') return { ...role, independent: boots };
  if (isOptional && remaining !== undefined) return { ...role, independent: [remaining] };
  if (witness !== 'voted') return role;
  return {
    ...role,
    lastVote: epoch,
    confirmedIn: boots,
    ...(isOptional && mayBeFollowed && { mayBeFollowed }),
  };
}

/** For a view of one node that has the witness's vote. */
export function roleAlone(
  current: WitnessRole,
  { boot, isOptional, peerVote, mayBeOutlived, mayBeFollowed, peer }: AloneFacts,
): WitnessRole {
  const { optional, agreed, waivable, confirmedIn = [] } = current;
  const isDown = peer.standing === 'fenced' || peer.standing === 'left';
  const kept = current.independent ?? [];
  const becomesIndependent = isOptional && agreed && isDown && !kept.includes(boot);
  const independent = becomesIndependent ? [...kept, boot].slice(-BOOTS_KEPT) : kept;
  const role: WitnessRole = {
    ...(optional && { optional }),
    ...(agreed && { agreed }),
    ...(waivable && { waivable }),
    ...(independent.length > 0 && { independent }),
  };
  if (peerVote === undefined) return role;
  // The peer may have run on its own, and only the end of its independence makes it need the witness again.
  const needsWitness =
    peer.standing === 'left'
      ? !kept.includes(peer.boot ?? '')
      : peer.standing === 'fenced' && !peer.survivesFence;
  const hasEnded = needsWitness && !mayBeFollowed;
  if (isCommonVote(current, peerVote) && !mayBeOutlived) {
    const isUnchanged = mayBeOutlived === undefined || confirmedIn.includes(boot);
    const boots = isUnchanged ? confirmedIn : [...confirmedIn, boot].slice(-BOOTS_KEPT);
    const followed = current.mayBeFollowed && !hasEnded && { mayBeFollowed: current.mayBeFollowed };
    return { ...role, lastVote: peerVote, confirmedIn: boots, ...followed };
  }
  return hasEnded ? { ...role, lastVote: peerVote, confirmedIn: [boot] } : role;
}
