/** A migration whose source must share its disks first: the commands to each node, and their order. */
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
): Promise<{ readonly reports: readonly string[]; readonly event: ServiceEvent | undefined }> {
  const commands: string[] = [];
  let migrated = false;
  const { migrate: go } = createMigrationRunner({
    async perform(node, _service, operation) {
      commands.push(`${operation}@${node}`);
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
  return { reports: commands, event };
}

test('the source shares its disks before the target activates them', async () => {
  const { reports: commands, event } = await migrate(true, DONE);
  expect(commands.slice(0, 3)).toEqual(['lend@1', 'prepare@2', 'migrate@1']);
  expect(event).toMatchObject({ outcome: 'moved' });
});

test('a source with nothing to share gets no command, because earlier versions do not support it', async () => {
  expect((await migrate(false, DONE)).reports.slice(0, 2)).toEqual(['prepare@2', 'migrate@1']);
});

test.each<Performed>([
  { kind: 'done', ok: false, reason: 'LVM says no', state: 'running' },
  { kind: 'unknown', reason: 'LVM says no' },
])(
  'if the source does not share, nothing starts and the target is not retried repeatedly: %o',
  async (lent) => {
    const { reports: commands, event } = await migrate(true, lent);
    expect(commands).toEqual(['lend@1', 'probe@1']);
    expect(event).toMatchObject({ outcome: 'refused', reason: 'n1 cannot share its disks: LVM says no' });
  },
);
