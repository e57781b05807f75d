/** The services on a node, according to the ledger. */
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { isMigrating } from '#src/resources/rules/migrating.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import { serviceEntry } from './records.ts';

/** The services that may be running on the node. They cannot start elsewhere until it stops them or is off. */
export function servicesOn(
  node: NodeId,
  { services }: Pick<ClusterConfig, 'services'>,
  ledger: Ledger,
): readonly ServiceConfig[] {
  return services.filter(({ id }) => {
    const entry = serviceEntry(ledger, id);
    return entry !== undefined && mayRunOn(entry).includes(node);
  });
}

/** Whether a guest is migrating off the node, or off any node. */
export function hasMigrations(
  { services }: Pick<ClusterConfig, 'services'>,
  ledger: Ledger,
  from?: NodeId,
): boolean {
  return services.some(({ id }) => {
    const entry = serviceEntry(ledger, id);
    return isMigrating(entry) && entry.owner === (from ?? entry.owner);
  });
}
