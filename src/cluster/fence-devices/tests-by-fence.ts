/** A fence shows that its devices work, as a test does. Pure. */
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { DeviceTest } from '#src/fencing/agents/calls.ts';
import { fenceDevices, sameDevice } from '#src/fencing/agents/device-list.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** What of a test matters to whoever watches the devices. */
export type Tried = Pick<DeviceTest, 'device' | 'ok' | 'why' | 'power' | 'ms'>;

/** Devices with which `by` itself has carried out the last fence of the node; none when it did not succeed so. */
export function testsByFence(node: NodeConfig, by: NodeId, ledger: Ledger): readonly Tried[] {
  const run = lastFenceOf(ledger, node.id)?.record;
  if (run?.state !== 'fenced' || run.by !== by || run.helper !== undefined) return [];
  const method = node.fence.find(({ name }) => name === run.method);
  return fenceDevices(node)
    .filter(({ device }) => method?.devices.some((one) => sameDevice(one, device)) === true)
    .map(({ label }) => ({ device: label, ok: true, why: '', power: 'off', ms: 0 }));
}
