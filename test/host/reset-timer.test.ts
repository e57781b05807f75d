/** The real process that resets a host in software, with a regular file in place of sysrq-trigger. */
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import type { Commands, ProcessId } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createResetTimer } from '#src/host/watchdog/reset-timer.ts';

const clock = createClock();
/** Any character device is treated as a real watchdog. */
const DEVICE = '/dev/null';
const HOUR = 3_600_000;

async function fixture(trigger = 'sysrq') {
  const runDirectory = await mkdtemp(`${tmpdir()}/picket-reset-`);
  const sysrq = `${runDirectory}/${trigger}`;
  const real = createCommands();
  const started: ProcessId[] = [];
  const commands: Commands = {
    ...real,
    async launch(...args) {
      const one = await real.launch(...args);
      started.push(one);
      return one;
    },
  };
  onTestFinished(async () => {
    for (const one of started) real.signalGroup(one, 'SIGKILL');
    await rm(runDirectory, { recursive: true, force: true });
  });
  /** Each call represents a new daemon. */
  const timer = () => createResetTimer({ commands, clock, runDirectory, sysrq });
  return {
    sysrq,
    started,
    timer,
    async arm() {
      timer().set(DEVICE, clock.now() + HOUR);
      await expect.poll(() => existsSync(sysrq) && started.length).toBe(1);
    },
    /** The contents of the trigger once that many processes have exited. */
    async outcome(processes = 1, path = sysrq) {
      await expect.poll(() => started.filter((one) => !real.alive(one))).toHaveLength(processes);
      return readFile(path, 'utf8');
    },
  };
}

test('the next daemon takes the timer over, and the host is reset when it expires', async () => {
  const { arm, timer, outcome, started } = await fixture();
  await arm();
  timer().set(DEVICE, clock.now());
  expect([await outcome(), started.length]).toEqual(['b', 1]);
});

test('a canceled timer resets nothing', async () => {
  const { arm, timer, outcome } = await fixture();
  await arm();
  timer().set(DEVICE, 100 * HOUR);
  expect(timer().due()).toBeCloseTo(100 * HOUR);
  timer().cancel();
  expect([await outcome(), timer().due()]).toEqual(['', undefined]);
});

test('a daemon that may not postpone the reset restarts a killed timer with its previous time', async () => {
  const { arm, timer, outcome, started } = await fixture();
  await arm();
  for (const { pid } of started) process.kill(pid, 'SIGSTOP');
  timer().set(DEVICE, clock.now());
  for (const { pid } of started) process.kill(pid, 'SIGKILL');
  expect(await outcome()).toBe('');
  timer().set(DEVICE, undefined);
  expect(await outcome(2)).toBe('b');
});

test('a plain file as the watchdog never causes a real reset', async () => {
  const { timer, outcome, sysrq } = await fixture();
  const device = `${sysrq}-watchdog`;
  await writeFile(device, '');
  timer().set(device, clock.now());
  expect([await outcome(1, `${device}.reset`), existsSync(sysrq)]).toEqual(['b', false]);
});

test('a kernel without SysRq is reported before the reset is needed', async () => {
  const timer = (await fixture('missing/sysrq')).timer();
  timer.set(DEVICE, clock.now() + HOUR);
  await expect.poll(timer.failure).toContain('picket-reset exited');
});
