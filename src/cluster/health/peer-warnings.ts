/** Warns about the hosts that have stalled recently, as their heartbeats report. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';

/** How long a stall is reported. */
const STALL_WARNING_MS: Millis = 60 * 60_000;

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
