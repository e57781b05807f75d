/** Determines the guests that a node may have to take over. */

import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { guestsOf, serviceOfGuest } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { awaitsRetryOn } from '#src/resources/rules/failed-starts.ts';
import { runsElsewhere } from './sync-rules.ts';

export function isEligible(config: ClusterConfig, guest: string, node: NodeId): boolean {
  const service = serviceOfGuest(config, guest);
  return service !== undefined && mayRunOn(service, config, node);
}

/** Whether the guest may run on this node, and either runs on another one or has failed to start here. */
export function isStandbyOf(config: ClusterConfig, ledger: Ledger, guest: string, node: NodeId): boolean {
  const entry = serviceEntry(ledger, guestsOf(config).get(guest)?.service ?? '');
  return (runsElsewhere(entry, node) || awaitsRetryOn(entry, node)) && isEligible(config, guest, node);
}
