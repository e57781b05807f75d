/**
 * Resets a drained host that cannot recover in any other way. Another member fences it, because a host cannot release
 * what its own kernel holds. The reset is triggered by the `reboot:ID` directive (directive-records.ts), but only in
 * the view that issued the instruction.
 */
import type { CommandResult, FenceCommand } from '#src/api/types/commands.ts';
import { rebootNow } from '#src/cluster/ledger/reboot-records.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';

export interface ResetExecutorDeps {
  readonly self: { readonly id: NodeId };
  readonly config: () => ClusterConfig;
  readonly membership: () => Pick<Membership, 'agreement' | 'stallCheck'>;
  /** Runs the operator's fence command, with a reason supplied by the cluster. */
  readonly fence: (command: FenceCommand) => Promise<CommandResult>;
  /** Reports to the coordinator why the node is not reset. Never rejects. */
  readonly refuse: (node: NodeConfig, target: Incarnation, why: string) => Promise<void>;
}

export interface ResetExecutor {
  /** Must be called after each ledger change. */
  follow(): void;
}

export function createResetExecutor(deps: ResetExecutorDeps): ResetExecutor {
  const busy = new Set<NodeId>();

  /** The reason and target of a reset that this member must execute now. */
  function due({ id }: NodeConfig): { readonly why: string; readonly target: Incarnation } | undefined {
    const { agreement } = deps.membership();
    const { epoch, members } = agreement.activeView ?? { epoch: undefined, members: [] };
    const member = members.find((one) => one.id === id);
    const { reset: why, target } = (member && rebootNow(committedLedger(agreement), member, epoch)) ?? {};
    if (why === undefined || target === undefined) return undefined;
    const others = members.map((one) => one.id).filter((other) => other !== id);
    const fencer = epoch?.proposer === id ? Math.min(...others) : epoch?.proposer;
    return fencer === deps.self.id ? { why, target } : undefined;
  }

  async function reset(node: NodeConfig): Promise<void> {
    await deps.membership().stallCheck.confirmed();
    const now = due(node);
    if (now === undefined) return;
    const { code, message } = await deps.fence({ node: node.name, action: 'configured', why: now.why });
    if (code === 'INVAL' || code === 'QUORUM') await deps.refuse(node, now.target, message);
  }

  return {
    follow() {
      for (const node of deps.config().nodes) {
        if (busy.has(node.id) || due(node) === undefined) continue;
        busy.add(node.id);
        void reset(node).finally(() => busy.delete(node.id));
      }
    },
  };
}
