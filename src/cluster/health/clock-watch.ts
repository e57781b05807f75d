/** Compares the other nodes' clocks with the local one, and records when they started to differ. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Guard } from '#src/cluster/base/guard.ts';
import { createLoop, type Monitor } from '#src/cluster/base/monitor.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type ClockDifference, findClockSkew } from './peer-warnings.ts';

const CHECK_INTERVAL_MS: Millis = 2_000;

export function createClockWatch({ self, clock, membership, nodeName }: NodeContext, guard: Guard): Monitor {
  /** When each difference was detected, in monotonic ms because the local wall clock may be the wrong one. */
  const since = new Map<NodeId, Millis>();

  function check(): readonly ClockDifference[] {
    const apart = findClockSkew(membership().peers(), clock.wall());
    for (const id of since.keys()) if (!apart.some(({ node }) => node === id)) since.delete(id);
    for (const { node } of apart) if (!since.has(node)) since.set(node, clock.now());
    return apart;
  }

  return {
    ...createLoop(clock, () => {
      guard(check, () => [])();
      return CHECK_INTERVAL_MS;
    }),
    warnings: () =>
      check().map(({ node, ahead }) => {
        const found = clock.wall() - (clock.now() - (since.get(node) ?? clock.now()));
        const own = nodeName(self);
        return condition('clock.skew', { node: nodeName(node), nodes: [own], own, ahead, since: found });
      }),
  };
}
