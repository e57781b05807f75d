/** Compares the other nodes' clocks with the local one, and records when they started to differ. */

import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type ClockDifference, findClockSkew } from './peer-warnings.ts';

export interface ClockWatch {
  start(): void;
  warnings(): readonly Condition[];
  stop(): void;
}

const CHECK_INTERVAL_MS: Millis = 2_000;

export function createClockWatch(deps: {
  readonly self: NodeId;
  readonly peers: () => readonly PeerView[];
  readonly nodeName: (id: NodeId) => string;
  readonly clock: Clock;
}): ClockWatch {
  const { clock, nodeName } = deps;
  /** When each difference was detected, in monotonic ms because the local wall clock may be the wrong one. */
  const since = new Map<NodeId, Millis>();
  let timer: Cancel = () => {};

  function check(): readonly ClockDifference[] {
    const apart = findClockSkew(deps.peers(), clock.wall());
    for (const id of since.keys()) if (!apart.some(({ node }) => node === id)) since.delete(id);
    for (const { node } of apart) if (!since.has(node)) since.set(node, clock.now());
    return apart;
  }

  function checkPeriodically(): void {
    check();
    timer = clock.after(CHECK_INTERVAL_MS, checkPeriodically);
  }

  return {
    start: checkPeriodically,
    warnings: () =>
      check().map(({ node, ahead }) => {
        const found = clock.wall() - (clock.now() - (since.get(node) ?? clock.now()));
        const own = nodeName(deps.self);
        return condition('clock.skew', { node: nodeName(node), nodes: [own], own, ahead, since: found });
      }),
    stop: () => timer(),
  };
}
