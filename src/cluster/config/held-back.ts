/** Finds resources that a service must not start yet because another service has not released them on all members. */

import type { ChangingService } from '#src/cluster/ledger/config-record.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

/** Names a service that still holds one of this service's resources, if there is one. */
export function heldBy(service: ServiceConfig, changing: readonly ChangingService[]): string | undefined {
  if (changing.length === 0) return undefined;
  const wanted = new Set(startOrder(service).map(({ id }) => id));
  for (const other of changing) {
    // The instances of one service have the same resources, each on its own node.
    if (baseOf(other.service) === baseOf(service.id)) continue;
    const resource = other.stops.find((id) => wanted.has(id));
    if (resource !== undefined) return `${other.service} still holds ${resource}`;
  }
  return undefined;
}

function baseOf(id: string): string {
  return id.split('@')[0] ?? id;
}
