/** The demo is a new user's first command. It must work, report accurately, and clean up completely. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { DemoOutcome } from '#src/apps/cli/demo/outcome.ts';
import { BIN } from '#test/cli/run-cli.ts';
import { run } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';
import { missedDeadline } from '#test/runner/deadline.ts';
import { ifThorough } from '#test/runner/full-length.ts';

const ROOT = join(import.meta.dirname, '../..');
let temporary: string;
beforeEach(() => {
  temporary = mkdtempSync(join(tmpdir(), 'pkd-'));
});
afterEach(() => rmSync(temporary, { recursive: true, force: true, maxRetries: 10 }));

/** Returns the processes, except zombies, whose command line or stdout refers to this run's temporary directory. */
function leftovers(): readonly string[] {
  return readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid) && Number(pid) !== process.pid)
    .filter((pid) => {
      try {
        const output = readlinkSync(`/proc/${pid}/fd/1`);
        return `${readFileSync(`/proc/${pid}/cmdline`, 'utf8')} ${output}`.includes(temporary);
      } catch {
        return false;
      }
    });
}

function start(...args: readonly string[]): { readonly child: ChildProcess; readonly output: () => string } {
  const child = spawn(`${BIN}/picket`, ['demo', ...args], {
    env: { ...process.env, TMPDIR: temporary },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (data: Buffer) => {
      output += data.toString();
    });
  }
  return { child, output: () => output };
}

test('npm run demo runs the scenario, prints its times as JSON and cleans up', {
  timeout: 150_000,
}, async () => {
  const { code, stdout, stderr } = await run(['npm', 'run', '--silent', 'demo', '--', '--json'], {
    cwd: ROOT,
    // Otherwise npm queries its registry for a newer version of itself.
    env: { TMPDIR: temporary, npm_config_update_notifier: 'false' },
    timeout: 120_000,
  });
  // A step has timed out, or a daemon was fenced because it stalled for the demo's deadtime of one second.
  if (/the demo failed: .*(timed out after|killed by SIGKILL)/.test(stderr))
    throw missedDeadline(new Error(stdout + stderr));
  expect(code, stdout + stderr).toBe(0);
  const lines = stdout.trimEnd().split('\n');
  const result = JSON.parse(lines.at(-1) ?? '') as DemoOutcome;
  expect(result.ok).toBe(true);
  expect(result.deadtimeMs).toBe(1_000);
  expect(result.detectedMs).toBeLessThan(result.fencedMs);
  expect(Object.keys(result.startedMs)).toEqual(['service:shop', 'service:mail']);
  for (const ms of Object.values(result.startedMs)) expect(ms).toBeGreaterThanOrEqual(result.fencedMs);
  for (const [service, ms] of Object.entries(result.failedBackMs))
    expect(ms).toBeGreaterThan(result.startedMs[service] ?? 0);
  // The node's kernel reports the closed port, which makes the node suspect unless it is already late.
  expect(stdout).toMatch(/peer\.(suspect|late)/);
  for (const word of ['peer.dead', 'fence.succeeded', 'service.started', 'RUNS ON'])
    expect(stdout).toContain(word);
  expect(leftovers()).toEqual([]);
  // npm keeps its own cache there.
  expect(readdirSync(temporary).filter((name) => name !== 'node-compile-cache')).toEqual([]);
});

ifThorough(test)('Ctrl-C during the demo cleans up everything', async () => {
  const { child, output } = start();
  await until(
    'the first service',
    () => (output().includes('service.started') ? true : undefined),
    60_000,
    output,
  );
  const ended = new Promise<number | null>((resolve) => child.once('exit', resolve));
  child.kill('SIGINT');
  expect(await ended).toBe(130);
  expect(leftovers()).toEqual([]);
  expect(readdirSync(temporary)).toEqual([]);
});

test('a killed demo leaves nothing running', async () => {
  const { child, output } = start();
  await until(
    'the first service',
    () => (output().includes('service.started') ? true : undefined),
    60_000,
    output,
  );
  child.kill('SIGKILL');
  await until('all processes and files are gone', () =>
    leftovers().length === 0 && readdirSync(temporary).length === 0 ? true : undefined,
  );
});

ifThorough(test)('--keep leaves the cluster running, and the commands it shows work', async () => {
  const { child, output } = start('--keep');
  const socket = await until('the hint', () => /PICKET_SOCKET=(\S+)/.exec(output())?.[1], 90_000, output);
  const picket = (...args: readonly string[]) =>
    run([`${BIN}/picket`, ...args], {
      env: { PICKET_SOCKET: socket },
      timeout: 60_000,
    });
  const status = await picket('status', '--json');
  expect(status.code, status.stderr).toBe(0);
  expect(JSON.parse(status.stdout)).toMatchObject({ cluster: 'demo', state: 'member' });

  const { origin, hash } = new URL(/Web page: (\S+)/.exec(output())?.[1] ?? '');
  const headers = { 'content-type': 'application/json', origin };
  const body = JSON.stringify({ token: hash.slice(1) });
  const session = await fetch(`${origin}/session`, { method: 'POST', headers, body });
  expect(await session.json()).toMatchObject({ right: 'command' });

  // The simulated power switch works: a fenced node powers off, boots again and rejoins.
  const fenced = await picket('fence', 'node1', '--yes');
  expect(fenced.code, fenced.stdout + fenced.stderr).toBe(0);
  await until(
    'node1 as a member again',
    async () => {
      const { view } = JSON.parse((await picket('status', '--json')).stdout) as Partial<StatusDocument>;
      return (view?.epoch ?? 0) > 3 && view?.members.length === 2 ? true : undefined;
    },
    40_000,
    output,
  );
  const ended = new Promise<number | null>((resolve) => child.once('exit', resolve));
  child.kill('SIGINT');
  await ended;
  expect(leftovers()).toEqual([]);
});
