/** The work that takes precedence over trial starts. Every start and migration is in the ledger before it begins. */
import { inMaintenance, standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { shutdownOf } from '#src/cluster/ledger/shutdown-record.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { lostAmong } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';

/** Whether a failover, a shutdown, or a start or migration on this host is in progress. */
export function isBusy(
  { nodes, services }: Pick<ClusterConfig, 'nodes' | 'services'>,
  ledger: Ledger,
  view: View | undefined,
  self: NodeId,
): boolean {
  if (view === undefined || shutdownOf(ledger, view.members) !== undefined) return true;
  if (lostAmong(nodes, ledger).length > 0) return true;
  return services.some(({ id }) => {
    const entry = serviceEntry(ledger, id);
    return (entry?.state === 'starting' || entry?.state === 'migrating') && mayRunOn(entry).includes(self);
  });
}

/** Whether an operator may be working on this host, so that only the trials of `picket doctor` run. */
export function isServiced(ledger: Ledger, self: NodeId): boolean {
  return inMaintenance(ledger) || standbyDirective(ledger, self) !== undefined;
}
