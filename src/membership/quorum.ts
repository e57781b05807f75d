/** Decides whether a set of members has quorum, which is required to fence nodes and start services. */
import type { NodeId } from './types.ts';

export interface Votes {
  readonly nodes: readonly { readonly id: NodeId; readonly votes: number }[];
  readonly expectedVotes: number;
  readonly twoNode: boolean;
  /** Votes of the witness; absent without one. */
  readonly witness?: number;
  /** See hasSpareWitness. */
  readonly isWitnessSpare?: true;
  /** The nodes whose votes another daemon may count differently, because a change of cluster.xml is unfinished. */
  readonly unsettled?: readonly NodeId[];
  /** Groups of nodes that need no other votes, so that a majority of one group has quorum. See ledger/witness-role.ts. */
  readonly sufficient?: readonly (readonly NodeId[])[];
  /** The other versions during a change of a node's votes. Their majorities need not overlap, so quorum requires all. */
  readonly otherVersions?: readonly Votes[];
}

export interface QuorumVerdict {
  readonly quorate: boolean;
  /** For status: `2 of 3 votes`, `two-node rule` ... */
  readonly reason: string;
  /** Set if the missing node may have quorum too, so that the fence race must decide between the two. */
  readonly isContested?: true;
}

/**
 * Quorum requires more than half of the expected votes. Under the two-node rule, one node is enough and the fence race
 * decides which node survives. Otherwise the expected votes are at least the sum of the configured votes, because a
 * smaller number would let two partitions be quorate simultaneously. `witnessed` is true if these members hold the
 * witness's vote.
 */
export function judgeQuorum(votes: Votes, members: readonly NodeId[], witnessed = false): QuorumVerdict {
  const verdicts = [votes, ...(votes.otherVersions ?? [])].map((version) => {
    const counted = count(version, members, witnessed);
    const isEnough = (group: readonly NodeId[]): boolean =>
      2 * group.filter((id) => members.includes(id)).length > group.length;
    return !counted.quorate && version.sufficient?.some(isEnough) === true
      ? { quorate: true, reason: `${counted.reason}; the missing votes are waived` }
      : counted;
  });
  return verdicts.reduce((first, other) =>
    first.quorate && !other.quorate
      ? { ...other, reason: `${other.reason}, while the votes are being changed` }
      : first,
  );
}

/** Whether the members have more than half of the votes, so that no other partition can have that too. */
export function hasMajority(votes: Votes, members: readonly NodeId[], witnessed = false): boolean {
  return [votes, ...(votes.otherVersions ?? [])].every(
    (version) => count({ ...version, twoNode: false }, members, witnessed).quorate,
  );
}

function count(votes: Votes, members: readonly NodeId[], witnessed: boolean): QuorumVerdict {
  const present = sum(votes.nodes.filter((node) => members.includes(node.id)));
  if (votes.twoNode && votes.nodes.filter((node) => node.votes > 0).length === 2) {
    return { quorate: present > 0, reason: `two-node rule, ${present} of 2 nodes`, isContested: true };
  }
  // A daemon that does not count an unsettled node can have a majority with the witness.
  const isSpare = votes.isWitnessSpare === true && !members.some((id) => votes.unsettled?.includes(id));
  const witness = isSpare ? 0 : (votes.witness ?? 0);
  const expected = Math.max(isSpare ? 0 : votes.expectedVotes, sum(votes.nodes) + witness);
  const counted = present + (witnessed ? witness : 0);
  const suffix = witness === 0 ? '' : witnessed ? ', including the witness' : ', without the witness';
  return { quorate: counted * 2 > expected, reason: `${counted} of ${expected} votes${suffix}` };
}

function sum(nodes: Votes['nodes']): number {
  return nodes.reduce((total, node) => total + node.votes, 0);
}
