/** The watchdog device, simulated by a regular file or a named pipe. */
import { execFileSync, spawn } from 'node:child_process';
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { createFiles } from '#src/host/files.ts';
import { createWatchdogs } from '#src/host/watchdog/watchdog.ts';
import {
  configureDriver,
  driverFacts,
  refuseIdle,
  stopsOnClose,
} from '#src/host/watchdog/watchdog-driver.ts';

let directory = '';
let device = '';
const ran: string[] = [];
const watchdogs = createWatchdogs({
  run: async ({ file }) => {
    ran.push(file);
    return { kind: 'not-started', reason: 'not here' };
  },
});

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'picket-watchdog-'));
  device = `${directory}/watchdog`;
  ran.length = 0;
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
});

it('each keepalive writes one byte, and only a disarming close writes V', async () => {
  await writeFile(device, '');
  const first = await watchdogs.open(device, 10_000, false);
  await first.feed(Infinity);
  await first.feed(Infinity);
  await first.close(false);
  await first.feed(Infinity);
  expect(await readFile(device, 'latin1')).toBe('\0\0');
  const second = await watchdogs.open(device, 10_000, true);
  await second.feed(Infinity);
  await second.close(true);
  await second.close(true);
  expect(await readFile(device, 'latin1')).toBe('\0\0\0V');
  expect([second.isFile, second.timeout, second.nowayout]).toEqual([true, 10_000, false]);
  expect(ran).toEqual([]);
});

/** Turns the device into a full pipe, so that a write blocks. Returns a function that unblocks it. */
function blockDevice(): () => void {
  execFileSync('mkfifo', [device]);
  const fd = openSync(device, constants.O_RDWR | constants.O_NONBLOCK);
  const chunk = Buffer.alloc(4_096);
  expect(() => {
    for (;;) writeSync(fd, chunk);
  }).toThrow('EAGAIN');
  // If the write blocks this thread, the reader ends the block, so that the test fails instead of hanging.
  const reader = spawn('sh', ['-c', 'sleep 30; exec cat "$0"', device], { stdio: 'ignore', detached: true });
  onTestFinished(() => {
    if (reader.pid !== undefined) process.kill(-reader.pid, 'SIGKILL');
    closeSync(fd);
  });
  return () => void readSync(fd, Buffer.alloc(16 * chunk.length));
}

it('a blocked write delays neither this thread nor durable writes, and a feed that has expired is dropped', async () => {
  const unblock = blockDevice();
  const watchdog = await watchdogs.open(device, 10_000, false);
  let isFed = false;
  const blocked = (async () => {
    isFed = await watchdog.feed(Infinity);
  })();
  const late = watchdog.feed(1);
  await createFiles().writeDurably(`${directory}/ledger`, Buffer.from('stored'));
  await sleep(2);
  expect(await Promise.race([blocked, sleep(0, 'pending')])).toBe('pending');
  unblock();
  await blocked;
  expect([isFed, await late]).toEqual([true, false]);
  await watchdog.close(false);
});

it('a missing device is not created', async () => {
  await expect(watchdogs.open(device, 10_000, false)).rejects.toMatchObject({ code: 'ENOENT' });
  await expect(stat(device)).rejects.toThrow('ENOENT');
});

it('a directory or a regular file under /dev is rejected', async () => {
  await expect(watchdogs.open(directory, 10_000, false)).rejects.toMatchObject({ code: 'ENOTTY' });
  const leftover = `/dev/shm/picket-watchdog-${process.pid}`;
  await writeFile(leftover, '');
  onTestFinished(() => rm(leftover, { force: true }));
  await expect(watchdogs.open(leftover, 10_000, false)).rejects.toMatchObject({ code: 'ENOTTY' });
});

it('a character device without driver information is configured with wdctl, unless it is already running', async () => {
  await expect(watchdogs.open('/dev/null', 10_000, false)).rejects.toThrow(
    'cannot set the timeout of /dev/null to 10 s: wdctl (from util-linux) is missing',
  );
  expect(ran).toEqual(['wdctl']);
  const running = await watchdogs.open('/dev/null', 10_000, true);
  await running.feed(Infinity);
  await running.close(false);
  expect(ran).toEqual(['wdctl']);
});

/** What Linux 6.1 has in /sys, with the BMC that QEMU emulates. */
const IPMI = {
  'module/ipmi_watchdog/parameters/timeout': '17',
  'module/ipmi_watchdog/parameters/nowayout': 'Y',
};
const softdog = (name: string): Record<string, string> => ({
  [`class/watchdog/${name}/identity`]: 'Software Watchdog',
  [`class/watchdog/${name}/timeout`]: '60',
  [`class/watchdog/${name}/nowayout`]: '0',
});
const OF_THE_BMC = { identity: 'IPMI', timeout: 17_000, isBmc: true, nowayout: true };
const OF_SOFTDOG = { identity: 'Software Watchdog', timeout: 60_000, isBmc: false, nowayout: false };

it.each([
  ['watchdog', 'ipmi_watchdog was loaded first', { ...IPMI, ...softdog('watchdog1') }, OF_THE_BMC],
  ['watchdog1', 'ipmi_watchdog was loaded first', { ...IPMI, ...softdog('watchdog1') }, OF_SOFTDOG],
  ['watchdog', 'another driver was loaded first', { ...IPMI, ...softdog('watchdog0') }, OF_SOFTDOG],
])('identifies /dev/%s when %s', async (name, _, files, facts) => {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(`${directory}/${path}`), { recursive: true });
    await writeFile(`${directory}/${path}`, `${text}\n`);
  }
  expect(driverFacts(name, directory)).toEqual(facts);
});

it.each([
  [{ nowayout: '0', options: '0x8180' }, undefined, false],
  [{ nowayout: '0', options: '0x8080' }, undefined, true],
  [{ nowayout: '1', options: '0x8080' }, undefined, false],
  [{ nowayout: '0' }, 'active', false],
  [{ nowayout: '0' }, 'inactive', true],
  [{}, undefined, false],
])(
  'a driver with %j, whose state after a trial close is %s, stops on close: %s',
  async (files, state, stops) => {
    const own = `${directory}/class/watchdog/watchdog0`;
    await mkdir(own, { recursive: true });
    for (const [name, text] of Object.entries(files)) await writeFile(`${own}/${name}`, `${text}\n`);
    const close = (): Promise<void> =>
      state === undefined ? expect.unreachable() : writeFile(`${own}/state`, `${state}\n`);
    expect(await stopsOnClose('watchdog', close, directory)).toBe(stops);
  },
);

/** Configures a model of hpwdt, which starts with a pretimeout of 9 s. Only the given options of wdctl can clear it. */
async function configureHpe(...clearedBy: readonly string[]) {
  const own = `${directory}/class/watchdog/watchdog0`;
  const driver = { timeout: 30, pretimeout: 9 };
  await mkdir(own, { recursive: true });
  await writeFile(`${own}/pretimeout`, '9\n');
  async function run({ args: [option = '', value] }: { args: readonly string[] }) {
    if (option === '--settimeout') driver.timeout = Number(value);
    if (clearedBy.includes(option) && Number(value) <= (option === '--settimeout' ? 9 : 0))
      driver.pretimeout = 0;
    await writeFile(`${own}/pretimeout`, `${driver.pretimeout}\n`);
    return { kind: 'exited', code: 0, stdout: '', stderr: '' };
  }
  await configureDriver(
    { run } as unknown as Commands,
    { device, name: 'watchdog', timeout: 10_000 },
    directory,
  );
  return driver;
}

it.each(['--setpretimeout', '--settimeout'])('a pretimeout is cleared with wdctl %s', async (option) => {
  expect(await configureHpe(option)).toEqual({ timeout: 10, pretimeout: 0 });
});

it('a watchdog whose pretimeout remains is refused, unless it cannot be stopped', async () => {
  await expect(configureHpe()).rejects.toThrow('could panic the host 9 s before the timeout');
  await writeFile(`${directory}/class/watchdog/watchdog0/nowayout`, '1\n');
  expect(await configureHpe()).toEqual({ timeout: 10, pretimeout: 9 });
});

it('a BMC timer whose action is none is rejected', async () => {
  const action = `${directory}/module/ipmi_watchdog/parameters/action`;
  await mkdir(dirname(action), { recursive: true });
  await writeFile(action, 'reset\n');
  refuseIdle('watchdog', directory);
  await writeFile(action, 'none\n');
  expect(() => refuseIdle('watchdog', directory)).toThrow('load the module with action=reset');
});

it('a device that opens but rejects keepalives, as with a failed BMC, is not armed', async () => {
  await expect(watchdogs.open('/dev/full', 10_000, true)).rejects.toThrow('feed the watchdog /dev/full');
});
