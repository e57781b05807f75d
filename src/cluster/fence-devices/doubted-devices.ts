/**
 * Fence devices whose "off" is not proof on its own, because a member has read "off" while the node was alive. The
 * members' reports are in the ledger, so they are available to whichever node does the fencing.
 */

import { deviceFaults } from '#src/cluster/ledger/device-records.ts';
import type { FenceDevice, NodeConfig } from '#src/config/model.ts';
import { fenceDevices, sameDevice, sharesBmc } from '#src/fencing/agents/device-list.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';

/** Returns a predicate for the doubted devices of `target`. Reports from non-members may be stale and are ignored. */
export function doubtedDevices(
  nodes: readonly NodeConfig[],
  ledger: Ledger,
  target: NodeConfig,
): (device: FenceDevice) => boolean {
  const reporters = nodes.filter(({ id }) => nodeRecord(ledger, id).standing === 'member');
  const labels = new Set(
    reporters
      .flatMap(({ id }) => deviceFaults(ledger, id))
      .filter(({ node, saysOff }) => node === target.name && saysOff === true)
      .map(({ device }) => device),
  );
  const doubted = fenceDevices(target).filter(({ label }) => labels.has(label));
  return (device) => doubted.some((one) => sameDevice(one.device, device) || sharesBmc(one.device, device));
}
