/** Proves that a node is off at this moment, which `picket drbd use-data` requires of every peer. */
import type { NodeConfig } from '#src/config/model.ts';
import { ledgerInForce, nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import { heardAs } from '#src/membership/peer-machine.ts';
import type { NodeRecord } from '#src/membership/types.ts';

export interface OffNowDeps {
  readonly membership: () => Membership;
  /** Proof that the node's power is off; undefined when it is not, or can't be told. */
  readonly powerOff: (node: NodeConfig, cancel: AbortSignal) => Promise<string | undefined>;
  /** Whether a fence device reads that the node has power. */
  readonly hasPower: (node: NodeConfig) => Promise<boolean>;
}

/** The proof as text; undefined if the node may have power. */
export async function whyOff(
  deps: OffNowDeps,
  node: NodeConfig,
  cancel: AbortSignal,
): Promise<string | undefined> {
  const isHeard = (): boolean => heardAs(deps.membership().peer(node.id)) !== undefined;
  if (isHeard()) return undefined;
  const off = await deps.powerOff(node, cancel);
  if (off !== undefined) return isHeard() ? undefined : off;
  // A record may be older than the node's last boot: it counts only where no device can tell.
  const recorded = (): NodeRecord => nodeRecord(ledgerInForce(deps.membership().agreement), node.id);
  if (recorded().standing !== 'fenced' || (await deps.hasPower(node))) return undefined;
  // It may have come while its power was read, and even be gone again.
  const { standing, why, byTime } = recorded();
  // Time does not tell a dead host from one that has left with newer data.
  return standing === 'fenced' && byTime !== true && !isHeard() ? why : undefined;
}
