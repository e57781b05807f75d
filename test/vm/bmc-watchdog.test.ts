/** `<bmc_timer>` through the kernel's /dev/ipmi0, next to the chipset's watchdog without a lease (docs/watchdog.md). */
import { rm, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { hangFile } from '#test/lab/bmc.ts';
import { until } from '#test/lab/until.ts';
import { eventOf, PREFER_N2, sendToBmc } from './bmc-timer.ts';
import {
  bootTogether,
  createVmCluster,
  lastConsoles,
  ownerOf,
  POLL_MS,
  statusWhen,
  together,
  WAIT_MS,
} from './cluster.ts';
import type { VmLab } from './lab.ts';

const OWN_TIMER = /SMS\/OS.*Started\/Running.*No action.*Initial Countdown: +60\.0 sec/s;
/** A daemon must start within this time. */
const TIMEOUT_S = 120;

let lab: VmLab;
let boots: Readonly<Record<string, string>>;

beforeAll(async () => {
  const more = `<bmc_timer/><watchdog timeout="${TIMEOUT_S}s"/>`;
  lab = await createVmCluster({ rm: PREFER_N2, more, agent: 'fence_ipmi', localBmc: true });
  boots = await bootTogether(lab);
  await statusWhen(lab, 'n1', 'web on n2', (status) => ownerOf(status, 'web') === 'n2');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(async () => lab?.destroy());

const timerOf = (node: string): Promise<string> => sendToBmc(lab, node, 'mc watchdog get');
const driver = async (node: string, name: string): Promise<string> =>
  (await lab.must(node, ['cat', `/sys/class/watchdog/watchdog0/${name}`])).trim();
const signalDaemon = (node: string, signal: string): Promise<string> =>
  lab.must(node, ['systemctl', 'kill', '--kill-whom=main', `--signal=${signal}`, 'picket']);
const isUsed = ({ timing }: StatusDocument, node: string): boolean =>
  timing?.failover?.find((one) => one.node === node)?.bmcWatchdog === 'yes';

function timerRuns(node: string): Promise<true> {
  const check = async (): Promise<true | undefined> => OWN_TIMER.test(await timerOf(node)) || undefined;
  return until(`the timer of ${node}`, check, WAIT_MS, undefined, POLL_MS);
}

test('the peer reads a timer without an action, and the chipset keeps /dev/watchdog', async () => {
  await statusWhen(lab, 'n1', 'both timers', (status) => lab.nodes.every((node) => isUsed(status, node)));
  const timer = await timerOf('n2');
  expect(timer).toMatch(OWN_TIMER);
  expect(timer).toMatch(/Logging: +Off.*Pre-timeout interrupt: +None/s);
  expect((await eventOf(lab, 'n2', 'watchdog.armed')).data).toMatchObject({ identity: 'i6300ESB timer' });
  expect([await driver('n2', 'state'), await driver('n2', 'timeout')]).toEqual(['active', String(TIMEOUT_S)]);
});

test('the timer is set again after it was changed', async () => {
  await sendToBmc(lab, 'n2', 'mc watchdog off');
  expect(await timerRuns('n2')).toBe(true);
});

test('a BMC that hangs causes a warning and no reset, and is used again when it recovers', async () => {
  const since = Date.now();
  const hang = hangFile({ lab: lab.directory, node: 'n2' });
  await writeFile(hang, '');
  const failed = await eventOf(lab, 'n2', 'watchdog.timer-failed', since);
  console.log(`figure: the hang was reported after ${failed.at - since} ms: ${failed.message}`);
  await statusWhen(lab, 'n1', 'the withdrawal', (status) => !isUsed(status, 'n2'));
  const hasExpired = async (): Promise<true | undefined> =>
    /Is: +Stopped/.test(await timerOf('n2')) || undefined;
  await until('the expiry', hasExpired, WAIT_MS, undefined, POLL_MS);
  await rm(hang);
  await statusWhen(lab, 'n1', 'the recovery', (status) => isUsed(status, 'n2'));
  expect(await timerOf('n2')).toMatch(OWN_TIMER);
  expect(await lab.reach('n2')).toBe(boots['n2']);
  expect(await lab.orders('n2')).toEqual([]);
});

test('the host with the lower fencing priority skips the fence delay for a dead peer', async () => {
  const killed = await lab.kill('n2');
  const skipped = await eventOf(lab, 'n1', 'fence.delay-skipped', killed);
  console.log(`figure: ${skipped.at - killed} ms after the death: ${skipped.message}`);
  await statusWhen(lab, 'n1', 'web on n1', (status) => ownerOf(status, 'web') === 'n1');
  expect((await lab.orders('n2'))[0]?.order).toBe('set power 0');
  await lab.reach('n2', boots['n2']);
  await together(lab);
  await timerRuns('n2');
});

test('a clean stop stops the timer, and disarms the watchdog', async () => {
  await lab.must('n2', ['systemctl', 'stop', 'picket'], { timeout: WAIT_MS });
  expect(await timerOf('n2')).toMatch(/Watchdog Timer Is: +Stopped/);
  expect(await driver('n2', 'state')).toBe('inactive');
});

test("another program's watchdog is reported, and neither changed nor fed", async () => {
  // The timer use is "OS load", with a hard reset after 3,000 s.
  await sendToBmc(lab, 'n2', 'raw 6 0x24 3 1 0 0 0x30 0x75');
  await sendToBmc(lab, 'n2', 'mc watchdog reset');
  const since = Date.now();
  await lab.must('n2', ['systemctl', 'start', 'picket'], { timeout: WAIT_MS });
  const failed = await eventOf(lab, 'n2', 'watchdog.timer-failed', since);
  expect(failed.message).toContain('another program or the firmware');
  const elapsed = (Date.now() - since) / 1_000;
  const timer = await timerOf('n2');
  expect(timer).toMatch(/OS Load.*Started\/Running.*Hard Reset/s);
  expect(Number(/Present Countdown: +([\d.]+)/.exec(timer)?.[1])).toBeLessThan(3_001 - elapsed);
});

test('a killed daemon is restarted in time to feed the watchdog, and a hung one has its host reset', async () => {
  // The peer would fence n1 before the watchdog expires.
  await lab.must('n2', ['systemctl', 'stop', 'picket'], { timeout: WAIT_MS });
  await statusWhen(lab, 'n1', 'web on n1', (status) => ownerOf(status, 'web') === 'n1');
  const machine = await lab.machineEvents('n1');
  onTestFinished(() => machine.close());
  // Otherwise systemd would restart the hung daemon before this long timeout expires.
  await lab.must('n1', [
    ...['sh', '-ec'],
    "printf '[Service]\\nWatchdogSec=0\\n' >/etc/systemd/system/picket.service.d/unwatched.conf; systemctl daemon-reload",
  ]);
  await signalDaemon('n1', 'KILL');
  await lab.must('n1', ['sleep', String(TIMEOUT_S + 5)]);
  expect(machine.seen.map(({ event }) => event)).not.toContain('WATCHDOG');
  expect(await driver('n1', 'state')).toBe('active');

  await signalDaemon('n1', 'STOP');
  expect((await machine.wait('WATCHDOG', WAIT_MS)).data).toEqual({ action: 'reset' });
  await machine.wait('RESET', WAIT_MS);
  expect(await lab.orders('n1')).toEqual([]);
});
