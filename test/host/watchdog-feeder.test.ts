/** The real feeder process, with a regular file as its device. Each byte feeds the watchdog, and V disarms it. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Commands, errorMessage, type ProcessId, type Watchdog } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createWatchdogs } from '#src/host/watchdog/watchdog.ts';
import { run } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';

const clock = createClock();
const FOREVER = (): number => clock.now() + 3_600_000;

async function fixture() {
  const runDirectory = await mkdtemp(join(tmpdir(), 'picket-feeder-'));
  const device = `${runDirectory}/watchdog`;
  await writeFile(device, '');
  const real = createCommands();
  const feeders: ProcessId[] = [];
  const commands: Commands = {
    ...real,
    async launch(...args) {
      const feeder = await real.launch(...args);
      feeders.push(feeder);
      return feeder;
    },
  };
  onTestFinished(async () => {
    for (const feeder of feeders) real.signalGroup(feeder, 'SIGKILL');
    await rm(runDirectory, { recursive: true, force: true });
  });
  const fed = (): Promise<string> => readFile(device, 'latin1');
  return {
    runDirectory,
    device,
    fed,
    running: () => feeders.filter((feeder) => real.alive(feeder)),
    /** Each call represents a new daemon. */
    open: (running: boolean, leaseEnd = FOREVER): Promise<Watchdog> =>
      createWatchdogs(commands, undefined, { commands, clock, runDirectory }).open(
        device,
        2_000,
        running,
        leaseEnd,
      ),
    async feedings(more: number): Promise<void> {
      const before = (await fed()).length;
      await until(`${more} feedings`, async () => (await fed()).length >= before + more || undefined);
    },
  };
}

function failureOf(watchdog: Watchdog): Promise<string> {
  return until('the failure', () => watchdog.feed(0).then(() => undefined, errorMessage));
}

/** The number of reads by the process. The feeder reads the deadline once in each round. */
async function readsOf(pid: number | undefined): Promise<number> {
  return Number(/^syscr: (\d+)/m.exec(await readFile(`/proc/${pid}/io`, 'latin1'))?.[1]);
}

test('the feeder outlives its daemon, and the next daemon takes it over and disarms it', async () => {
  const { open, feedings, running, fed } = await fixture();
  await (await open(false)).close(false);
  const feeders = running();
  await feedings(2);
  const next = await open(true);
  expect([next.isFile, next.timeout, await next.feed(0)]).toEqual([true, 2_000, true]);
  expect(running()).toEqual(feeders);
  await next.close(true);
  expect(running()).toEqual([]);
  expect(await fed()).toMatch(/V$/);
});

test('the package can be removed only after the watchdog has been disarmed', async () => {
  const { open, runDirectory } = await fixture();
  // The script must not reach the files or the systemd of this host.
  const functions = (await readFile('packaging/package/functions.sh', 'utf8')).replaceAll(
    /\/run\/picket|(?=\/(?:run|etc|usr|var)\/)/g,
    runDirectory,
  );
  const remove = () => run(['sh', '-ec', `${functions}\nleave`]);
  await (await open(false)).close(false);
  expect(await remove()).toMatchObject({ code: 1, stderr: expect.stringContaining('still armed') });
  await (await open(true)).close(true);
  expect(await remove()).toMatchObject({ code: 0, stderr: '' });
});

test('the feeder writes nothing after the lease has ended, until it is renewed', async () => {
  const { open, feedings, running, fed } = await fixture();
  let end = FOREVER();
  const watchdog = await open(false, () => end);
  const rounds = async (more: number): Promise<void> => {
    const reads = (): Promise<number> => readsOf(running()[0]?.pid);
    const before = await reads();
    await until(`${more} rounds`, async () => (await reads()) >= before + more || undefined);
  };
  end = clock.now();
  await watchdog.feed(0);
  await rounds(2);
  const before = await fed();
  await rounds(3);
  expect(await fed()).toBe(before);
  end = FOREVER();
  await watchdog.feed(0);
  await feedings(1);
  await watchdog.close(false);
});

test.each([
  ['SIGKILL', /exited$/],
  ['SIGSTOP', /stalled and was killed$/],
])('a feeder that receives %s is reported and replaced', async (signal, message) => {
  const { open, feedings, running } = await fixture();
  const watchdog = await open(false);
  for (const { pid } of running()) process.kill(pid, signal);
  expect(await failureOf(watchdog)).toMatch(message);
  await watchdog.close(false);
  await until('the feeder to exit', () => running().length === 0 || undefined);
  await (await open(true)).close(false);
  await feedings(1);
});

test('a new feeder does not open the device without a lease', async () => {
  const { open, running, fed } = await fixture();
  await (await open(false)).close(true);
  const before = await fed();
  await expect(open(true, () => clock.now())).rejects.toThrow('cannot start the feeder');
  expect([await fed(), running()]).toEqual([before, []]);
});

test('of two feeders that start concurrently, one exits', async () => {
  const { open, running } = await fixture();
  await (await open(false)).close(true);
  const results = await Promise.all(
    [open(true), open(true)].map((one) => one.then(({ close }) => close(false), errorMessage)),
  );
  expect(results).toContain('cannot start the feeder: another feeder is running');
  expect(running()).toHaveLength(1);
});

test("the feeder's system error reaches the daemon", async () => {
  const { open, device } = await fixture();
  await (await open(false)).close(true);
  await rm(device);
  await expect(open(true)).rejects.toMatchObject({
    code: 'ENOENT',
    message: expect.stringContaining(device),
  });
});
