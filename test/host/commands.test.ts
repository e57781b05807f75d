/** Guarantees for fence and resource agents, and the daemon's protection from them. Uses real processes. */
import { execFileSync, spawn } from 'node:child_process';
import { closeSync, existsSync, fstatSync, openSync, readFileSync, statSync } from 'node:fs';
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createSpawner } from '#src/apps/daemon/spawner.ts';
import { type CommandOutcome, HostError, OUTPUT_LIMIT, type ProcessId } from '#src/base/ports.ts';
import { createCommands } from '#src/host/commands.ts';
import { blockUntil, until } from '#test/host/until.ts';

const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
const commands = createCommands(createSpawner());
let directory = '';

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'picket-commands-'));
});
afterAll(() => rm(directory, { recursive: true }));

function shell(script: string, timeout = 30_000): Promise<CommandOutcome> {
  return commands.run({ file: 'sh', args: ['-c', script], env, timeout });
}

describe('running a command', () => {
  it('returns the exit code, stdout and stderr separately', async () => {
    expect(await shell('echo out; echo err >&2; exit 3')).toEqual({
      kind: 'exited',
      code: 3,
      stdout: 'out\n',
      stderr: 'err\n',
    });
  });

  it('gives a program no further descriptors, and the default handling of all signals', async () => {
    const status = await commands.run({
      file: '/bin/cat',
      args: ['/proc/self/status'],
      env,
      timeout: 30_000,
    });
    expect(status).toMatchObject({ stdout: expect.stringMatching(/^SigBlk:\s0+\nSigIgn:\s0+$/m) });
    // A command with input is forked by Node.js.
    const list = { file: '/bin/ls', args: ['/proc/self/fd'], env, timeout: 30_000 };
    expect(await commands.run(list)).toEqual(await commands.run({ ...list, input: '' }));
  });

  it('passes any text as an argument or a variable, and collects concurrent exits', async () => {
    const texts = ['', 'größe 🙂', 'a=b\n"c"', 'x'.repeat(20_000)];
    const runs = Array.from({ length: 40 }, (_, code) => ({ code, text: texts[code % texts.length] ?? '' }));
    const outcomes = runs.map(({ code, text }) => {
      const args = ['-c', `printf %s "$1"; printf %s "$TEXT" >&2; exit ${code}`, 'sh', text];
      return commands.run({ file: '/bin/sh', args, env: { TEXT: text }, timeout: 30_000 });
    });
    expect(await Promise.all(outcomes)).toEqual(
      runs.map(({ code, text }) => ({ kind: 'exited', code, stdout: text, stderr: text })),
    );
  });

  it('runs a script that names no interpreter', async () => {
    const file = join(directory, 'plain');
    await writeFile(file, 'echo plain', { mode: 0o755 });
    expect(await commands.run({ file, args: [], env, timeout: 30_000 })).toMatchObject({ stdout: 'plain\n' });
  });

  it('passes input to the command, which is empty by default', async () => {
    const given = await commands.run({ file: 'cat', args: [], env, input: 'passwd=x', timeout: 30_000 });
    expect(given).toMatchObject({ kind: 'exited', code: 0, stdout: 'passwd=x' });
    expect(await commands.run({ file: 'cat', args: [], env, timeout: 30_000 })).toMatchObject({ stdout: '' });
  });

  it('tolerates a command that never reads its input', async () => {
    const input = 'x'.repeat(1_000_000);
    const ended = await commands.run({ file: 'sh', args: ['-c', 'exit 4'], env, input, timeout: 30_000 });
    expect(ended).toMatchObject({ kind: 'exited', code: 4 });
  });

  it('passes only the specified environment', async () => {
    const outcome = await commands.run({ file: '/usr/bin/env', args: [], env: { A: '1' }, timeout: 30_000 });
    expect(outcome).toMatchObject({ stdout: 'A=1\n' });
  });

  it('reports a missing program with the search path', async () => {
    const outcome = await commands.run({ file: 'fence_nothing', args: [], env, timeout: 30_000 });
    expect(outcome).toMatchObject({ kind: 'not-started' });
    expect(outcome).toHaveProperty(
      'reason',
      expect.stringContaining(`fence_nothing: no such program in PATH (${env.PATH})`),
    );
  });

  it('reports a file that is not executable', async () => {
    const file = join(directory, 'agent');
    await writeFile(file, '#!/bin/sh\n');
    await chmod(file, 0o644);
    const outcome = await commands.run({ file, args: [], env, timeout: 30_000 });
    expect(outcome).toHaveProperty('reason', expect.stringContaining('chmod +x'));
  });

  it('reports a command that another process killed', async () => {
    expect(await shell('kill -KILL $$')).toMatchObject({ kind: 'signalled', signal: 'SIGKILL' });
  });

  it('keeps the beginning and the end of a long output', async () => {
    // The output keeper of a concurrent test file may truncate a file that exceeds twice the limit.
    const outcome = await shell(
      `echo first; head -c ${1.5 * OUTPUT_LIMIT} /dev/zero | tr "\\0" x; echo last`,
    );
    if (outcome.kind !== 'exited') throw new Error(outcome.kind);
    expect(outcome.stdout.startsWith('first\nxxx')).toBe(true);
    expect(outcome.stdout.endsWith('xxxlast\n')).toBe(true);
    expect(outcome.stdout.length).toBe(OUTPUT_LIMIT);
  });
});

describe('a command that starts a daemon', () => {
  it('completes when the command exits, and the daemon keeps running with the output open', async () => {
    const outcome = await shell('sleep 60 & echo $!');
    if (outcome.kind !== 'exited') throw new Error(outcome.kind);
    const pid = Number(outcome.stdout);
    expect(process.kill(pid, 0)).toBe(true);
    process.kill(pid, 'SIGKILL');
  });
});

describe('a process that a command left behind', () => {
  it('can keep writing without filling memory', async () => {
    const outcome = await shell('echo; (head -c 20000000 /dev/zero; exec sleep 60) & echo $! >&2');
    if (outcome.kind !== 'exited') throw new Error(outcome.kind);
    const pid = Number(outcome.stderr);
    try {
      await until('all is written', () => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'sleep\n');
      await until('little is kept', () => statSync(`/proc/${pid}/fd/1`).size <= 2 * OUTPUT_LIMIT);
    } finally {
      process.kill(pid, 'SIGKILL');
    }
  });
});

describe('a command that hangs', () => {
  const stubborn =
    'trap "" TERM; for i in 1 2 3; do (trap "" TERM; sleep 60; sleep 60) & done; echo begun; wait; wait';

  it('is killed with all its descendants, also those that ignore TERM', async () => {
    let group: ProcessId | undefined;
    const outcome = await commands.run({
      file: 'sh',
      args: ['-c', stubborn],
      env,
      timeout: 300,
      started: (id) => {
        group = id;
        blockUntil('the first output', () => statSync(`/proc/${id.pid}/fd/1`).size > 0);
      },
    });
    expect(outcome).toMatchObject({ kind: 'timed-out', stdout: 'begun\n' });
    if (group === undefined) throw new Error('the process group was never reported');
    expect(commands.groupAlive(group)).toBe(false);
    expect(commands.signalGroup(group, 'SIGKILL')).toBe(false);
  });

  it('is killed even if only its descendants survive TERM', async () => {
    let group: ProcessId | undefined;
    const args = ['-c', '(trap "" TERM; sleep 60; sleep 60) & sleep 60'];
    const started = (id: ProcessId): void => {
      group = id;
    };
    const outcome = await commands.run({ file: 'sh', args, env, timeout: 300, started });
    expect(outcome.kind).toBe('timed-out');
    expect(group !== undefined && commands.groupAlive(group)).toBe(false);
  });

  it('exits when it is canceled, which is distinguished from a timeout', async () => {
    const abort = new AbortController();
    const command = { file: 'sleep', args: ['60'], env, timeout: 30_000, started: () => abort.abort() };
    expect(await commands.run(command, abort.signal)).toMatchObject({ kind: 'cancelled' });
  });

  it('is not started if it was already canceled', async () => {
    const mark = join(directory, 'mark');
    const command = { file: 'touch', args: [mark], env, timeout: 30_000 };
    expect(await commands.run(command, AbortSignal.abort())).toMatchObject({ kind: 'cancelled' });
    await expect(readFile(mark)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('cannot fill memory, because its output is truncated while it runs', async () => {
    const WRITTEN = 50_000_000;
    const abort = new AbortController();
    const kept = Promise.withResolvers<void>();
    const outcome = commands.run(
      {
        file: 'sh',
        args: ['-c', `head -c ${WRITTEN} /dev/zero; echo end; exec sleep 60 >/dev/null`],
        env,
        timeout: 30_000,
        started: ({ pid }) => {
          // This opens the command's own output descriptor.
          const fd = openSync(`/proc/${pid}/fd/1`, 'r');
          // The command has written everything once it has executed sleep.
          const isWritten = (): boolean => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'sleep\n';
          until('the output was cut', () => isWritten() && fstatSync(fd).size <= WRITTEN / 10)
            .then(kept.resolve, kept.reject)
            .finally(() => {
              closeSync(fd);
              abort.abort();
            });
        },
      },
      abort.signal,
    );
    await kept.promise;
    expect((await outcome).kind).toBe('cancelled');
  });
});

describe('a launched program', () => {
  it('runs in its own process group, writes to its log, and has its exit reported', async () => {
    const log = join(directory, 'program.log');
    await writeFile(log, 'before\n');
    let how = '';
    const spec = { file: 'sh', args: ['-c', 'echo hello; exec sleep 60'], env, cwd: directory, log };
    const id = await commands.launch(spec, (end) => {
      how = end;
    });
    expect(commands.alive(id)).toBe(true);
    expect(commands.alive({ ...id, startTicks: id.startTicks - 1 })).toBe(false);
    expect(commands.signalGroup({ ...id, startTicks: id.startTicks - 1 }, 'SIGKILL')).toBe(false);
    expect(commands.alive(id)).toBe(true);
    await until('the log has the line', () => readFileSync(log, 'utf8') === 'before\nhello\n');
    expect(commands.signalGroup(id, 'SIGTERM')).toBe(true);
    await until('its exit is reported', () => how !== '');
    expect(how).toBe('signal SIGTERM');
    expect(commands.alive(id)).toBe(false);
  });

  it('keeps its process group alive if the leader exits and leaves a child', async () => {
    let how = '';
    const spec = { file: 'sh', args: ['-c', 'sleep 60 & exit 5'], env, log: join(directory, 'left.log') };
    const id = await commands.launch(spec, (end) => {
      how = end;
    });
    await until('the leader ended', () => how === 'exit code 5');
    expect(commands.alive(id)).toBe(false);
    expect(commands.groupAlive(id)).toBe(true);
    expect(commands.signalGroup(id, 'SIGKILL')).toBe(true);
    await until('the group is gone', () => !commands.groupAlive(id));
  });

  it('that is missing is refused with the reason', async () => {
    const launched = commands.launch({ file: '/nowhere/kvm', args: [], env, log: join(directory, 'x.log') });
    await expect(launched).rejects.toBeInstanceOf(HostError);
    await expect(launched).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('whose log is a named pipe without a reader does not block the caller', async () => {
    const log = join(directory, 'pipe');
    execFileSync('mkfifo', [log]);
    // If opening the log blocks this thread, the late reader makes the test fail instead of hang.
    const reader = spawn('sh', ['-c', 'sleep 60; touch "$0.read"; exec cat "$0"', log], {
      stdio: 'ignore',
      detached: true,
    });
    onTestFinished(() => void process.kill(-Number(reader.pid), 'SIGKILL'));
    const launched = await commands.launch({ file: 'true', args: [], env, log });
    commands.signalGroup(launched, 'SIGKILL');
    expect(existsSync(`${log}.read`)).toBe(false);
  });

  it('whose log cannot be opened is not started', async () => {
    const launched = commands.launch({ file: 'true', args: [], env, log: '/etc/nowhere/log' });
    await expect(launched).rejects.toThrow('cannot open the log /etc/nowhere/log');
  });
});
