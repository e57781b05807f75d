/**
 * Has a host reset that nothing else mends, once it is empty: another member fences it, as no host can end what its own
 * kernel holds. The directive `reboot:ID` says so (directive-records.ts); one that is read late resets nobody.
 */
import type { CommandResult, FenceCommand } from '#src/api/types/commands.ts';
import { rebootNow } from '#src/cluster/ledger/reboot-records.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { ledgerInForce } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';

export interface ResetExecutorDeps {
  readonly self: { readonly id: NodeId };
  readonly config: () => ClusterConfig;
  readonly membership: () => Pick<Membership, 'agreement' | 'stallCheck'>;
  /** An operator's fence command, with the cluster's own reason. */
  readonly fence: (command: FenceCommand) => Promise<CommandResult>;
  /** Tells the coordinator why the node is not reset. Never rejects. */
  readonly refuse: (node: NodeConfig, target: Incarnation, why: string) => Promise<void>;
}

export interface ResetExecutor {
  /** Call it when the ledger has changed. */
  follow(): void;
}

export function createResetExecutor(deps: ResetExecutorDeps): ResetExecutor {
  const busy = new Set<NodeId>();

  /** Reason and target of the reset that this member carries out now. */
  function due({ id }: NodeConfig): { readonly why: string; readonly target: Incarnation } | undefined {
    const { agreement } = deps.membership();
    const { epoch, members } = agreement.activeView ?? { epoch: undefined, members: [] };
    const member = members.find((one) => one.id === id);
    const { reset: why, target } = (member && rebootNow(ledgerInForce(agreement), member, epoch)) ?? {};
    if (why === undefined || target === undefined) return undefined;
    const others = members.map((one) => one.id).filter((other) => other !== id);
    const shooter = epoch?.proposer === id ? Math.min(...others) : epoch?.proposer;
    return shooter === deps.self.id ? { why, target } : undefined;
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
