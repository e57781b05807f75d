/** How status, why, the metrics and the web page show the backups of thirty guests. */
import { beforeAll, expect, test } from 'vitest';
import { statusMetrics } from '#src/reporting/metrics/status-metrics.ts';
import { statusText } from '#src/views/status/text.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { TONES } from '#src/views/web/tones.ts';
import { asked, statusOf } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';
import { cluster, command, HOUR, later, poll } from './commands.ts';

const guests = Array.from({ length: 30 }, (_, index) => `g${index}`);
let world: World;

beforeAll(async () => {
  world = await cluster(2, guests);
  await poll(world, 2, { guests, failing: guests.slice(24) });
  await later(world, 9 * HOUR);
  await command(world, 2).report({ guest: 'g0', state: 'running', percent: 43 });
  await world.run(3_000);
});

const text = (all: boolean): string => statusText(statusOf(world, 1), { palette: TONES, width: 200, all });

test('picket status has one warning and one line', () => {
  const lines = text(false).split('\n');
  expect(lines.filter((line) => /backup/i.test(line)).map((line) => line.replace(/ +/g, ' '))).toEqual([
    'WARNING a scheduled backup to /mnt/backup failed',
    ' Fix: check the log on node2: journalctl -u picket-backup. Correct the cause, then retry with: systemctl start --no-block picket-backup',
    ' Or: if this target no longer has a schedule, run: picket guest end-schedule /mnt/backup',
    'Backups: g0 running (43 %, led by node2); last good: 24 guests, the oldest 9 h ago (g0); no backup yet: g24, g25, g26 and 3 more',
  ]);
  expect(lines).toContainEqual(expect.stringMatching(/Cause: +g24, g25, g26, g27 and 2 more: no space left/));
});

test('picket status --all lists each guest', () => {
  expect(text(true)).toMatch(/g0 +9 h ago +\/mnt\/backup +running \(43 %, led by node2\)/);
  expect(text(true)).toMatch(/g1 +9 h ago +\/mnt\/backup +frozen/);
  expect(text(true)).toMatch(/g29 +none \[failed\] +\/mnt\/backup +failed 9 h ago: no space left/);
});

test('picket why shows the history and the remedy', async () => {
  const why = async (name: string) => (await asked(world, world.host(1).daemon?.why(name))).answers[0];
  expect((await why('g0'))?.known.map((fact) => fact.text).slice(-2)).toEqual([
    'last good backup of g0 to /mnt/backup (9 h ago)',
    'backup of g0 to /mnt/backup is running (43 %, led by node2)',
  ]);
  expect((await why('g0'))?.next).toEqual([]);
  expect((await why('g29'))?.next[0]?.text).toMatch(
    /^the scheduled backup of g29 .* failed; check the log on node2/,
  );
});

test('the metrics', () => {
  const status = statusOf(world, 1);
  const of = (guest: string) =>
    Object.fromEntries(
      statusMetrics(status).flatMap(({ name, samples }) =>
        samples.flatMap(({ labels, value }) =>
          labels?.['guest'] === guest ? [[name.replace(/.*backup_/, ''), Number(value)]] : [],
        ),
      ),
    );
  expect(of('g0')).toMatchObject({ running: 1, progress_ratio: 0.43, failed: 0, overdue: 0 });
  expect(Math.round((status.at / 1_000 - Number(of('g0')['timestamp_seconds'])) / 3_600)).toBe(9);
  expect(of('g29')).toEqual({ timestamp_seconds: 0, running: 0, failed: 1, overdue: 0 });
});

test('the web page', () => {
  const { services, troubles } = pageView(statusOf(world, 1), []);
  const of = (guest: string) => services.find(({ name }) => name === guest)?.backup;
  expect(of('g0')).toMatchObject({ text: '9 h ago', tone: 'good', percent: 43 });
  expect(of('g29')).toEqual({ text: 'none [failed]', tone: 'careful', at: 0 });
  expect(JSON.stringify(troubles)).toContain('a scheduled backup to /mnt/backup failed');
});
