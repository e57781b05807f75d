/** Events about the state of a peer, and about a new view. Pure. */

import type { EventFields } from '#src/cluster/base/event-log.ts';
import { took } from '#src/config/lengths-of-time.ts';
import type { Millis } from '#src/host/ports.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import type { NodeId, View } from '#src/membership/types.ts';

/** `stoodStill`: how long this node itself did, just before. */
export function peerEvent(change: PeerChange, node: string, self: string, stoodStill?: Millis): EventFields {
  const { to, renewed, silentFor, refused, deafFor } = change;
  const silent = Math.round(silentFor);
  const words = {
    unknown: `${node} has not been heard`,
    up: renewed ? `${node} is up (a new start of its daemon)` : `${node} is up`,
    late: `${node} is late: nothing heard for ${silent} ms`,
    dead: `${node} is dead: nothing heard for ${silent} ms on any link`,
    left: `${node} says that it has left`,
  };
  if (refused) {
    const message = `${node} is suspect: its host answers that no picketd listens there`;
    return { name: 'peer.suspect', node, message, data: { silentFor: silent } };
  }
  if (deafFor !== undefined) {
    const why =
      stoodStill === undefined
        ? `${self} hears it: the links pass one way only`
        : `as ${self} stood still for ${took(stoodStill)}`;
    const message = `${node} is ${to}: it has not heard ${self} for ${Math.round(deafFor)} ms, ${why}`;
    return { name: `peer.${to}`, node, message, data: { silentFor: silent, deafFor: Math.round(deafFor) } };
  }
  return { name: `peer.${to}`, node, message: words[to], data: { silentFor: silent } };
}

export function viewEvent({ epoch, members }: View, nodeName: (id: NodeId) => string): EventFields {
  const names = members.map(({ id }) => nodeName(id));
  const coordinator = nodeName(epoch.proposer);
  return {
    name: 'view.active',
    message: `view ${epoch.number}: ${names.join(', ')}; coordinator ${coordinator}`,
    data: { epoch: epoch.number, members: names, coordinator },
  };
}
