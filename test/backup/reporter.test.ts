/** The reporter passes on what a command does, and never fails the command. */
import { afterEach, expect, test, vi } from 'vitest';
import { createBackupReporter } from '#src/admin/backup/reporter.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { BackupReport } from '#src/api/types/backups.ts';

afterEach(() => void vi.useRealTimers());

const CLAIM = { start: Date.now(), next: Date.now() + 86_400_000, guests: ['web', 'db'] };
const RECORDED = { code: 'SUCCESS', message: '', owner: null } as const;
const FROZEN = { consistency: 'frozen' };

function bench(turn: 'granted' | 'taken' = 'granted', fault: () => Error | undefined = () => undefined) {
  const reports: BackupReport[] = [];
  const warnings: string[] = [];
  async function answer<T>(reply: () => T): Promise<T> {
    const error = fault();
    if (error !== undefined) throw error;
    return reply();
  }
  const backups = {
    report: (report: BackupReport) => answer(() => void reports.push(report)).then(() => RECORDED),
    claim: () => answer(() => ({ ...RECORDED, ...(turn === 'granted' && { due: ['db'] }) })),
    misconfigured: vi.fn(),
    endSchedule: vi.fn(),
  };
  const reporter = createBackupReporter(
    { backups },
    { target: '/backup', warn: (text) => warnings.push(text) },
  );
  return { reporter, reports, warnings };
}

test('frequent progress causes one report, and none follows the result', async () => {
  const { reporter, reports } = bench();
  let report = (_: number): void => {};
  await reporter.guest('web', async (progress) => {
    report = progress;
    for (let done = 0; done <= 5_000; done++) progress(done / 10_000);
    progress(Number.NaN);
    await expect.poll(() => reports.length).toBe(2);
    return FROZEN;
  });
  report(1);
  await reporter.guest('db', async () => FROZEN);
  expect(reports.filter(({ guest }) => guest === 'web')).toMatchObject([
    { state: 'running', pid: process.pid },
    { state: 'running', percent: 50 },
    { state: 'done', ...FROZEN },
  ]);
});

test('a failure is reported for the guest and the run, and reaches the caller', async () => {
  const { reporter, reports } = bench();
  const error = new Error('no space left');
  const run = reporter.scheduled(
    CLAIM,
    async ([due = '']) => void (await reporter.guest(due, () => Promise.reject(error))),
  );
  await expect(run).rejects.toBe(error);
  expect(reports.map(({ guest, state, error: text }) => [guest, state, text])).toEqual([
    ['db', 'running', undefined],
    ['db', 'failed', 'no space left'],
    [undefined, 'failed', 'no space left'],
  ]);
});

test('nothing runs if the turn is taken', async () => {
  const work = vi.fn();
  expect(await bench('taken').reporter.scheduled(CLAIM, work)).toMatchObject({ turn: 'taken' });
  expect(work).not.toHaveBeenCalled();
});

test('all guests are backed up although the daemon refuses every request', async () => {
  const { reporter, warnings } = bench('granted', () => new ControlError('refused', 'too old'));
  const done: unknown[] = [];
  await reporter.scheduled(CLAIM, async (due) => {
    for (const name of due) done.push(await reporter.guest(name, async () => FROZEN));
  });
  expect(done).toEqual([FROZEN, FROZEN]);
  expect(warnings).toEqual([
    'another node may perform this run too: too old',
    'picket status will not show this backup: too old',
  ]);
});

test('a run that cannot be recorded is not repeated every hour', async () => {
  const { reporter } = bench('granted', () => new ControlError('refused', 'too old'));
  const work = vi.fn();
  await expect(reporter.scheduled({ ...CLAIM, start: CLAIM.start - 3_600_000 }, work)).rejects.toThrow(
    'cannot determine which guests are due: too old',
  );
  expect(work).not.toHaveBeenCalled();
});

test.each([
  ['the daemon restarts', new ControlError('no-daemon', 'not running')],
  ['the coordinator changes', new ControlError('refused', 'try again', { code: 'AGAIN' })],
])('a result is repeated while %s', async (_, error) => {
  vi.useFakeTimers();
  let refusals = 5;
  const { reporter, reports, warnings } = bench('granted', () => (refusals-- > 0 ? error : undefined));
  await Promise.all([reporter.guest('web', async () => FROZEN), vi.advanceTimersByTimeAsync(10_000)]);
  expect([reports.map(({ state }) => state), warnings]).toEqual([['done'], []]);
});

test('a claim waits for the restart of the backup tracking', async () => {
  const faults = [new ControlError('refused', 'backup tracking failed', { status: 503 })];
  const { reporter } = bench('taken', () => faults.pop());
  expect(await reporter.scheduled(CLAIM, vi.fn())).toMatchObject({ turn: 'taken' });
});
