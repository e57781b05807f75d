/** Compares the other nodes' clocks with the local one, and records when they started to differ. */
import type { Millis } from '#src/base/ports.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { PartContext } from '../part.ts';

/** Clocks synchronized by NTP differ by far less, and a heartbeat is never this late. */
export const MAX_SKEW_MS: Millis = 10_000;

interface ClockDifference {
  readonly node: NodeId;
  /** How far the peer's clock is ahead of this node's; negative when it is behind. */
  readonly ahead: Millis;
}

/** Returns the peers whose clock differs from this node's. `wall` is the local time. */
function findClockSkew(peers: readonly PeerView[], wall: Millis): readonly ClockDifference[] {
  return peers.flatMap(({ id, state, heartbeat, silentFor = 0 }) => {
    if (!isHeard(state) || heartbeat?.wall === undefined) return [];
    const ahead = heartbeat.wall + silentFor - wall;
    return Math.abs(ahead) < MAX_SKEW_MS ? [] : [{ node: id, ahead }];
  });
}

export function createClockWatch({ self, clock, state, nodeName }: PartContext): Monitor & { check(): void } {
  /** When each difference was detected, in monotonic ms because the local wall clock may be the wrong one. */
  const since = new Map<NodeId, Millis>();

  function check(): readonly ClockDifference[] {
    const apart = findClockSkew(state.peers, clock.wall());
    for (const id of since.keys()) if (!apart.some(({ node }) => node === id)) since.delete(id);
    for (const { node } of apart) if (!since.has(node)) since.set(node, clock.now());
    return apart;
  }

  return {
    check,
    warnings: () =>
      check().map(({ node, ahead }) => {
        const found = clock.wall() - (clock.now() - (since.get(node) ?? clock.now()));
        const own = nodeName(self);
        return condition('clock.skew', { node: nodeName(node), nodes: [own], own, ahead, since: found });
      }),
  };
}
