/**
 * `picket init` sets up the BMC watchdog on real kernels, and leaves a watchdog that is in use alone. Node.js starts
 * slowly on these hosts, so only the last test runs the command there. The others run its steps over SSH.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { applyBmcWatchdogs, type HostChange, planBmcWatchdogs } from '#src/apps/cli/setup/bmc-watchdogs.ts';
import { BLACKLIST_FILE, LOAD_FILE } from '#src/apps/setup/bmc-watchdog.ts';
import { readInventory } from '#src/apps/setup/inventory.ts';
import type { Shell } from '#src/host/ports.ts';
import { openShell } from '#src/host/shell.ts';
import { BMC_USER } from '#test/lab/bmc.ts';
import { clusterXml, read } from '#test/whatif/support.ts';
import { boot, PASSWORD, WAIT_MS } from './cluster.ts';
import { createVmLab, type VmLab } from './lab.ts';

const CONFIG = read(
  clusterXml().replaceAll('fence_ipmilan', 'fence_ipmi').replaceAll('name="node', 'name="n'),
);

let lab: VmLab;
let boots: Readonly<Record<string, string>>;
let notes: string[] = [];
const shells: Shell[] = [];

const report = (text: string): void => void notes.push(text);
const sh = (node: string, script: string): Promise<string> => lab.must(node, ['sh', '-ec', script]);
const onBoth = (script: string): Promise<string[]> =>
  Promise.all(lab.nodes.map(async (node) => (await sh(node, script)).trim()));
const drivers = (): Promise<string[]> =>
  onBoth('cd /sys/module; echo $(ls -d softdog ipmi_watchdog 2>/dev/null)');

beforeAll(async () => {
  lab = await createVmLab({ password: PASSWORD, bmcWatchdog: true, files: () => ({}) });
  boots = await boot(lab);
  // Without libvirt, a connection to its socket keeps systemd busy.
  await onBoth('rm /usr/bin/virsh');
  // softdog claims /dev/watchdog in the same way as the driver of a chipset.
  await sh('n2', 'modprobe softdog soft_margin=3600');
});
afterAll(async () => {
  for (const shell of shells) shell.close();
  await lab?.destroy();
});

async function plan(): Promise<readonly HostChange[]> {
  const hosts = lab.nodes.map(async (name) => {
    const args = ['-c', `${lab.shell(name).replace(' -t ', ' -T ')} sh`];
    const shell = openShell({ file: 'sh', args, env: { PATH: process.env['PATH'] ?? '' } });
    shells.push(shell);
    return { name, ips: [], reach: name, shell, inventory: await readInventory(shell, WAIT_MS) };
  });
  notes = [];
  return planBmcWatchdogs(CONFIG, await Promise.all(hosts), report);
}

test('a watchdog that is in use is left alone, even if it was opened after the plan was made', async () => {
  const changes = await plan();
  expect(changes, notes.join('\n')).toMatchObject([{ replaces: [] }, { replaces: ['softdog'] }]);
  const holder = await sh('n2', 'exec 3>/dev/watchdog; sleep 3000 >/dev/null 2>&1 & echo $!');
  expect(await applyBmcWatchdogs(changes, report)).toBe(false);
  expect(await drivers()).toEqual(['', 'softdog']);
  expect(await plan()).toEqual([]);
  expect(notes.join('\n')).toContain('n2: sleep is using a watchdog');
  await sh('n2', `kill ${holder.trim()}; until printf V >/dev/watchdog; do sleep 1; done`);
});

test('an unused driver is replaced, and a second run changes nothing', async () => {
  expect(await applyBmcWatchdogs(await plan(), report), notes.join('\n')).toBe(true);
  expect(await drivers()).toEqual(['ipmi_watchdog', 'ipmi_watchdog']);
  const again = await plan();
  expect(again, notes.join('\n')).toMatchObject([{ loads: false }, { loads: false }]);
  expect(await applyBmcWatchdogs(again, report)).toBe(true);
  expect(await sh('n2', `cat ${BLACKLIST_FILE} ${LOAD_FILE}`)).toBe('blacklist softdog\nipmi_watchdog\n');
  for (const text of await onBoth('wdctl /dev/watchdog')) expect(text).toMatch(/Identity: +IPMI/);
});

test('the driver is loaded at boot', async () => {
  await lab.reset('n2');
  await lab.reach('n2', boots['n2']);
  expect(await drivers()).toEqual(['ipmi_watchdog', 'ipmi_watchdog']);
});

test('picket init loads the driver and writes <watchdog>', async () => {
  await onBoth('rm -f /usr/bin/virsh; rmmod ipmi_watchdog');
  const key = await sh(
    'n1',
    `mkdir -p /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cat /root/.ssh/id_ed25519.pub
     echo "n2 $(ssh-keygen -y -f /disk/ssh/host)" >/root/.ssh/known_hosts`,
  );
  await lab.must('n2', ['tee', '-a', '/disk/ssh/authorized'], { input: key });
  const bmcs = lab.nodes.map((node) => `${node}=${lab.bmcAddress(node)}`);
  const login = ['--bmc-user', BMC_USER, '--bmc-password-file', '-', '--bmc-agent', 'fence_ipmi'];
  const { stdout, stderr } = await lab.exec(
    'n1',
    ['picket', 'init', '--node', 'n2', '--bmc', ...bmcs, ...login, '--yes', '--no-start'],
    { input: `${PASSWORD}\n`, timeout: WAIT_MS },
  );
  expect(await drivers(), stderr + stdout).toEqual(['ipmi_watchdog', 'ipmi_watchdog']);
  for (const text of await onBoth('cat /etc/picket/cluster.xml'))
    expect(text).toContain('<watchdog timeout="60s"/>');
});
