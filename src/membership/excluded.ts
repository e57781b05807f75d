/** Detects from heartbeats that the other nodes have continued without this one. */
import type { Agreement } from './agreement.ts';
import { compareEpochs, sameIncarnation } from './epoch.ts';
import type { PeerView } from './peer-view.ts';
import type { NodeId } from './types.ts';

/**
 * Whether all other members of this node's last view are in a newer view. That view lacks this node, because a view
 * becomes active only after all its members have installed it.
 */
export function isExcluded(
  self: NodeId,
  { view, activeView }: Pick<Agreement, 'view' | 'activeView'>,
  peer: (id: NodeId) => PeerView | undefined,
): boolean {
  if (view === undefined || activeView !== undefined) return false;
  const others = view.members.filter(({ id }) => id !== self);
  return (
    others.length > 0 &&
    others.every(({ id, incarnation }) => {
      const { state, heartbeat } = peer(id) ?? {};
      const isSame = state === 'up' && sameIncarnation(heartbeat?.incarnation, incarnation);
      return isSame && compareEpochs(heartbeat?.view, view.epoch) > 0;
    })
  );
}
