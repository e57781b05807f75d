/** Finds resources that a service must not start yet because another service has not released them on all members. */

import type { ChangingService } from '#src/cluster/ledger/config-record.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

type Holders = ReadonlyMap<string, readonly { readonly resource: string; readonly holder: string }[]>;

/** The holders of each resource. They are cached, because the rollout and the placement query every service. */
const indexes = new WeakMap<readonly ChangingService[], Holders>();

function holdersIn(changing: readonly ChangingService[]): Holders {
  const holds = changing.flatMap(({ service, stops }) =>
    stops.map((resource) => ({ resource, holder: service })),
  );
  return Map.groupBy(holds, ({ resource }) => resource);
}

/** Names a service that still holds one of this service's resources, if there is one. */
export function heldBy(service: ServiceConfig, changing: readonly ChangingService[]): string | undefined {
  const holders = indexes.getOrInsertComputed(changing, holdersIn);
  if (holders.size === 0) return undefined;
  const found = startOrder(service)
    .flatMap(({ id }) => holders.get(id) ?? [])
    // The instances of one service have the same resources, each on its own node.
    .find(({ holder }) => baseOf(holder) !== baseOf(service.id));
  return found && `${found.holder} still holds ${found.resource}`;
}

function baseOf(id: string): string {
  return id.split('@')[0] ?? id;
}
