/** Events for the state of a peer and for a new view. */
import { took } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import type { NodeId, View } from '#src/membership/types.ts';

/**
 * A peer that does not receive this node's heartbeats alternates between up and late with each heartbeat that it sends,
 * and that is reported only once.
 */
export function createPeerNews({ self, config, membership, nodeName, emit }: NodeContext): Monitor {
  const deaf = new Set<NodeId>();
  return {
    peerChanged(change) {
      const { id, to, renewed, deafFor } = change;
      const { warntime, deadtime } = config().heartbeat;
      const unheardFor = membership().peer(id)?.unheardFor ?? 0;
      const isDeaf = to === 'late' && deafFor !== undefined;
      if (deaf.has(id) && (isDeaf || (to === 'up' && !renewed && unheardFor >= warntime))) return;
      if (isDeaf) deaf.add(id);
      else deaf.delete(id);
      const { lastStall } = membership();
      const stalledFor = (lastStall?.ago ?? Infinity) < deadtime ? lastStall?.for : undefined;
      emit(peerEvent(change, nodeName(id), nodeName(self), stalledFor));
    },
  };
}

/** `stalledFor`: how long this node itself was stalled just before the change. */
function peerEvent(change: PeerChange, node: string, self: string, stalledFor?: Millis): EventFields {
  const { to, renewed, silentFor, refused, deafFor, evidence } = change;
  const silent = Math.round(silentFor);
  const messages = {
    unknown: `no heartbeat received from ${node} yet`,
    up: renewed ? `${node} is up (new daemon instance)` : `${node} is up`,
    late: `${node} is late: no heartbeat for ${silent} ms`,
    dead: `${node} is dead: no heartbeat for ${silent} ms on any link`,
    left: `${node} announced that it has left the cluster`,
  };
  if (evidence !== undefined) {
    const message = `${messages.dead}, its host does not respond, and ${evidence}`;
    return { name: 'peer.dead', node, message, data: { silentFor: silent, evidence } };
  }
  if (refused) {
    const message = `${node} is suspect: its host is reachable, but picketd is not listening`;
    return { name: 'peer.suspect', node, message, data: { silentFor: silent } };
  }
  if (deafFor !== undefined) {
    const why =
      stalledFor === undefined
        ? `although ${self} receives its heartbeats (one-way link failure)`
        : `because ${self} stalled for ${took(stalledFor)}`;
    const message = `${node} is ${to}: it has received no heartbeat from ${self} for ${Math.round(deafFor)} ms, ${why}`;
    return { name: `peer.${to}`, node, message, data: { silentFor: silent, deafFor: Math.round(deafFor) } };
  }
  return { name: `peer.${to}`, node, message: messages[to], data: { silentFor: silent } };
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
