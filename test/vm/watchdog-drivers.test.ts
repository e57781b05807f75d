/** How the daemon prepares the kernel's watchdog drivers. One host is enough, because it arms its watchdog before it joins. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventOf } from './bmc-timer.ts';
import { createVmCluster, startPicket, WAIT_MS } from './cluster.ts';
import type { VmLab } from './lab.ts';

let lab: VmLab;

beforeAll(async () => {
  const more = '<watchdog timeout="90s"/>';
  lab = await createVmCluster({ rm: '<rm/>', more, agent: 'fence_ipmi', bmcWatchdog: true, later: true });
  await lab.powerOn('n1');
  await lab.reach('n1');
});
afterAll(async () => lab?.destroy());

const shell = async (script: string): Promise<string> =>
  (await lab.must('n1', ['sh', '-ec', script], { timeout: WAIT_MS })).trim();

test('a listed driver is loaded although it is blacklisted, as on Ubuntu', async () => {
  await shell(`mkdir -p /etc/modprobe.d; echo 'blacklist softdog' >/etc/modprobe.d/blacklist.conf
    echo softdog >/etc/modules-load.d/watchdog.conf; /lib/systemd/systemd-modules-load; test ! -e /dev/watchdog`);
  await startPicket(lab, 'n1');
  expect((await eventOf(lab, 'n1', 'watchdog.armed')).data).toMatchObject({ identity: 'Software Watchdog' });
});

test('the pretimeout is cleared, even if the timeout is already correct', async () => {
  const times = 'cd /sys/module/ipmi_watchdog/parameters; cat timeout pretimeout';
  await shell('systemctl stop picket; rmmod softdog; modprobe ipmi_watchdog timeout=90 pretimeout=9');
  expect(await shell(times)).toBe('90\n9');
  await shell('systemctl start picket');
  await expect
    .poll(() => shell('journalctl -u picket'), { timeout: 120_000, interval: 2_000 })
    .toContain('(IPMI) is armed');
  expect(await shell(times)).toBe('90\n0');
});
