/**
 * Determines how long the fence race allows for a power-off. Measurements only lengthen that time, because a BMC that was
 * quick once may be slower in the next fence. Both nodes must compute the same time, so it depends only on the ledger.
 */
import type { Millis } from '#src/base/ports.ts';
import { DEVICES } from '#src/cluster/ledger/device-records.ts';
import { fenceRecords } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { ASSUMED_OFF_MS } from '#src/fencing/race.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** The assumed power-off time, or the longest one that the ledger holds for any node. */
export function offTime({ nodes }: ClusterConfig, ledger: Ledger): Millis {
  const seen = nodes.flatMap(({ id }) => [
    ...measuredTimes(ledger, id),
    DEVICES.read(ledger, id)?.slowMs ?? 0,
  ]);
  return Math.max(ASSUMED_OFF_MS, ...seen);
}

/** The first release did not record `offMs`. */
function measuredTimes(ledger: Ledger, id: NodeId): readonly Millis[] {
  return fenceRecords(ledger).flatMap(({ record: { node, state, alreadyOff, agentMs, offMs = 0 } }) =>
    node === id && state === 'fenced' && alreadyOff !== true && agentMs !== undefined ? offMs : [],
  );
}
