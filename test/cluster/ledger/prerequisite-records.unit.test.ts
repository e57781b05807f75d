/** When a member must publish the state of its DRBD copies again. */
import { expect, test } from 'vitest';
import { PREREQUISITES, storableServices } from '#src/cluster/ledger/prerequisite-records.ts';

function outdatedCopy(fault: 'disconnected' | 'resyncing') {
  const unready = { move: 'Outdated', copy: { resource: 'r0', fault } };
  return PREREQUISITES.normalize({ boot: 'boot', services: { 'vm:web': unready } });
}

test('a fault that changes is published, although its text is the same', () => {
  const before = outdatedCopy('disconnected');
  const after = outdatedCopy('resyncing');
  const ledger = new Map([[PREREQUISITES.key(1), { value: JSON.parse(JSON.stringify(before)) } as never]]);
  expect([before, after].map((mine) => PREREQUISITES.isStored(ledger, 1, mine))).toEqual([true, false]);
});

test('further faulty disks are published only after the upgrade, because 0.3.0 would not store them', () => {
  const first = { move: 'Outdated', copy: { resource: 'r0', fault: 'disconnected' } } as const;
  const ledger = new Map([[PREREQUISITES.key(1), { value: outdatedCopy('disconnected') }]]);
  const isStored = (isUpgraded: boolean): boolean => {
    const services = storableServices({ 'vm:web': { ...first, others: [first] } }, () => isUpgraded);
    return PREREQUISITES.isStored(ledger, 1, PREREQUISITES.normalize({ boot: 'boot', services }));
  };
  expect([false, true].map(isStored)).toEqual([true, false]);
});
