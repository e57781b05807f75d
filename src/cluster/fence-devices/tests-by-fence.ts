/** A successful fence shows that its devices work, just as a test does. */
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { DeviceTest } from '#src/fencing/agents/calls.ts';
import { fenceDevices, sameDevice } from '#src/fencing/agents/device-list.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** The parts of a test result that the device watch needs. */
export type Tried = Pick<DeviceTest, 'device' | 'ok' | 'why' | 'power' | 'ms' | 'notPassword'>;

/**
 * Returns a passed test for each device that node `by` used in the last fence of `node`. Returns none if that fence did
 * not succeed, or was executed by another node.
 */
export function testsByFence(node: NodeConfig, by: NodeId, ledger: Ledger): readonly Tried[] {
  const run = lastFenceOf(ledger, node.id)?.record;
  if (run?.state !== 'fenced' || run.by !== by || run.helper !== undefined) return [];
  const method = node.fence.find(({ name }) => name === run.method);
  return fenceDevices(node)
    .filter(({ device }) => method?.devices.some((one) => sameDevice(one, device)) === true)
    .map(({ label }) => ({ device: label, ok: true, why: '', power: 'off', ms: 0 }));
}
