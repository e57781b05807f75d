/** Determines how the whole cluster has started: as planned after a clean stop, or after a power loss or a crash. */
import { wasShutDownWithCluster } from '#src/cluster/ledger/shutdown-record.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

/** `stored` is the ledger with which the daemon started. */
export function wasStoppedCleanly(stored: Ledger, node: NodeId): boolean {
  const { standing } = nodeRecord(stored, node);
  return standing === 'left' || standing === 'never' || wasShutDownWithCluster(stored, node);
}

/** Whether all members of the daemon's first view have booted since, and none of them had left the cluster. */
export function followsBlackout(stored: Ledger, { members }: View): boolean {
  return members.every(
    ({ id, incarnation }) =>
      !wasStoppedCleanly(stored, id) && nodeRecord(stored, id).incarnation?.boot !== incarnation.boot,
  );
}
