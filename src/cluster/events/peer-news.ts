/**
 * Reports the changes in a peer's state as events. A peer that does not receive this node's heartbeats alternates
 * between up and late with each heartbeat that it sends, and that is reported only once.
 */
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { NodeId } from '#src/membership/types.ts';
import { peerEvent } from './peer-events.ts';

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
