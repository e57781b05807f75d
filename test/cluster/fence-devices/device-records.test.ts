/** The device faults that the ledger keeps per node are bounded, but an untrusted device is never dropped. */
import { expect, test } from 'vitest';
import { DEVICES, type DeviceFault } from '#src/cluster/ledger/device-records.ts';

const fault = (node: string): DeviceFault => ({ node, device: 'bmc', since: 1, why: 'no answer' });

test('faults that do not make a device untrusted are dropped first', () => {
  const many = Array.from({ length: 80 }, (_, index) => fault(`n${index + 100}`));
  const doubts: DeviceFault[] = ['n998', 'n999'].map((node) => ({ ...fault(node), saysOff: true }));
  const { faults } = DEVICES.normalize({ faults: [...doubts, ...many] });
  expect(faults).toHaveLength(64);
  expect(faults.filter(({ saysOff }) => saysOff).map(({ node }) => node)).toEqual(['n998', 'n999']);
  expect(faults[0]?.node).toBe('n100');
});
