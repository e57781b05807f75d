/** The watchdog device, simulated by a regular file. */
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { createWatchdogs, driverFacts, refuseIdle } from '#src/host/watchdog.ts';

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
  first.feed();
  first.feed();
  first.close(false);
  first.feed();
  expect(await readFile(device, 'latin1')).toBe('\0\0');
  const second = await watchdogs.open(device, 10_000, true);
  second.feed();
  second.close(true);
  second.close(true);
  expect(await readFile(device, 'latin1')).toBe('\0\0\0V');
  expect([second.isFile, second.timeout, second.nowayout]).toEqual([true, 10_000, false]);
  expect(ran).toEqual([]);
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
  running.feed();
  running.close(false);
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

it('a BMC watchdog whose action is none is rejected', async () => {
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
