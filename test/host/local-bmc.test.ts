/** The commands for the host's own BMC, against the small BMC. test/vm/bmc-watchdog.test.ts covers the kernel's device. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, expect, test } from 'vitest';
import { readBmcWatchdog } from '#src/fencing/drivers/ipmi/index.ts';
import { createLocalBmc } from '#src/host/local-bmc.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { realPorts } from '#test/fencing/support/world.ts';

const directory = mkdtempSync(`${tmpdir()}/picket-ipmi-`);
afterAll(() => rmSync(directory, { recursive: true }));

const COMMANDS = { run: () => new Promise<never>(() => {}) };
const local = createLocalBmc(COMMANDS);

test('a peer reads the timer as one that the operating system runs, without an action', async () => {
  const ipmiDevice = `${directory}/working`;
  const bmc = await smallBmc({ ipmiDevice });
  await expect(local.startTimer(ipmiDevice)).rejects.toThrow('Reset Watchdog Timer (code 0x80)');
  await local.setTimer(ipmiDevice, 90_000);
  await local.startTimer(ipmiDevice);
  const read = await readBmcWatchdog(realPorts(), bmc.ipmi());
  expect(read).toMatchObject({ running: true, use: 4, action: 0, initialMs: 90_000 });
  expect(await local.readTimer(ipmiDevice)).toMatchObject({
    isRunning: true,
    isBySystem: true,
    hasAction: false,
  });
  await local.setTimer(ipmiDevice, 90_000);
  expect(await local.readTimer(ipmiDevice)).toMatchObject({ isRunning: false });
  bmc.feed();
  expect(await local.readTimer(ipmiDevice)).toMatchObject({ isRunning: true, hasAction: true });
});

test('a BMC that hangs causes a timeout', async () => {
  const [ipmiDevice, hangFile] = [`${directory}/hung`, `${directory}/hangs`];
  writeFileSync(hangFile, '');
  await smallBmc({ ipmiDevice, hangFile });
  await expect(createLocalBmc(COMMANDS, 50).readTimer(ipmiDevice)).rejects.toThrow(
    'the BMC does not respond',
  );
});

test.each([
  [`${directory}/missing`, 'ENOENT'],
  ['/dev/missing-ipmi', 'ENOENT'],
  ['/dev/null', 'ENOTTY'],
])('%s is rejected with %s', async (device, code) => {
  await expect(local.readTimer(device)).rejects.toMatchObject({
    code,
    message: expect.stringContaining(device),
  });
});
