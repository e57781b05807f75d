/** Finds the nodes that are recorded as down, but without which a service cannot start. */

import { awaitsFence } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';

/** The parts of the coordinator that place services. See services/placer.ts. */
export interface Placing {
  readonly services: {
    entry(service: string): { readonly owner: number } | undefined;
    unplaced(service: string): string | undefined;
    isPassing(service: string): boolean;
  };
  startsBlocked(): string | undefined;
}

/** Whether such a node could really run the service is unknown until it has joined and reported its disks and memory. */
export function awaitedNodes(
  config: ClusterConfig,
  ledger: Ledger,
  coordinator: Placing,
): readonly NodeConfig[] {
  const down = config.nodes.filter(
    ({ id }) => ['fenced', 'left'].includes(nodeRecord(ledger, id).standing) && !awaitsFence(ledger, id),
  );
  if (down.length === 0 || coordinator.startsBlocked() !== undefined) return [];
  const { services } = coordinator;
  const lacksNode = ({ id, only, depend }: ServiceConfig): boolean =>
    only === undefined &&
    depend.every((other) => services.entry(other)?.owner !== 0) &&
    services.unplaced(id) !== undefined &&
    !services.isPassing(id);
  const waiting = config.services.filter(lacksNode);
  return down.filter(({ id }) => waiting.some((service) => mayRunOn(service, config, id)));
}
