/** Damage to a stored backup is a failed backup, whichever process finds it. */
import { expect, test } from 'vitest';
import { outline } from '#src/conditions/full-catalog.ts';
import { backupsStatus } from '#src/reporting/backups/status.ts';
import { backupsLine } from '#src/views/status/backups.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';
import { backupOf, cluster, codesOf, command, DAY, later, poll, TARGET, warningsOf } from './commands.ts';

function find(world: World, ids: readonly string[], isNewest: boolean, target = TARGET) {
  const damage = { ids, isNewest };
  return command(world, 2, target).report({ guest: 'web', state: 'failed', error: 'it is damaged', damage });
}

test('a damaged backup is not the last good one, raises the alert, and is replaced by the next check', async () => {
  const world = await cluster();
  await poll(world, 1);
  await find(world, ['a'], true);
  expect(backupOf(world, 1)).toMatchObject({ lastGood: null, lastFailure: { error: 'it is damaged' } });
  expect(codesOf(world, 1)).toEqual(['backup.failed']);
  expect(await poll(world, 1)).toEqual(['web']);
  expect(backupOf(world, 1)).toMatchObject({ lastGood: { target: TARGET }, lastFailure: null });
  await find(world, ['a'], false);
  expect([codesOf(world, 1), await poll(world, 1)]).toEqual([[], undefined]);
});

test('a manual backup to the same target clears damage, but not a failed run', async () => {
  const world = await cluster();
  await poll(world, 1);
  await find(world, ['a'], true);
  expect(JSON.stringify(warningsOf(world, 1))).not.toMatch(/journalctl|scheduled backup/);
  expect(warningsOf(world, 1).map((one) => outline(one).title)).toEqual([
    `a backup in ${TARGET} is damaged or missing`,
  ]);
  await command(world, 2, '/mnt/usb').backUp('web');
  await command(world, 2).backUp('web', 'no space left');
  expect(codesOf(world, 1)).toEqual(['backup.failed']);
  await command(world, 2).backUp('web');
  expect([codesOf(world, 1), await poll(world, 1)]).toEqual([[], undefined]);

  await later(world, DAY);
  await poll(world, 1, { failing: ['web'] });
  await find(world, ['b'], true);
  await command(world, 2).backUp('web');
  expect(statusOf(world, 1).backups?.schedules[0]?.failed).toEqual(['web']);
});

test('the status distinguishes a damaged backup, a new guest and an omitted one', async () => {
  const world = await cluster();
  await poll(world, 1, { guests: ['web'] });
  await find(world, ['a'], true);
  expect(backupsLine(statusOf(world, 1))).toBe(
    'newest damaged or missing: web (for older ones, see picket guest list-backups); no backup yet: db',
  );
  const failure = { at: 0, node: 1, target: '/mnt/backup', error: 'no space left' };
  const backups =
    backupsStatus(
      { guests: new Map([['db', { service: 'vm:db', running: [], failure }]]), schedules: new Map() },
      { services: new Map([['db', 'vm:db']]), omitted: ['db'], now: 0, nodeName: String, percentOf: () => 0 },
    ) ?? expect.unreachable();
  expect(backupsLine({ ...statusOf(world, 1), backups })).toBe('omitted from the schedule: db');
});

test('any number of damaged backups causes only one new backup', async () => {
  const world = await cluster();
  const ids = Array.from({ length: 100 }, (_, index) => String(index));
  await poll(world, 1);
  for (const due of [['web'], undefined]) {
    await find(world, ids, false);
    expect(await poll(world, 1)).toEqual(due);
  }
});

test('only the first run that saves a guest has the budget of its period, whichever node retries', async () => {
  const world = await cluster();
  async function isRetry(node: number) {
    const run = command(world, node);
    const turn = await run.claim();
    await run.report({ state: 'done' });
    return turn.isRetry;
  }
  await poll(world, 1, { failing: ['web', 'db'] });
  expect(await isRetry(2)).toBe(false);
  await poll(world, 1);
  await find(world, ['a'], true);
  expect(await isRetry(2)).toBe(true);
  await later(world, DAY);
  expect(await isRetry(1)).toBe(false);
});

test('damage to an older backup or in another target leaves the last good one', async () => {
  const world = await cluster();
  await poll(world, 1);
  await find(world, ['a'], true, '/mnt/usb');
  expect(codesOf(world, 1)).toEqual([]);
  await find(world, ['b'], false);
  expect(codesOf(world, 1)).toEqual(['backup.failed']);
  expect(backupOf(world, 1)?.lastGood).toMatchObject({ target: TARGET });
});
