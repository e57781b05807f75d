/** Warnings derived from other nodes' heartbeats: clock skew and stalled hosts. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';

/** Clocks synchronized by NTP differ by far less, and a heartbeat is never this late. */
export const MAX_SKEW_MS: Millis = 10_000;
/** How long a stall is reported. */
const STALL_WARNING_MS: Millis = 60 * 60_000;

export interface ClockDifference {
  readonly node: NodeId;
  /** How far the peer's clock is ahead of this node's; negative when it is behind. */
  readonly ahead: Millis;
}

/** Returns the peers whose clock differs from this node's. `wall` is the local time. */
export function findClockSkew(peers: readonly PeerView[], wall: Millis): readonly ClockDifference[] {
  return peers.flatMap(({ id, state, heartbeat, silentFor = 0 }) => {
    if (!isHeard(state) || heartbeat?.wall === undefined) return [];
    const ahead = heartbeat.wall + silentFor - wall;
    return Math.abs(ahead) < MAX_SKEW_MS ? [] : [{ node: id, ahead }];
  });
}

export function stallWarnings({
  self,
  clock,
  config,
  membership,
  nodeName,
}: NodeContext): readonly Condition[] {
  const { deadtime } = config().heartbeat;
  const all = [{ id: self, lastStall: membership().lastStall }, ...membership().peers()];
  return all
    .toSorted((a, b) => a.id - b.id)
    .flatMap(({ id, lastStall }) => {
      if (lastStall === undefined || lastStall.ago > STALL_WARNING_MS) return [];
      const since = clock.wall() - lastStall.ago;
      return [condition('daemon.stalled', { node: nodeName(id), ms: lastStall.for, deadtime, since })];
    });
}
