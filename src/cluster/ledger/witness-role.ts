/**
 * What each of two nodes with a witness may assume about its peer (`witness-role`). quorum/role-keeper.ts writes it.
 *
 * With `<witness optional="yes">`, a node can become independent. It then has quorum without the witness, as under the
 * two-node rule, and no longer fences itself. Its peer must therefore not rely on a timeout, and learns that in one of these ways:
 *
 * - Both nodes become independent while the witness is unreachable. Both have removed `lastVote` before.
 * - A node becomes independent just before its peer leaves. Both have removed `lastVote` before that too.
 * - A sole survivor becomes independent after a vote for a view without its peer. The witness then contradicts the peer's `lastVote`.
 * - An operator waives the witness (commands/waiver.ts), and confirms that the peer stays without power until this node has had
 *   the vote or can reach it. If the peer boots anyway, it relies on `lastVote` only if it had outlived this node and finds
 *   no sign that this node is running (drbd/survival.ts).
 *
 * Independence ends with the boot, so a node that has been powered off needs its peer or the witness's vote again.
 *
 * A further node without a vote does not become independent, but an independent node's acknowledgment feeds its watchdog.
 * If it may have missed the withdrawal, `lastVote` applies only to the voters, which count their votes by their own ledgers.
 *
 * In any other cluster, only a waiver makes nodes independent. No timeout proves anything while `survivors` is set.
 */
import { sameJson } from '#src/base/json.ts';
import { pairOf, partnerOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { compareEpochs, sameEpoch } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Votes } from '#src/membership/quorum.ts';
import type { Epoch, Ledger, Member, NodeId } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';
import type { FormerHolder } from '#src/wire/witness-types.ts';
import { votesOf } from './votes.ts';

export const WITNESS_ROLE_KEY = 'witness-role';

export interface WitnessRole {
  /** Either node may become independent, so a fence by timeout requires `lastVote`. */
  readonly optional?: true;
  /** Both nodes have stored `optional`. Only then may one of them become independent. */
  readonly agreed?: true;
  /** Both nodes also allow for a waiver. */
  readonly waivable?: true;
  /** The node that must stay without power, because neither it nor the witness has a record of a waiver. */
  readonly unplugged?: NodeId;
  /**
   * The nodes that remained when an operator confirmed all others down. A majority of them has quorum. Nodes without a vote
   * are listed only if no voter remained.
   */
  readonly survivors?: readonly NodeId[];
  /** The two voters, if the cluster has further nodes. */
  readonly pair?: readonly NodeId[];
  /** The boots in which the nodes are independent. */
  readonly independent?: readonly string[];
  /** The peer cannot have continued alone as long as the witness's last vote for it went to this view. */
  readonly lastVote?: Epoch;
  /** A later view of both nodes, to which the vote may have moved before it could be recorded. See `withNextVote`. */
  readonly nextVote?: Epoch;
  /** The boots in which a node has established `lastVote`. */
  readonly confirmedIn?: readonly string[];
  /** A node without a vote may still treat a voter as independent, so `lastVote` proves nothing about such a node. */
  readonly mayBeFollowed?: true;
}

/**
 * With an invalid record, the peer may be independent or may have waived the witness, so neither a timeout nor a vote proves
 * anything. An intact `independent` still applies, because a node would otherwise lose its quorum and stop its services.
 */
export const ROLE_RECORD = kindOfFields<WitnessRole, Exclude<keyof WitnessRole, 'unplugged'>>({
  deciding: {
    optional: is.optionalFlag,
    agreed: is.optionalFlag,
    waivable: is.optionalFlag,
    survivors: is.optional(is.list(is.number)),
    pair: is.optional(is.list(is.number)),
    independent: is.optional(is.list(is.text)),
    lastVote: is.optional(is.epoch),
    nextVote: is.optional(is.epoch),
    confirmedIn: is.optional(is.list(is.text)),
    mayBeFollowed: is.optionalFlag,
  },
  details: { unplugged: is.optional(is.number) },
  defaults: {},
  substitute: ({ independent, survivors, unplugged }) => ({
    optional: true,
    waivable: true,
    ...(independent && { independent }),
    ...(survivors && { survivors }),
    ...(unplugged !== undefined && { unplugged }),
  }),
});

export function witnessRole(ledger: Ledger): WitnessRole {
  return ROLE_RECORD.read(ledger.get(WITNESS_ROLE_KEY)?.value) ?? {};
}

export function isRoleInvalid(ledger: Ledger): boolean {
  return ROLE_RECORD.isInvalid(ledger.get(WITNESS_ROLE_KEY)?.value);
}

/** Whether both nodes are known to allow for a waiver. */
export function isWaivable(ledger: Ledger): boolean {
  return witnessRole(ledger).waivable === true && !isRoleInvalid(ledger);
}

export function isWitnessedPair({ nodes, quorum }: ClusterConfig): boolean {
  return quorum.witness?.votes === 1 && pairOf(nodes).length > 0;
}

export function isIndependent(ledger: Ledger, boot: string | undefined): boolean {
  return boot !== undefined && witnessRole(ledger).independent?.includes(boot) === true;
}

/** The votes as a node counts them in the given boot. */
export function votesIn(config: ClusterConfig, ledger: Ledger, boot: string | undefined): Votes {
  const votes = votesOf(config);
  const { survivors } = witnessRole(ledger);
  if (!isIndependent(ledger, boot)) return votes;
  if (survivors !== undefined) return { ...votes, sufficient: [survivors] };
  return isWitnessedPair(config) ? { ...votes, twoNode: true } : votes;
}

/** Like `votesIn`, but a node without a vote shares the quorum of an independent node. */
export function votesOn(
  config: ClusterConfig,
  ledger: Ledger,
  node: NodeId,
  bootOf: (node: NodeId) => string | undefined,
): Votes {
  const votes = votesIn(config, ledger, bootOf(node));
  if (!isWitnessedPair(config) || partnerOf(config.nodes, node) !== undefined) return votes;
  const independent = pairOf(config.nodes).filter(({ id }) => votesIn(config, ledger, bootOf(id)).twoNode);
  return independent.length === 0 ? votes : { ...votes, sufficient: independent.map(({ id }) => [id]) };
}

/** The votes as the other members of the current view would count them after the loss of the node. */
export function votesWithout(config: ClusterConfig, ledger: Ledger, lost: NodeId): Votes {
  const survivor = config.nodes.find(({ id, votes }) => id !== lost && votes > 0)?.id ?? lost;
  return votesIn(config, ledger, nodeRecord(ledger, survivor).incarnation?.boot);
}

/** Whether the ledger leaves open that a lost node is independent, so that a timeout proves nothing. */
export function mayBeIndependent(ledger: Ledger, node: NodeId): boolean {
  const role = witnessRole(ledger);
  return role.optional === true && !hasVoteFor(role, node) && possibleSupporters(ledger, node).length > 0;
}

function hasVoteFor({ lastVote, mayBeFollowed, pair }: WitnessRole, node: NodeId): boolean {
  return lastVote !== undefined && (mayBeFollowed !== true || pair?.includes(node) === true);
}

/** The absent nodes whose independence would keep the node's watchdog fed. */
function possibleSupporters(ledger: Ledger, node: NodeId): readonly NodeId[] {
  const { pair } = witnessRole(ledger);
  if (pair === undefined || pair.includes(node)) return [node];
  return pair.filter((id) => nodeRecord(ledger, id).standing !== 'member');
}

/** Whether the node must still fence itself, given the former holders that the witness has reported with its vote. */
export function dependsOnWitness(ledger: Ledger, node: NodeId, former: readonly FormerHolder[]): boolean {
  const role = witnessRole(ledger);
  const needsVote = (id: NodeId): boolean =>
    hasVoteFor(role, node) && former.some((one) => one.node === id && isCommonVote(role, one.epoch));
  return role.optional !== true || possibleSupporters(ledger, node).every(needsVote);
}

/** Whether a peer whose last vote went to that view cannot have continued alone. */
export function isCommonVote({ lastVote, nextVote }: WitnessRole, vote: Epoch): boolean {
  if (lastVote === undefined) return false;
  return sameEpoch(vote, lastVote) || (sameEpoch(vote, nextVote) && compareEpochs(vote, lastVote) > 0);
}

/**
 * The record for a new view of both nodes, if both have relied on the same vote in their current boots. The vote moves to
 * that view before the move can be recorded, and a peer that dies in between could otherwise not be fenced by timeout.
 */
export function withNextVote(
  nextVote: Epoch,
  members: readonly { readonly member: Member; readonly ledger: Ledger }[],
): WitnessRole | undefined {
  const [role, other] = members.map(({ ledger }) => witnessRole(ledger));
  if (role === undefined || members.length !== 2 || !sameJson(role, other)) return undefined;
  const { optional, lastVote, independent, confirmedIn = [] } = role;
  const isConfirmed = members.every(({ member }) => confirmedIn.includes(member.incarnation.boot));
  return optional && lastVote && !independent && isConfirmed ? { ...role, nextVote } : undefined;
}

/**
 * Removes the permissions that a view would get only from a node without a vote. That node may have missed their withdrawal,
 * and a voter that has lost its ledger cannot contradict it. `agreed` is removed too, so that the same applies to later
 * views until both voters meet. The stamp is kept, so that a later record of the absent voter overrides the result.
 */
export function withoutInheritedRole(
  merged: Ledger,
  voters: readonly { readonly ledger: Ledger }[],
  members: readonly Member[],
): Ledger {
  const [record, role] = [merged.get(WITNESS_ROLE_KEY), witnessRole(merged)];
  const remembers = ({ ledger }: (typeof voters)[number]): boolean => {
    const own = witnessRole(ledger);
    return ledger.has(WITNESS_ROLE_KEY) && (own.agreed || !own.optional || sameJson(own, role));
  };
  const isInvalid = isRoleInvalid(merged);
  if (record === undefined || !role.optional || (isInvalid && role.independent === undefined)) return merged;
  if (voters.length === 0 || voters.some(remembers)) return merged;
  const { agreed: _, lastVote: _last, nextVote: _next, confirmedIn: _in, independent = [], ...rest } = role;
  const absent = independent.filter((boot) => !members.some(({ incarnation }) => incarnation.boot === boot));
  // An invalid record must stay invalid, and grants nothing else.
  const value: WitnessRole = isInvalid
    ? { ...(record.value as object), independent: absent }
    : { ...rest, ...(absent.length > 0 && { independent: absent }) };
  return new Map(merged).set(WITNESS_ROLE_KEY, { ...record, value });
}

/**
 * Withdraws a waiver if one of its survivors has no record of it. That node has lost its ledger, and may have been the only
 * member that knew of the waiver's end. Survivors that have quorum without it keep the waiver. The stamp is kept, as in
 * `withoutInheritedRole`.
 */
export function withoutForgottenWaiver(
  merged: Ledger,
  members: readonly { readonly member: Member; readonly ledger: Ledger }[],
): Ledger {
  const [record, { survivors, independent }] = [merged.get(WITNESS_ROLE_KEY), witnessRole(merged)];
  if (record === undefined || survivors === undefined || independent === undefined) return merged;
  const remembers = (own: WitnessRole): boolean =>
    own.independent !== undefined && sameJson(own.survivors, survivors);
  const present = members.filter(({ member }) => survivors.includes(member.id));
  const certain = present.filter(({ ledger }) => remembers(witnessRole(ledger))).length;
  if (certain === present.length || 2 * certain > survivors.length) return merged;
  const { independent: _, ...value } = record.value as WitnessRole;
  return new Map(merged).set(WITNESS_ROLE_KEY, { ...record, value });
}

/** Whether the peer may have waived the witness before this boot, and this node has not ruled that out yet. */
export function mayBeWaived({ waivable, confirmedIn = [] }: WitnessRole, boot: string): boolean {
  return waivable === true && !confirmedIn.includes(boot);
}

/** Whether the node left while it was using the witness, so that its peer can be independent only because of that. */
export function hasHandedOver(ledger: Ledger, node: NodeId): boolean {
  const { standing, incarnation } = nodeRecord(ledger, node);
  return standing === 'left' && !isRoleInvalid(ledger) && !isIndependent(ledger, incarnation?.boot);
}

/** Whether the node's last known boot is independent, and may still be running. */
export function mayRunIndependently(ledger: Ledger, node: NodeId): boolean {
  const { standing, incarnation } = nodeRecord(ledger, node);
  return (
    standing !== 'fenced' &&
    standing !== 'left' &&
    (isRoleInvalid(ledger) || isIndependent(ledger, incarnation?.boot))
  );
}

/** The boots of this node, including the current one, across which its peer has not run on its own. */
export function unopposedBoots(ledger: Ledger, boot: string): readonly string[] {
  const { confirmedIn = [] } = witnessRole(ledger);
  return confirmedIn.includes(boot) ? confirmedIn : [];
}
