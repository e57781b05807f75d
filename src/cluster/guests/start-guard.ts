/**
 * Decides whether a guest may start on this node now. Answers libvirt's hook (packaging/libvirt/picket) when somebody
 * other than this daemon starts one. Refuses on any doubt: a guest that is started by hand on the wrong host destroys
 * its disks. Pure.
 */

import type { GuestVerdict } from '#src/api/types/guest-commands.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { needsCleaning, whyOf } from '#src/cluster/services/clean-up.ts';
import { type Advice, advise, messageOf } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface GuardSight {
  readonly config: Pick<ClusterConfig, 'services' | 'nodes'>;
  readonly self: NodeId;
  readonly nodeName: (id: NodeId) => string;
  readonly ledger: Ledger;
  /** Why this node can't trust what it knows, and may start nothing; undefined when it can. */
  readonly doubt: string | undefined;
}

/** `coming`: the guest is a copy that another host sends by a live migration. */
export function mayStartHere(guest: string, sight: GuardSight, coming = false): GuestVerdict {
  const service = guestsOf(sight.config).get(guest)?.service;
  if (service === undefined) return { allowed: true, message: `${guest} is not in cluster.xml` };
  const told = (allowed: boolean, said: Advice): GuestVerdict => {
    return { allowed, ...messageOf(advise`${guest} is kept by Picket as ${service}: ${said}`) };
  };
  const entry = serviceEntry(sight.ledger, service);
  // Allowed even while this daemon has only just restarted: the source runs the guest, and libvirt lets one of the two
  // go on.
  if (coming && entry?.state === 'migrating' && entry.migration?.to === sight.self)
    return told(true, advise`it is migrating to this node`);
  if (sight.doubt !== undefined) return told(false, advise`${sight.doubt}. ${LOOK}`);
  if (entry === undefined) return told(false, advise`the cluster has not placed it yet. ${LOOK}`);
  const against = situation(service, entry, sight);
  return told(against === undefined, against ?? advise`it may run on this node, which is its owner`);
}

const LOOK = advise`Look at: ${picket('status')}`;

/** Why the guest may not start here, with the right command; undefined when it may. */
function situation(
  service: string,
  entry: ServiceEntry,
  { self, nodeName, config }: GuardSight,
): Advice | undefined {
  const own = nodeName(self);
  const { state, owner } = entry;
  if (needsCleaning(entry)) return advise`it is ${state}: ${whyOf(service, entry, config.nodes)}`;
  if (owner === self) {
    if (state === 'starting' || state === 'started') return undefined;
    return advise`it is ${state} on this node. ${LOOK}`;
  }
  const thaw = entry.frozen ? advise`${picket('thaw', service)}, then ` : advise``;
  if (owner !== 0) {
    const there = nodeName(owner);
    const danger = 'a second copy would destroy its disks';
    if (state === 'migrating' && entry.migration?.to === self)
      return advise`it is on its way here from ${there}, and ${danger}. ${LOOK}`;
    const live = advise`${picket('migrate', service, own)} (clusvcadm -M ${service} -m ${own})`;
    const move = advise`${live}, or with a stop: ${picket('relocate', service, own)}`;
    return advise`it is ${state} on ${there}, and ${danger}. To have it here: ${thaw}${move}`;
  }
  const start = advise`${picket('enable', service, own)} (clusvcadm -e ${service} -m ${own})`;
  if (entry.frozen) return advise`it is ${state} and frozen. To start it: ${thaw}${start}`;
  return advise`it is ${state}. To start it here: ${start}`;
}
