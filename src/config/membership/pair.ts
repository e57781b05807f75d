/** The two nodes that decide about quorum in a pair. The cluster may have further nodes, which have no vote. */
import type { NodeConfig } from '../model.ts';

type Voter = Pick<NodeConfig, 'id' | 'votes'>;

/** Returns no nodes unless exactly two have a vote, and one each. */
export function pairOf<Node extends Voter>(nodes: readonly Node[]): readonly Node[] {
  const voters = nodes.filter(({ votes }) => votes > 0);
  return voters.length === 2 && voters.every(({ votes }) => votes === 1) ? voters : [];
}

/** The other one of two nodes, or of two voters. */
export function partnerOf<Node extends Voter>(nodes: readonly Node[], id: number): Node | undefined {
  const pair = nodes.length === 2 ? nodes : pairOf(nodes);
  return pair.some((node) => node.id === id) ? pair.find((node) => node.id !== id) : undefined;
}

/** Whether a node that is in both lists has different votes in them. */
export function isReweighted(one: readonly Voter[], other: readonly Voter[]): boolean {
  return one.some((node) => other.some(({ id, votes }) => id === node.id && votes !== node.votes));
}
