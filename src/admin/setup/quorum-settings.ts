/** Derives the quorum settings that `picket init`, `picket node` and `picket witness` write to cluster.xml. */
import { defaultPolicy } from '#src/config/membership/quorum.ts';
import type { QuorumConfig } from '#src/config/model.ts';

type Policy = QuorumConfig['noQuorumPolicy'];

/** The cluster after the command. */
export interface ClusterShape {
  readonly nodes: number;
  /** The number of nodes with a vote, if that is not all of them. */
  readonly voters?: number;
  readonly hasWitness: boolean;
  readonly hasSelfFencing?: boolean;
  /** The policy to keep, unless self-fencing conflicts with it. */
  readonly policy?: Policy | undefined;
}

export interface QuorumSettings {
  /** Self-fencing requires a majority without the lost node. */
  readonly canSelfFence: boolean;
  readonly needsPingTarget: boolean;
  /** The value of `no_quorum_policy`. Undefined if it is the default. */
  readonly policy: Policy | undefined;
}

/**
 * Whether only the first two nodes get a vote. A third vote would make two nodes depend on each other whenever one is off,
 * whereas either node of a pair can continue alone. Four nodes survive that too, but DRBD limits each guest to two of them.
 */
export function staysPair({ nodes, hasWitness, hasSelfFencing }: ClusterShape, usesDrbd: boolean): boolean {
  // Self-fencing requires a majority, which two voters have only with a witness.
  if (!hasWitness && hasSelfFencing === true) return false;
  return nodes === 3 || (nodes > 3 && usesDrbd);
}

export function deriveQuorum(shape: ClusterShape): QuorumSettings {
  const { nodes, voters = nodes, hasWitness, hasSelfFencing = false, policy = defaultPolicy(nodes) } = shape;
  const usesTwoNodeRule = voters === 2 && !hasWitness;
  const wanted = hasSelfFencing && policy === 'freeze' ? 'stop' : policy;
  return {
    canSelfFence: !usesTwoNodeRule,
    needsPingTarget: usesTwoNodeRule,
    policy: wanted === defaultPolicy(nodes) ? undefined : wanted,
  };
}
