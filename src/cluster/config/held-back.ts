/** Finds resources that a service must not start yet because another service has not released them on all members. */

import type { ChangingService } from '#src/cluster/ledger/config-record.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

/** Cached, because placement queries every service, and only a few changes hold resources. */
const holders = new WeakMap<readonly ChangingService[], readonly ChangingService[]>();

/** Names a service that still holds one of this service's resources, if there is one. */
export function heldBy(service: ServiceConfig, changing: readonly ChangingService[]): string | undefined {
  const holding = holders.get(changing) ?? changing.filter(({ stops }) => stops.length > 0);
  holders.set(changing, holding);
  if (holding.length === 0) return undefined;
  const wanted = new Set(startOrder(service).map(({ id }) => id));
  for (const other of holding) {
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
