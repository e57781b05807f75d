/** Nodes that are alive but cannot write their ledger, usually because the disk is full. They prevent a view from forming. */
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface UnstoredInput {
  readonly config: ClusterConfig;
  readonly self: NodeId;
  readonly peers: readonly PeerView[];
  /** Why this node cannot write its ledger. */
  readonly unstored?: string | undefined;
}

export function unstored({
  config,
  self,
  peers,
  unstored: own,
}: UnstoredInput): readonly (readonly [string, string])[] {
  return config.nodes.flatMap(({ id, name }) => {
    const peer = peers.find((one) => one.id === id);
    const why = id === self ? own : isHeard(peer?.state) ? peer?.heartbeat?.unstored : undefined;
    return why === undefined ? [] : [[name, why] as const];
  });
}

export function unstoredWarnings(input: UnstoredInput): readonly Condition[] {
  return unstored(input).map(([node, cause]) => condition('ledger.write-failed', { node, cause }));
}
