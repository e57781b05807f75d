/** Verifies the small test BMC with the real ipmitool, because other tests rely on it. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { readBmcWatchdog } from '#src/fencing/drivers/ipmi/index.ts';
import { createCommands } from '#src/host/commands.ts';
import { createWatchdogs } from '#src/host/watchdog/watchdog.ts';
import { agentDirectory } from '#test/fencing/support/agents.ts';
import { smallBmc, type TestBmc } from '#test/fencing/support/small-bmc.ts';
import { realPorts } from '#test/fencing/support/world.ts';

vi.setConfig({ testTimeout: 30_000 });
const SOON = { timeout: 15_000 };
const timer = async (bmc: TestBmc): Promise<string> => (await bmc.ipmitool('mc watchdog get')).stdout;

test.each([3, 17])('ipmitool reads and switches the power with cipher suite %i', async (suite) => {
  const bmc = await smallBmc();
  const power = async (word: string) =>
    (await bmc.ipmitool(`-C ${suite} chassis power ${word}`)).stdout.trim();
  expect(await power('status')).toBe('Chassis Power is on');
  expect(await power('off')).toBe('Chassis Power Control: Down/Off');
  expect(await power('status')).toBe('Chassis Power is off');
  expect(bmc.chassis.orders).toEqual(['power 0']);
  expect(bmc.sessions()).toBe(0);
});

test('ipmitool can only log in with the password and the key', async () => {
  const bmc = await smallBmc({ kg: Buffer.from('abc') });
  expect((await bmc.ipmitool('-k abc chassis power status')).code).toBe(0);
  expect((await bmc.ipmitool('-v -k abc chassis power off', 'wrong')).stderr).toContain(
    'RAKP 2 HMAC is invalid',
  );
  expect((await bmc.ipmitool('-v -k abd chassis power off')).stderr).toContain(
    'invalid integrity check value',
  );
  expect(bmc.chassis.orders).toEqual([]);
});

test('ipmitool sets, starts and stops the watchdog, and Picket reads the same values', async () => {
  const bmc = await smallBmc();
  const read = () => readBmcWatchdog(realPorts(), bmc.ipmi());
  expect((await bmc.ipmitool('mc watchdog reset')).code).not.toBe(0);
  // Set the timer for use by the operating system, with a power cycle after 300 s.
  await bmc.ipmitool('raw 6 0x24 4 3 0 0 0xb8 0x0b');
  expect(await timer(bmc)).toMatch(
    /SMS\/OS.*Stopped.*Power Cycle.*Initial Countdown: +300(\.0)? sec.*Present Countdown: +300/s,
  );
  const set = { kind: 'watchdog', use: 4, action: 3, initialMs: 300_000 };
  expect(await read()).toMatchObject({ ...set, running: false, remainingMs: 300_000 });
  await bmc.ipmitool('mc watchdog reset');
  await expect.poll(() => timer(bmc), SOON).toMatch(/Running.*Present Countdown: +2\d\d/s);
  expect(await read()).toMatchObject({
    ...set,
    running: true,
    remainingMs: expect.toSatisfy((ms: number) => ms < 300_000),
  });
  await bmc.ipmitool('mc watchdog off');
  expect(await read()).toMatchObject({ running: false });
});

test('an expired watchdog resets the host', async () => {
  const bmc = await smallBmc({ watchdogMs: 200 });
  bmc.feed();
  await expect.poll(() => bmc.chassis.orders, SOON).toEqual(['reset 1']);
  expect(await timer(bmc)).toMatch(/Stopped.*Present Countdown: +0/s);
});

test('a host feeds and stops the watchdog through its simulated /dev/watchdog', async () => {
  const directory = await agentDirectory();
  const watchdogFile = `${directory.path}/watchdog`;
  const bmc = await smallBmc({ watchdogFile, watchdogMs: 40_000 });
  onTestFinished(() => directory.remove());
  const device = await createWatchdogs(createCommands()).open(watchdogFile, 40_000, false);
  await device.feed(Infinity);
  await expect.poll(() => timer(bmc), SOON).toMatch(/Running.*Hard Reset.*Initial Countdown: +40/s);
  await device.close(true);
  await expect.poll(() => timer(bmc), SOON).toContain('Stopped');
});
