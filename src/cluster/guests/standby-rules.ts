/** Determines the guests that a node may have to take over. */

import { serviceOfGuest } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { NodeId } from '#src/membership/types.ts';

export function isEligible(config: ClusterConfig, guest: string, node: NodeId): boolean {
  const service = serviceOfGuest(config, guest);
  return service !== undefined && mayRunOn(service, config, node);
}
