/**
 * Resets a drained host that cannot recover in any other way. Another member fences it, because a host cannot release
 * what its own kernel holds. The reset is triggered by the `reboot:ID` directive (directive-records.ts), but only in
 * the view that issued the instruction. A drill powers off its node in the same way.
 */
import type { ClusterControl } from '#src/api/operations.ts';
import {
  directive,
  isPowerDrill,
  isRebootPending,
  type Reboot,
  rebootKey,
} from '#src/cluster/ledger/directive-records.ts';
import { rebootNow } from '#src/cluster/ledger/reboot-records.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';

export interface ResetExecutorDeps {
  readonly self: { readonly id: NodeId };
  readonly config: () => ClusterConfig;
  readonly membership: () => Pick<Membership, 'agreement' | 'stallCheck'>;
  readonly operators: () => Pick<ClusterControl, 'fence'> & { withdrawDrill(node: NodeId): void };
  /** Reports to the coordinator why the node is not reset. Never rejects. */
  readonly refuse: (node: string, target: Incarnation, why: string) => Promise<void>;
}

/** Returns a function that must be called after each ledger change. */
export function createResetExecutor(deps: ResetExecutorDeps): () => void {
  const busy = new Set<NodeId>();

  /** The reset or drill that this member must execute now. */
  function due({ id }: NodeConfig): Reboot | undefined {
    const { agreement } = deps.membership();
    const { epoch, members } = agreement.activeView ?? { epoch: undefined, members: [] };
    const member = members.find((one) => one.id === id);
    const reboot = member && rebootNow(committedLedger(agreement), member, epoch);
    if (reboot?.reset === undefined && !isPowerDrill(reboot)) return undefined;
    const others = members.map((one) => one.id).filter((other) => other !== id);
    const fencer = epoch?.proposer === id ? Math.min(...others) : epoch?.proposer;
    return fencer === deps.self.id ? reboot : undefined;
  }

  async function reset(node: NodeConfig): Promise<void> {
    await deps.membership().stallCheck.confirmed();
    const now = due(node);
    if (now === undefined) return;
    const how =
      now.reset === undefined
        ? ({ action: 'reboot', drill: true } as const)
        : ({ action: 'configured', why: now.reset } as const);
    const { code, message } = await deps.operators().fence({ node: node.name, ...how });
    // Once the view has changed, the fence record determines the result of a drill.
    if (now.drill && due(node) === undefined) return;
    if (code === 'INVAL' || code === 'QUORUM') await deps.refuse(node.name, now.target, message);
  }

  return () => {
    for (const node of deps.config().nodes) {
      const record = directive(deps.membership().agreement.ledger, rebootKey(node.id));
      if (!isRebootPending(record)) deps.operators().withdrawDrill(node.id);
      if (busy.has(node.id) || due(node) === undefined) continue;
      busy.add(node.id);
      void reset(node).finally(() => busy.delete(node.id));
    }
  };
}
