/**
 * A lost node that the coordinator of this member's view is fencing: nobody follows its proposals meanwhile. If two
 * nodes that do not hear each other could take turns with a third one, each would have the other shot. Pure.
 */

import { type FenceRecord, lastFenceOf } from '#src/cluster/ledger/records.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Whether a command may be on its way to the node's fence device: neither held back nor between two rounds. */
export function isBeingFenced(ledger: Ledger, node: NodeId): boolean {
  return currentFence(ledger, node)?.state === 'running';
}

/** Whether the node's watchdog is to reset it: a view with the node would keep it alive. */
export function isAwaitingTimeout(ledger: Ledger, node: NodeId): boolean {
  const fence = currentFence(ledger, node);
  return fence?.state === 'waiting' && fence.method === 'self';
}

/** The latest fence of a node that is lost. */
export function currentFence(ledger: Ledger, node: NodeId): FenceRecord | undefined {
  if (nodeRecord(ledger, node).standing !== 'lost') return undefined;
  return lastFenceOf(ledger, node)?.record;
}
