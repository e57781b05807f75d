/** Detects live peers that keep reporting no active view, as a node does when it cannot write its ledger. */
import type { Millis } from '#src/base/ports.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { NodeId } from './types.ts';

export interface Viewless {
  heard(heartbeat: Heartbeat, at: Millis): void;
  /** Discards earlier heartbeats, because the peers have taken part in the view that is now active. */
  forget(): void;
  /** Whether the peer has reported no view for longer than `limit` ms. */
  longer(peer: NodeId | undefined, limit: Millis, now: Millis): boolean;
}

export function createViewless(): Viewless {
  const since = new Map<NodeId, Millis>();
  return {
    heard({ sender, view }, at) {
      if (view !== undefined) since.delete(sender);
      else if (!since.has(sender)) since.set(sender, at);
    },
    forget: () => since.clear(),
    longer(peer, limit, now) {
      const from = peer === undefined ? undefined : since.get(peer);
      return from !== undefined && now - from > limit;
    },
  };
}
