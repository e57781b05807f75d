/** Explains why held nodes block the start of services. */
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export function heldReason(
  held: readonly NodeId[],
  ledger: Ledger,
  nodeName: (id: NodeId) => string,
): string {
  const unwritable = held.filter((id) => nodeRecord(ledger, id).unwritable === true);
  return unwritable.length > 0
    ? `waiting for ${unwritable.map(nodeName).join(', ')}, which cannot write the cluster state`
    : `waiting for the daemon on ${held.map(nodeName).join(', ')} to restart`;
}
