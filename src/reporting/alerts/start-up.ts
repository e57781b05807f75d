/** Determines how the whole cluster has started: as planned after a clean stop, or after a power loss or a crash. */
import { wasShutDownWithCluster } from '#src/cluster/ledger/shutdown-record.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

/** `stored` is the ledger with which the daemon started. */
export function wasStoppedCleanly(stored: Ledger, node: NodeId): boolean {
  const { standing } = nodeRecord(stored, node);
  return standing === 'left' || standing === 'never' || wasShutDownWithCluster(stored, node);
}

/** Whether the members of the daemon's first view that had not left the cluster have all booted since. */
export function followsBlackout(stored: Ledger, { members }: View): boolean {
  const running = members.filter(({ id }) => !wasStoppedCleanly(stored, id));
  return (
    running.some(({ id }) => nodeRecord(stored, id).standing === 'member') &&
    running.every(({ id, incarnation }) => nodeRecord(stored, id).incarnation?.boot !== incarnation.boot)
  );
}
