/** Following the output of long-running programs, which never outlive their reader. Uses real processes. */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createSpawner } from '#src/apps/daemon/spawner.ts';
import { createCommands } from '#src/host/commands.ts';
import { readProcess } from '#src/host/process-table.ts';
import { until } from '#test/host/until.ts';

const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
const commands = createCommands(createSpawner());
const directory = mkdtempSync(join(tmpdir(), 'picket-follow-'));
afterAll(() => rmSync(directory, { recursive: true }));

function shell(script: string) {
  const lines: string[] = [];
  const ends: string[] = [];
  const stop = commands.follow(
    { file: 'sh', args: ['-c', script, 'sh', directory], env },
    (text) => lines.push(text),
    (how) => ends.push(how),
  );
  return { lines, ends, stop };
}

const alive = (pid: number): boolean => !['Z', 'X', undefined].includes(readProcess(pid)?.state);

it('delivers complete lines as they arrive, and reports the exit status', async () => {
  const { lines, ends } = shell('printf "one\\ntw"; sleep 0.1; printf "o\\nrest"; echo why >&2; exit 3');
  expect(ends).toEqual([]);
  await until('it has ended', () => ends.length > 0);
  expect({ lines, ends }).toEqual({ lines: ['one', 'two'], ends: ['exit code 3: why'] });
});

it('keeps the beginning of a line that is too long, however it comes', async () => {
  const { lines, ends } = shell(
    'printf %9000s | tr " " a; sleep 0.1; printf "bc\\n"; printf %9000s | tr " " d; echo',
  );
  await until('it has ended', () => ends.length > 0);
  expect(lines.map((line) => `${line[0]}${line.length}${line.at(-1)}`)).toEqual(['a8192a', 'd8192d']);
});

it('reports a program that cannot start', async () => {
  const ends: string[] = [];
  const program = { file: 'virsh-of-nowhere', args: [], env };
  commands.follow(
    program,
    () => {},
    (how) => ends.push(how),
  );
  await until('it has ended', () => ends.length > 0);
  expect(ends).toEqual([expect.stringMatching(/^exit code 127: .*virsh-of-nowhere: not found$/)]);
});

it('is killed with all its descendants, and delivers no further output', async () => {
  const { lines, ends, stop } = shell('sleep 60 & echo $!; echo $$; wait');
  await until('it has printed its PIDs', () => lines.length === 2);
  stop();
  await until('both are gone', () => !lines.some((pid) => alive(Number(pid))));
  expect(ends).toEqual([]);
});

it('does not start if it is stopped immediately', async () => {
  const { stop } = shell('until [ -e "$1/go" ]; do sleep 0.02; done; echo begun > "$1/begun"');
  stop();
  // Programs are spawned in order, so the first one has been killed when the next one exits.
  const next = shell('true');
  await until('the next one has ended', () => next.ends.length > 0);
  const other = shell('touch "$1/go"; sleep 0.4');
  await until('later ones have ended', () => other.ends.length > 0);
  expect(existsSync(join(directory, 'begun'))).toBe(false);
});

it('exits with its reader, even if the reader is killed', async () => {
  const pidFile = join(directory, 'pid');
  const listener = `
    import { createCommands } from '#src/host/commands.ts';
    createCommands().follow(
      { file: 'sh', args: ['-c', 'echo $$ > ${pidFile}; exec sleep 60'], env: { PATH: '${env.PATH}' } },
      () => {}, () => {},
    );`;
  const child = spawn(process.execPath, ['--input-type=module-typescript', '-e', listener], {
    stdio: 'ignore',
  });
  await until('it runs', () => existsSync(pidFile) && readFileSync(pidFile, 'utf8') !== '');
  const pid = Number(readFileSync(pidFile, 'utf8'));
  expect(alive(pid)).toBe(true);
  child.kill('SIGKILL');
  await until('it is gone', () => !alive(pid));
});

it('the error output of a running program is truncated', async () => {
  const code = `fs.writeSync(2, Buffer.alloc(8e6));
    setInterval(() => fs.fstatSync(2).size < 1e6 && process.exit(0), 50);`;
  const program = { file: process.execPath, args: ['--eval', code], env: {} };
  const how = await new Promise<string>((ended) => createCommands().follow(program, () => {}, ended));
  expect(how).toMatch(/^exit code 0/);
});
