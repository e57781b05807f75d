/** Proves that a node is off at this moment, which `picket drbd use-data` requires of every disconnected peer. */
import { repeatedFence } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { heardAs } from '#src/membership/peer-machine.ts';
import type { NodeRecord } from '#src/membership/types.ts';
import type { DrbdContext } from './context.ts';

/** Returns the proof as text, or undefined if the node may be powered on. */
export async function whyOff(deps: DrbdContext, node: NodeConfig): Promise<string | undefined> {
  const isHeard = (): boolean => heardAs(deps.membership().peer(node.id)) !== undefined;
  if (isHeard()) return undefined;
  const off = await deps.powerOff(node);
  if (off !== undefined) return isHeard() ? undefined : off;
  // The ledger record may predate the node's last boot, so it is used only if no device reports a power state.
  const recorded = (): NodeRecord => nodeRecord(committedLedger(deps.membership().agreement), node.id);
  if (recorded().standing !== 'fenced' || (await deps.hasPower(node))) return undefined;
  // The node may have joined, and even left again, while its power state was being read.
  const { standing, why, byTime } = recorded();
  // A fence is repeated because the node has been powered on since the recorded proof.
  if (repeatedFence(deps.membership().agreement.ledger, node.id) !== undefined) return undefined;
  // A fence by timeout is not enough, because the host may still be running, with newer data.
  return standing === 'fenced' && byTime !== true && !isHeard() ? why : undefined;
}
