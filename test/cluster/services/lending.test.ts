/** A migration whose source has to give something up first: what each node is told, and in which order. */
import { expect, test } from 'vitest';
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import { createMigrationRunner } from '#src/cluster/services/migration-runner.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

const DONE: Performed = { kind: 'done', ok: true, reason: '', state: 'running' };

async function migrate(
  mustLend: boolean,
  lent: Performed,
): Promise<{ readonly told: readonly string[]; readonly event: ServiceEvent | undefined }> {
  const told: string[] = [];
  let migrated = false;
  const { migrate: go } = createMigrationRunner({
    async perform(node, _service, operation) {
      told.push(`${operation}@${node}`);
      if (operation === 'lend') return lent;
      if (operation === 'migrate') migrated = true;
      return operation === 'probe'
        ? { ...DONE, state: (node === 2) === migrated ? 'running' : 'stopped' }
        : DONE;
    },
    members: new Set([1, 2]),
    nodeName: (id) => `n${id}`,
    mustLend: () => mustLend,
    reportMigrationProgress: () => {},
    clock: createClock(createTimeline(), 0, { over: false }),
    log: SILENT,
  });
  const event = await go('service:web', { node: 1, to: 2 }, () => true);
  return { told, event };
}

test('the source gives its disks free, then the target takes them', async () => {
  const { told, event } = await migrate(true, DONE);
  expect(told.slice(0, 3)).toEqual(['lend@1', 'prepare@2', 'migrate@1']);
  expect(event).toMatchObject({ outcome: 'moved' });
});

test('a source that has nothing to give is not asked: an earlier version does not know the order', async () => {
  expect((await migrate(false, DONE)).told.slice(0, 2)).toEqual(['prepare@2', 'migrate@1']);
});

test.each<Performed>([
  { kind: 'done', ok: false, reason: 'LVM says no', state: 'running' },
  { kind: 'unknown', reason: 'LVM says no' },
])('a source that does not begins nothing, and the target is not tried again and again: %o', async (lent) => {
  const { told, event } = await migrate(true, lent);
  expect(told).toEqual(['lend@1', 'probe@1']);
  expect(event).toMatchObject({ outcome: 'refused', reason: "n1 can't share its disks: LVM says no" });
});
