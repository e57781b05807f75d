/**
 * Identifies the failover that a node's absence belongs to, normally by the ID of its fence. If an operator confirmed
 * the node down before any view had lost it, there is no fence, and the ID comes from the view that recorded that.
 */
import { nodeKey, nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { fenceEpoch, fenceId, lastFenceFacts } from './records.ts';

export function failoverOf(node: NodeId, ledger: Ledger): string | undefined {
  return confirmedFailover(node, ledger) ?? lastFenceFacts(ledger, node)?.id;
}

/** The ID of a failover that has no fence. Undefined otherwise. */
export function confirmedFailover(node: NodeId, ledger: Ledger): string | undefined {
  const { standing } = nodeRecord(ledger, node);
  const stamp = ledger.get(nodeKey(node))?.stamp;
  if (standing !== 'fenced' || stamp === undefined) return undefined;
  const last = lastFenceFacts(ledger, node);
  const isProof =
    last !== undefined && (last.record.ended === null || fenceEpoch(last.id) >= stamp.epoch.number);
  return isProof ? undefined : fenceId(stamp.epoch.number, node);
}
