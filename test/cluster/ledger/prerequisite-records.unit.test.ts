/** When a member must publish the state of its DRBD copies again. */
import { expect, test } from 'vitest';
import { PREREQUISITES } from '#src/cluster/ledger/prerequisite-records.ts';
import { copyFault, unready } from '#src/drbd/condition.ts';
import { parseStatusText } from '#src/drbd/status-text.ts';

function outdatedCopyWith(peer: string) {
  const resource =
    parseStatusText(`r0 role:Secondary\n  disk:Outdated\n  peer ${peer}\n\n`)?.[0] ?? expect.unreachable();
  const copy = copyFault(resource) ?? expect.unreachable();
  return PREREQUISITES.normalize({
    boot: 'boot',
    services: { 'vm:web': { ...unready(resource, 'n1'), copy } },
  });
}

test('a fault that changes is published, although its text is the same', () => {
  const before = outdatedCopyWith('connection:Connecting');
  const after = outdatedCopyWith('role:Secondary\n    replication:Established peer-disk:Diskless');
  const ledger = new Map([[PREREQUISITES.key(1), { value: JSON.parse(JSON.stringify(before)) } as never]]);
  expect([before, after].map((mine) => PREREQUISITES.isStored(ledger, 1, mine))).toEqual([true, false]);
});
