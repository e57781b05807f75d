/** When a member must publish the state of its DRBD copies again. */
import { expect, test } from 'vitest';
import { PREREQUISITES } from '#src/cluster/ledger/prerequisite-records.ts';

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
