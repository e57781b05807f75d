/** The part of cluster.xml that determines quorum. */
import type { ClusterConfig } from '#src/config/model.ts';
import type { Votes } from '#src/membership/quorum.ts';

export function votesOf({ nodes, quorum }: ClusterConfig): Votes {
  return {
    nodes: nodes.map(({ id, votes }) => ({ id, votes })),
    expectedVotes: quorum.expectedVotes,
    twoNode: quorum.twoNode,
    ...(quorum.witness && { witness: quorum.witness.votes }),
  };
}

/** Whether an operator may have a node without a view fence its peer. Only one of two nodes has quorum on its own. */
export function mayFenceWithoutView(config: ClusterConfig): boolean {
  return config.nodes.length === 2 && votesOf(config).twoNode;
}
