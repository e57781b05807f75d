/**
 * Identifies a lost node that the coordinator is fencing, so that members ignore its proposals. Otherwise two nodes
 * that cannot reach each other could form views with a third node in alternation, and each would fence the other.
 */

import { type FenceFacts, lastFenceFacts, repeatedFence } from '#src/cluster/ledger/records.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Whether a fence command may be in flight: the fence is neither delayed nor between two rounds. */
export function isBeingFenced(ledger: Ledger, node: NodeId): boolean {
  return currentFence(ledger, node)?.state === 'running';
}

/** Whether the cluster is waiting for the node's watchdog to reset it. Admitting the node would prevent the reset. */
export function isAwaitingTimeout(ledger: Ledger, node: NodeId): boolean {
  const fence = currentFence(ledger, node);
  return fence?.state === 'waiting' && fence.method === 'self';
}

/** The latest fence of a node that is lost, or is being fenced again. */
export function currentFence(ledger: Ledger, node: NodeId): FenceFacts | undefined {
  if (nodeRecord(ledger, node).standing !== 'lost') return repeatedFence(ledger, node);
  return lastFenceFacts(ledger, node)?.record;
}
