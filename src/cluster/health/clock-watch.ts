/** Compares the clocks of the other nodes with this one's, and remembers since when they differ. */

import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type ClockDifference, clocksApart } from './standing.ts';

export interface ClockWatch {
  start(): void;
  warnings(): readonly Condition[];
  stop(): void;
}

const LOOK_EVERY_MS: Millis = 2_000;

export function createClockWatch(deps: {
  readonly self: NodeId;
  readonly peers: () => readonly PeerView[];
  readonly nodeName: (id: NodeId) => string;
  readonly clock: Clock;
}): ClockWatch {
  const { clock, nodeName } = deps;
  /** When each difference was found, monotonic ms: the wall clock may be the one that is wrong. */
  const since = new Map<NodeId, Millis>();
  let timer: Cancel = () => {};

  function look(): readonly ClockDifference[] {
    const apart = clocksApart(deps.peers(), clock.wall());
    for (const id of since.keys()) if (!apart.some(({ node }) => node === id)) since.delete(id);
    for (const { node } of apart) if (!since.has(node)) since.set(node, clock.now());
    return apart;
  }

  function lookAgain(): void {
    look();
    timer = clock.after(LOOK_EVERY_MS, lookAgain);
  }

  return {
    start: lookAgain,
    warnings: () =>
      look().map(({ node, ahead }) => {
        const found = clock.wall() - (clock.now() - (since.get(node) ?? clock.now()));
        const own = nodeName(deps.self);
        return condition('clock.skew', { node: nodeName(node), nodes: [own], own, ahead, since: found });
      }),
    stop: () => timer(),
  };
}
