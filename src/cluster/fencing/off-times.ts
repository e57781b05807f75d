/**
 * Learns from recorded fences how long a power-off takes.
 *
 * Both nodes of a race must compute the same time, even if one runs an older version. The formula in `offTime` is
 * therefore fixed, and corrections are made to the ledger fields that every version reads.
 */

import { slowDevice } from '#src/cluster/ledger/device-records.ts';
import { type FenceRecord, fenceKey, fenceRecords } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import { ASSUMED_OFF_MS } from '#src/fencing/race.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** The number of later measurements that supersede a slow fence. */
const SUPERSEDED_AFTER = 2;

/** The longest power-off time that the ledger holds for any node. */
export function offTime({ nodes }: ClusterConfig, ledger: Ledger): Millis {
  return Math.max(...nodes.map(({ id }) => Math.max(longestFence(ledger, id), slowDevice(ledger, id))));
}

/**
 * The minimum that a node must publish as its `slowMs`, or 0 if none is needed. A node that was already off is fenced
 * quickly by any device, so the assumed time applies until every method has powered off a node that was on.
 */
export function minimumOffTime({ nodes }: ClusterConfig, ledger: Ledger): Millis {
  if (nodes.length !== 2 || nodes.some(({ id }) => longestFence(ledger, id) >= ASSUMED_OFF_MS)) return 0;
  const isMeasured = nodes.every((node) =>
    deviceMethods(node).every(({ name }) =>
      fencesWith(ledger, node.id, name).some(({ record }) => record.wasOn === true),
    ),
  );
  return isMeasured ? 0 : ASSUMED_OFF_MS;
}

/**
 * The changes to earlier slow fences that a new measurement of this method supersedes. Their time is lowered only to
 * the assumed time, because the device may be slow again.
 */
export function supersededFences(
  ledger: Ledger,
  node: NodeId,
  method: string,
): ReadonlyMap<string, FenceRecord> {
  const changes = new Map<string, FenceRecord>();
  let later = 1;
  for (const { id, record } of fencesWith(ledger, node, method).toReversed()) {
    if (later >= SUPERSEDED_AFTER && (record.offMs ?? 0) > ASSUMED_OFF_MS)
      changes.set(fenceKey(id), { ...record, offMs: ASSUMED_OFF_MS });
    if (record.wasOn === true) later += 1;
  }
  return changes;
}

function fencesWith(ledger: Ledger, node: NodeId, method: string): ReturnType<typeof fenceRecords> {
  return fenceRecords(ledger).filter(({ record }) => record.node === node && record.method === method);
}

function longestFence(ledger: Ledger, node: NodeId): Millis {
  const seen = fenceRecords(ledger).flatMap(({ record }) => (record.node === node ? seenOff(record) : []));
  return seen.length === 0 ? ASSUMED_OFF_MS : Math.max(...seen);
}

function seenOff({ state, alreadyOff, offMs, began, ended, agentMs }: FenceRecord): readonly Millis[] {
  if (state !== 'fenced' || alreadyOff === true || agentMs === undefined) return [];
  if (offMs !== undefined) return [offMs];
  // Older versions recorded only the duration of the whole fence, including its delay.
  const whole = (ended ?? began) - began;
  return whole > 0 && whole < ASSUMED_OFF_MS ? [whole] : [];
}
