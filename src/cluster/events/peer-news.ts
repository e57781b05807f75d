/**
 * Determines whether a change in a peer's state is worth an event. A peer that does not receive this node's heartbeats
 * alternates between up and late with each heartbeat that it sends, and that is reported only once.
 */
import type { Millis } from '#src/host/ports.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import type { NodeId } from '#src/membership/types.ts';

/** `unheardFor`: see PeerView. */
export type PeerNews = (change: PeerChange, unheardFor: Millis | undefined) => boolean;

export function createPeerNews(warntime: () => Millis): PeerNews {
  const deaf = new Set<NodeId>();
  return ({ id, to, renewed, deafFor }, unheardFor = 0) => {
    const isDeaf = to === 'late' && deafFor !== undefined;
    const isStillDeaf = isDeaf || (to === 'up' && !renewed && unheardFor >= warntime());
    if (deaf.has(id) && isStillDeaf) return false;
    if (isDeaf) deaf.add(id);
    else deaf.delete(id);
    return true;
  };
}
