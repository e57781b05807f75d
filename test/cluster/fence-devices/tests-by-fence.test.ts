/** A device that has just fenced a node is treated as tested. No other fence outcome proves that a device works. */
import { expect, test } from 'vitest';
import { testsByFence } from '#src/cluster/fence-devices/tests-by-fence.ts';
import { type FenceRecord, newFence } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import { ledgerOf, record } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const NODE = clusterConfig({ nodes: 2, services: [] }).nodes[1] as NodeConfig;
const FENCED: FenceRecord = {
  ...newFence(2, 1, { asked: false, lookFirst: false }, 0),
  state: 'fenced',
  method: NODE.fence[0]?.name ?? '',
};

function proven(change: Partial<FenceRecord>): readonly string[] {
  const tests = testsByFence(NODE, 1, ledgerOf(record('fence:2-2', { ...FENCED, ...change })));
  return tests.map(({ device, ok }) => `${device} ${ok}`);
}

test('the devices of the method that powered the node off are treated as tested', () => {
  const [device] = fenceDevices(NODE);
  expect(proven({})).toEqual([`${device?.label} true`]);
});

test.each<[string, Partial<FenceRecord>]>([
  ['an operator has confirmed that it is off', { method: 'operator' }],
  ['its watchdog has reset it', { method: 'self' }],
  ['another node fenced it', { by: 3 }],
  ['another node helped', { helper: 3 }],
  ['the fence is still being retried', { state: 'retrying' }],
])('no device is treated as tested when %s', (_, change) => {
  expect(proven(change)).toEqual([]);
});
