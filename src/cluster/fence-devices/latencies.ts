/** Derives from the device checks how long each node's fence device takes, for the estimates of `status --timing`. */
import type { Millis } from '#src/base/ports.ts';
import type { DeviceLatency } from '#src/cluster/ledger/device-records.ts';
import type { Latency } from '#src/fencing/drivers/driver.ts';
import { CALLS_PER_POWER_OFF } from '#src/fencing/race.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface Latencies {
  /** Returns true if `all` has changed. */
  measured(node: NodeId, check: { readonly ms: Millis; readonly latency?: Latency }): boolean;
  all(): readonly DeviceLatency[];
}

/** The estimates already allow for a device that is faster than this. */
const NOTICEABLE: Millis = 500;
/** Smaller changes are ignored, because each change is written to the ledger of every node. */
const TOLERANCE = 0.25;

export function createLatencies(): Latencies {
  const known = new Map<NodeId, DeviceLatency>();
  const round = (ms: Millis): Millis => 50 * Math.round(ms / 50);
  return {
    measured(node, { ms, latency = { readingMs: ms, fenceMs: CALLS_PER_POWER_OFF * ms } }) {
      const before = known.get(node)?.readingMs ?? 0;
      if (Math.abs(latency.readingMs - before) <= TOLERANCE * before) return false;
      if (latency.readingMs < NOTICEABLE) return known.delete(node);
      known.set(node, { node, readingMs: round(latency.readingMs), fenceMs: round(latency.fenceMs) });
      return true;
    },
    all: () => [...known.values()].sort((a, b) => a.node - b.node),
  };
}
