/** `picket report` without a daemon: time arguments, the archive, and cleanup after a failure. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readTime } from '#src/apps/cli/report/command.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { pretendedTools } from '#test/report/pretended-tools.ts';
import { type Ran, runCli } from './run-cli.ts';

const NOW = new Date(2026, 10, 21, 3, 12, 30).getTime();

test.each([
  ['now', NOW],
  ['4h', NOW - 4 * 3_600_000],
  ['90 min ago', NOW - 90 * 60_000],
  ['2d', NOW - 2 * 86_400_000],
  ['02:00', new Date(2026, 10, 21, 2, 0).getTime()],
  ['23:15:10', new Date(2026, 10, 20, 23, 15, 10).getTime()],
  ['2026-11-19', new Date(2026, 10, 19).getTime()],
  ['2026-11-19 4:30', new Date(2026, 10, 19, 4, 30).getTime()],
  ['2026-11-19T04:30:01', new Date(2026, 10, 19, 4, 30, 1).getTime()],
  ['yesterday', new Date(2026, 10, 20).getTime()],
  ['@1700000000.5', 1_700_000_000_500],
])('%s is a time', (text, at) => {
  expect(readTime(text, '--from', NOW)).toBe(at);
});

test.each(['', 'last night', '25:00', '2026-02-30', '4', '12:60', '2026-11-1902:00'])(
  '%j is not a time',
  (text) => {
    expect(() => readTime(text, '--from', NOW)).toThrow(/--from requires a time such as/);
  },
);

async function bench(): Promise<{
  readonly directory: string;
  report(...args: readonly string[]): Promise<Ran>;
}> {
  const directory = await tempDirectory();
  const env = { PATH: pretendedTools(`${directory}/tools`, 'seq 100000 103000') };
  const places = ['--state', `${directory}/none`, '--config', `${directory}/none.xml`];
  const socket = `${directory}/control.sock`;
  return {
    directory,
    report: (...args) => runCli('picket', ['report', ...places, ...args], { socket, env, deadline: 120_000 }),
  };
}

test('without a daemon, the archive covers only this host, and a note explains why', async () => {
  const { directory, report } = await bench();
  const archive = `${directory}/a.tar.gz`;
  expect(await report('-o', archive)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('picketd is not running on this host'),
  });
  expect(statSync(archive).mode & 0o777).toBe(0o600);
  const listed = execFileSync('tar', ['-tzf', archive], { encoding: 'utf8' }).trim().split('\n');
  expect(listed).toEqual(
    expect.arrayContaining([expect.stringMatching(/^picket-report-local-[\d-]+\/README\.txt$/)]),
  );
  expect(await report('--from', '1h', '--to', '2h', '--local')).toMatchObject({ code: 2 });
});

test.runIf(process.getuid?.() === 0)(
  'a full disk produces a clear error and leaves no partial file',
  async () => {
    const { directory, report } = await bench();
    const disk = `${directory}/disk`;
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=256k', 'tmpfs', disk]);
    try {
      const ran = await report('--local', '-o', `${disk}/a.tar.gz`);
      expect(ran).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(`not enough space in ${disk} for the report`),
      });
      expect(readdirSync(disk)).toEqual([]);
    } finally {
      execFileSync('umount', [disk]);
    }
  },
);
