/** The BMC timer as `<watchdog>`, fed through the kernel's ipmi_watchdog and read over the network (docs/watchdog.md). */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { partition } from '#test/lab/faults.ts';
import { until } from '#test/lab/until.ts';
import { eventOf, PREFER_N2, sendToBmc } from './bmc-timer.ts';
import {
  boot,
  createVmCluster,
  lastConsoles,
  ownerOf,
  startPicket,
  statusWhen,
  together,
  WAIT_MS,
} from './cluster.ts';
import type { VmLab } from './lab.ts';

const TIMEOUT_S = 90;
/** The time allowed for reading a past event. */
const PAST_MS = 60_000;
const LOAD_DRIVER =
  'echo ipmi_watchdog >/etc/modules-load.d/ipmi-watchdog.conf; modprobe ipmi_watchdog; sync';

let lab: VmLab;
let boots: Record<string, string>;

beforeAll(async () => {
  const more = `<watchdog timeout="${TIMEOUT_S}s"/>`;
  lab = await createVmCluster({
    rm: PREFER_N2,
    more,
    agent: 'fence_ipmi',
    bmcWatchdog: true,
    later: true,
    restartHold: `${TIMEOUT_S - 5}s`,
  });
  boots = { ...(await boot(lab)) };
  for (const node of lab.nodes) await lab.must(node, ['sh', '-ec', LOAD_DRIVER]);
  await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
  await together(lab);
  await statusWhen(lab, 'n1', 'web on n2', (status) => ownerOf(status, 'web') === 'n2');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(async () => lab?.destroy());

const timerOf = (node: string): Promise<string> => sendToBmc(lab, node, 'mc watchdog get');

async function comesBack(node: string): Promise<void> {
  boots[node] = await lab.reach(node, boots[node]);
  await together(lab);
}

test('the daemon arms the watchdog with the timeout from cluster.xml, and the peer can read it', async () => {
  expect((await eventOf(lab, 'n2', 'watchdog.armed')).data).toEqual({
    identity: 'IPMI',
    timeout: TIMEOUT_S * 1_000,
  });
  const timer = await timerOf('n2');
  expect(timer).toMatch(/SMS\/OS.*Started\/Running.*Hard Reset/s);
  expect(timer).toMatch(new RegExp(`Initial Countdown: +${TIMEOUT_S}\\.0 sec`));
});

test('the watchdog keeps running while the daemon restarts', async () => {
  const since = Date.now();
  await lab.must('n2', ['systemctl', 'restart', 'picket'], { timeout: WAIT_MS });
  expect((await eventOf(lab, 'n2', 'watchdog.armed', since)).data).toMatchObject({ identity: 'IPMI' });
  await together(lab);
  expect(await timerOf('n2')).toContain('Started/Running');
  expect(await lab.orders('n2')).toEqual([]);
});

test('the host with the lower fencing priority skips the fence delay for a dead peer', async () => {
  const killed = await lab.kill('n2');
  await eventOf(lab, 'n1', 'fence.succeeded');
  const skipped = await eventOf(lab, 'n1', 'fence.delay-skipped', 0, PAST_MS);
  const dead = await eventOf(lab, 'n1', 'peer.dead', killed);
  await statusWhen(lab, 'n1', 'web on n1', (status) => ownerOf(status, 'web') === 'n1');
  const [off] = await lab.orders('n2');
  expect(off?.order).toBe('set power 0');
  console.log(
    `figure: the fence delay was skipped ${skipped.at - dead.at} ms after the peer was declared dead: ${skipped.message}`,
  );
  await comesBack('n2');
  expect(await timerOf('n2')).toContain('Started/Running');
});

test('when both hosts feed their watchdogs, the one with the higher fencing priority fences first', async () => {
  await lab.setFaults(partition(['n1'], ['n2']));
  const before = (await lab.orders('n2')).length;
  const off = await until('the fence of n2', async () => (await lab.orders('n2'))[before], WAIT_MS);
  expect(off.order).toBe('set power 0');
  await lab.setFaults([]);
  await comesBack('n2');
  expect(await lab.orders('n1')).toEqual([]);
});

test('a daemon that has handed over all services disarms the watchdog when it exits', async () => {
  await lab.must('n2', ['systemctl', 'stop', 'picket'], { timeout: WAIT_MS });
  expect(await timerOf('n2')).toMatch(/Watchdog Timer Is: +Stopped/);
  await lab.must('n2', ['systemctl', 'start', 'picket'], { timeout: WAIT_MS });
  await together(lab);
});

test('a host whose own BMC has failed reports that, and still fences its peer', async () => {
  const since = Date.now();
  await lab.stopBmc('n1');
  const failed = await eventOf(lab, 'n1', 'watchdog.failed', since);
  expect(failed.message).toContain("this host's BMC rejected the attempt to feed");
  // Until its timer expires, n1 appears dead to its peer and therefore yields.
  const hasRunOut = async () => Date.now() > failed.at + TIMEOUT_S * 1_000 || undefined;
  await until('the end of its timer', hasRunOut, WAIT_MS);
  const killed = await lab.kill('n2');
  const fenced = await eventOf(lab, 'n1', 'fence.succeeded', killed);
  console.log(`figure: fenced ${fenced.at - killed} ms after the death`);
  await statusWhen(lab, 'n1', 'a warning', ({ conditions = [] }) =>
    conditions.some(({ code }) => code === 'watchdog.not-armed'),
  );
});
