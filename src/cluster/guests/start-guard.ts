/**
 * Decides whether a guest may start on this node. libvirt's hook (packaging/libvirt/picket) asks when anything other
 * than this daemon starts a guest. Any doubt leads to a refusal, because a manual start on the wrong host destroys the
 * guest's disks.
 */

import type { GuestVerdict } from '#src/api/types/guest-results.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { needsCleanup, whyOf } from '#src/cluster/services/clean-up.ts';
import { type Advice, advise, messageOf } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface GuardContext extends Pick<NodeContext, 'self' | 'nodeName'> {
  readonly config: Pick<ClusterConfig, 'services' | 'nodes'>;
  readonly ledger: Ledger;
  /** Why this node cannot trust its state and must not start anything. Undefined if it can. */
  readonly doubt: string | undefined;
}

/** `coming` is true for an incoming live migration. */
export function mayStartHere(guest: string, context: GuardContext, coming = false): GuestVerdict {
  const service = guestsOf(context.config).get(guest)?.service;
  if (service === undefined) return { allowed: true, message: `${guest} is not in cluster.xml` };
  const verdict = (allowed: boolean, reason: Advice): GuestVerdict => {
    return { allowed, ...messageOf(advise`${guest} is managed by Picket as ${service}: ${reason}`) };
  };
  const entry = serviceEntry(context.ledger, service);
  // This is allowed even right after a daemon restart, because the source runs the guest and libvirt lets only one of
  // the two copies continue.
  if (coming && entry?.state === 'migrating' && entry.migration?.to === context.self)
    return verdict(true, advise`it is migrating to this node`);
  if (context.doubt !== undefined) return verdict(false, advise`${context.doubt}. ${SEE_STATUS}`);
  if (entry === undefined) return verdict(false, advise`the cluster has not placed it yet. ${SEE_STATUS}`);
  const refusal = whyRefused(service, entry, context);
  return verdict(refusal === undefined, refusal ?? advise`it may run on this node, which is its owner`);
}

const SEE_STATUS = advise`See ${picket('status')}`;

/** Why the guest must not start here, with the command to use instead. Undefined if it may start. */
function whyRefused(
  service: string,
  entry: ServiceEntry,
  { self, nodeName, config }: GuardContext,
): Advice | undefined {
  const own = nodeName(self);
  const { state, owner } = entry;
  if (needsCleanup(entry))
    return advise`it is in the ${state} state (${whyOf(service, entry, config.nodes)})`;
  if (owner === self) {
    if (state === 'starting' || state === 'started') return undefined;
    return advise`it is ${state} on this node. ${SEE_STATUS}`;
  }
  const thaw = entry.frozen ? advise`${picket('thaw', service)}, then ` : advise``;
  if (owner !== 0) {
    const there = nodeName(owner);
    const danger = 'a second copy would destroy its disks';
    if (state === 'migrating' && entry.migration?.to === self)
      return advise`it is being migrated here from ${there}, and ${danger}. ${SEE_STATUS}`;
    const live = advise`${picket('migrate', service, own)} (clusvcadm -M ${service} -m ${own})`;
    const move = advise`${live}, or to stop it and restart it here: ${picket('relocate', service, own)}`;
    return advise`it is ${state} on ${there}, and ${danger}. To migrate it here: ${thaw}${move}`;
  }
  const start = advise`${picket('enable', service, own)} (clusvcadm -e ${service} -m ${own})`;
  if (entry.frozen) return advise`it is ${state} and frozen. To start it: ${thaw}${start}`;
  return advise`it is ${state}. To start it here: ${start}`;
}

/** The reason for refusing to start a guest that is running on another node. */
export function runsThere(node: string): string {
  return `is already running on ${node}, where it was started or moved manually`;
}

export interface RunningReply {
  readonly node: string;
  /** Whether the member's libvirt runs the guest. Undefined if the member did not reply. */
  readonly runs: boolean | undefined;
}

/** Refuses a manual start unless every other member has confirmed that it does not run the guest. */
export function objectionOf(guest: string, replies: readonly RunningReply[]): GuestVerdict | undefined {
  const running = replies.find(({ runs }) => runs === true);
  if (running !== undefined)
    return { allowed: false, message: `${guest} ${runsThere(running.node)}. See picket status` };
  const silent = replies.find(({ runs }) => runs === undefined);
  if (silent === undefined) return undefined;
  const message = `cannot verify that ${guest} is not running on ${silent.node}, which did not reply. Try again, or see picket status`;
  return { allowed: false, message };
}
