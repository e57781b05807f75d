/**
 * A voter that loses its vote while it is offline keeps its old cluster.xml, in which the witness's vote gives it quorum.
 * It declines that vote only if the witness has voted for a successor since (`isUseful` in quorum/watch.ts). Until then,
 * the new version must not become active, so that quorum still requires the majority of the old one.
 */
import type { WitnessStatus } from '#src/api/types/status.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import type { Succession } from '#src/conditions/succession.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';

const hasVote = ({ nodes }: ClusterConfig, id: NodeId): boolean =>
  nodes.some((node) => node.id === id && node.votes > 0);

const successorsIn = (active: ClusterConfig, next: ClusterConfig): readonly NodeConfig[] =>
  next.nodes.filter(({ id }) => !hasVote(active, id));

/** The nodes other than `members` that lose their votes to a successor, if they have quorum together with the witness. */
export function replacedVoters(
  active: ClusterConfig,
  next: ClusterConfig,
  members: readonly NodeId[] = [],
): readonly NodeConfig[] {
  const [before, after] = [active.quorum.witness, next.quorum.witness];
  if (before === undefined || before.host !== after?.host || before.port !== after.port) return [];
  const voters = active.nodes.filter(
    ({ id, votes }) => votes > 0 && !hasVote(next, id) && !members.includes(id),
  );
  const ids = voters.map(({ id }) => id);
  return successorsIn(active, next).length > 0 && judgeQuorum(votesOf(active), ids, true).quorate
    ? voters
    : [];
}

/** Returns undefined unless `next` must wait for the witness. `members` would store the version. */
export function unrecordedSuccession(
  active: ClusterConfig,
  next: ClusterConfig,
  members: readonly NodeId[],
  witness: WitnessStatus | undefined,
): Succession | undefined {
  const voters = replacedVoters(active, next, members).map(({ name }) => name);
  if (witness === undefined || voters.length === 0) return undefined;
  const successors = successorsIn(active, next).map(({ name }) => name);
  const isMember = (holder: string): boolean =>
    next.nodes.some(({ id, name }) => name === holder && members.includes(id));
  if (witness.holders.every(isMember) && successors.some((name) => witness.holders.includes(name)))
    return undefined;
  const isUsable = witness.reachable && witness.diskFault === undefined;
  return { voters, successors, witness: witness.address, isUsable };
}
