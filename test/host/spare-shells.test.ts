/** Programs whose processes were created ahead: nobody can tell them from others, and those that are not used do nothing. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createCommands } from '#src/host/commands.ts';
import type { Command, CommandOutcome, ProcessId } from '#src/host/ports.ts';
import { groupAlive, pids } from '#src/host/process-table.ts';
import { lineOf } from '#src/host/spare-shells.ts';
import { tempFolder } from '#test/api/serve.ts';
import { until } from '#test/host/until.ts';

const env = { PATH: '/usr/bin:/bin' };
const timeout = 30_000;
const commands = createCommands();

/** Pids of this process's spare shells. */
function spares(): readonly number[] {
  return pids().filter((pid) => {
    try {
      const isOwn = readFileSync(`/proc/${pid}/status`, 'utf8').includes(`\nPPid:\t${process.pid}\n`);
      return isOwn && readFileSync(`/proc/${pid}/cmdline`, 'utf8').startsWith('picket-launcher/sh');
    } catch {
      return false;
    }
  });
}

/** The kernel shows the name of a new program a moment after its creation has returned. */
async function prepared(count: number): Promise<void> {
  await commands.prepare?.(count, timeout);
  await until('they are to be seen', () => spares().length >= count);
}

type Wish = Pick<Command, 'file' | 'args'> & Partial<Command>;

/** Runs it with one process ready, and tells whether it got that one. */
async function ahead(wish: Wish): Promise<CommandOutcome & { readonly isSpare: boolean }> {
  await prepared(1);
  const ready = spares();
  let own: ProcessId | undefined;
  const started = (process: ProcessId): void => {
    own = process;
  };
  const outcome = await commands.run({ env, timeout, started, ...wish });
  return { ...outcome, isSpare: ready.includes(own?.pid ?? 0) };
}

describe('a command that gets a process which was there before', () => {
  it.each<[string, Wish]>([
    ['its exit code and outputs', { file: 'sh', args: ['-c', 'echo out; echo err >&2; exit 137'] }],
    ['the signal that ended it', { file: 'sh', args: ['-c', 'kill -KILL $$'] }],
    ['its input', { file: 'cat', args: [], input: "passwd='x'\n$HOME" }],
    ['an empty input', { file: 'cat', args: [] }],
    ['a long input that it never reads', { file: 'true', args: [], input: 'x'.repeat(1_000_000) }],
    [
      'a child left behind with its input',
      { file: 'setsid', args: ['-f', 'sleep', '3'], input: 'x', timeout: 2_500 },
    ],
    ['no other variables', { file: '/usr/bin/env', args: [], env: { A: '1' } }],
    ['no other descriptors', { file: 'ls', args: ['/proc/self/fd'] }],
    ['no signal that is ignored', { file: 'grep', args: ['^Sig[BI]', '/proc/self/status'] }],
    [
      'a session of its own',
      { file: 'sh', args: ['-c', 'set -- $(cat /proc/$$/stat); test "$5 $6" = "$$ $$"'] },
    ],
    ['the words for a missing program', { file: 'fence_nothing', args: [] }],
    ['the words for a file that is no program', { file: '/etc/passwd', args: [] }],
    ['the code 127 of its own', { file: 'sh', args: ['-c', 'exec nothing-of-that-name'] }],
  ])('has %s, as any other', async (_, wish) => {
    const plain = await createCommands().run({ env, timeout, ...wish });
    expect(await ahead(wish)).toEqual({ ...plain, isSpare: true });
  });

  it('gets any words and values as they are', async () => {
    const text = fc.string({ unit: fc.constantFrom(...'\'"\\$`;{}()\n\t *#=-aä') });
    await fc.assert(
      fc.asyncProperty(fc.array(text, { maxLength: 3 }), text, async (words, value) => {
        const args = ['-c', 'printf "%s\\0" "$VALUE" "$@"', 'sh', ...words];
        const stdout = [value, ...words, ''].join('\0');
        const found = await ahead({ file: 'sh', args, env: { ...env, VALUE: value } });
        expect(found).toMatchObject({ stdout, isSpare: true });
      }),
      { seed: 24, numRuns: 30 },
    );
  });

  it.each(['OCF_RESKEY_a-b', 'x;y', 'OPTIND', 'UID'])('is created anew for the variable %s', async (name) => {
    const found = await ahead({ file: '/usr/bin/env', args: [], env: { [name]: 'v' } });
    expect(found).toMatchObject({ stdout: `${name}=v\n`, isSpare: false });
  });

  it('is killed with what it has started when it is cancelled', async () => {
    const folder = await tempFolder();
    await prepared(1);
    const [cancel, groups] = [new AbortController(), [] as ProcessId[]];
    const args = ['-c', `sleep 60 & : >${folder}/begun; wait`];
    const started = (process: ProcessId): void => void groups.push(process);
    const outcome = commands.run({ file: 'sh', args, env, timeout, started }, cancel.signal);
    await until('it has begun', () => existsSync(`${folder}/begun`));
    cancel.abort();
    expect((await outcome).kind).toBe('cancelled');
    expect(groups.map(groupAlive)).toEqual([false]);
  });

  it('appends to its log when it is launched, and its end is told', async () => {
    const log = `${await tempFolder()}/it's.log`;
    writeFileSync(log, 'before\n');
    await prepared(1);
    const ready = spares();
    const { promise: how, resolve } = Promise.withResolvers<string>();
    const args = ['-c', 'echo out; echo err >&2; exit 3'];
    const { pid } = await commands.launch({ file: '/bin/sh', args, env, log }, resolve);
    expect([ready, await how, readFileSync(log, 'utf8')]).toEqual([
      [pid],
      'exit code 3',
      'before\nout\nerr\n',
    ]);
  });
});

describe('processes that nobody needs', () => {
  it('end when their time is over', async () => {
    await prepared(3);
    expect(spares()).toHaveLength(3);
    await commands.prepare?.(3, 0);
    await until('they have ended', () => spares().length === 0);
  });

  it('leave no zombie behind when they are dismissed, also one that is stopped', async () => {
    await prepared(3);
    const before = spares();
    process.kill(before[0] ?? Number.NaN, 'SIGSTOP');
    await commands.dismiss?.();
    expect(before.map((pid) => existsSync(`/proc/${pid}`))).toEqual([false, false, false]);
  });

  it('are not used once somebody has killed them', async () => {
    await prepared(1);
    const [pid = Number.NaN] = spares();
    process.kill(pid, 'SIGKILL');
    await until('its end is known', () => !existsSync(`/proc/${pid}`));
    expect(await commands.run({ file: 'true', args: [], env, timeout })).toMatchObject({ code: 0 });
  });

  it('run nothing of a line that was cut off by the end of the daemon', () => {
    const line = lineOf({ file: 'echo', args: ['a', 'b'], env }, {}) ?? '';
    const said = (input: string): string => spawnSync('/bin/sh', ['-s'], { input, encoding: 'utf8' }).stdout;
    const cuts = Array.from(line.slice(0, -1), (_, length) => said(line.slice(0, length)));
    expect([new Set(cuts), said(line)]).toEqual([new Set(['']), 'a b\n']);
  });
});
