/**
 * `picket init` loads the drivers for the BMC timer on real kernels, next to the chipset's watchdog. Node.js starts
 * slowly on these hosts, so only the last test runs the command there. The others run its steps over SSH.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LOAD_FILE } from '#src/admin/setup/bmc-watchdog.ts';
import { readInventory } from '#src/admin/setup/inventory.ts';
import { applyBmcWatchdogs, type HostChange, planBmcWatchdogs } from '#src/apps/cli/setup/bmc-watchdogs.ts';
import type { Shell } from '#src/base/ports.ts';
import { openShell } from '#src/host/shell.ts';
import { BMC_USER } from '#test/lab/bmc.ts';
import { clusterXml, read } from '#test/whatif/support.ts';
import { boot, PASSWORD, WAIT_MS } from './cluster.ts';
import { createVmLab, type VmLab } from './lab.ts';

const CONFIG = read(
  clusterXml().replaceAll('fence_ipmilan', 'fence_ipmi').replaceAll('name="node', 'name="n'),
);

let lab: VmLab;
let notes: string[] = [];
const shells: Shell[] = [];

const report = (text: string): void => void notes.push(text);
const sh = (node: string, script: string): Promise<string> => lab.must(node, ['sh', '-ec', script]);
const onBoth = (script: string): Promise<string[]> =>
  Promise.all(lab.nodes.map(async (node) => (await sh(node, script)).trim()));
const drivers = (): Promise<string[]> =>
  onBoth('cd /sys/module; echo $(ls -d i6300esb ipmi_devintf ipmi_watchdog 2>/dev/null)');

beforeAll(async () => {
  lab = await createVmLab({ password: PASSWORD, localBmc: true, files: () => ({}) });
  await boot(lab);
  // Without libvirt, a connection to its socket keeps systemd busy.
  await onBoth('rm /usr/bin/virsh');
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

test('a timer that runs with an action prevents the setup, and one without an action does not', async () => {
  await sh('n2', 'ipmitool raw 6 0x24 4 1 0 0 0x30 0x75; ipmitool mc watchdog reset');
  expect(await plan()).toEqual([]);
  expect(notes.join('\n')).toContain('n2: another program or the firmware uses the BMC timer');
  await sh('n2', 'ipmitool mc watchdog off; ipmitool mc watchdog reset');
  expect(await plan()).toHaveLength(2);
});

test('missing drivers are loaded now and at boot, and a second run changes nothing', async () => {
  const changes = await plan();
  await sh('n2', 'rmmod ipmi_devintf ipmi_si');
  for (let run = 0; run < 2; run++)
    expect(await applyBmcWatchdogs(changes, report), notes.join('\n')).toBe(true);
  expect(await drivers()).toEqual(['i6300esb ipmi_devintf', 'i6300esb ipmi_devintf']);
  expect(await sh('n2', `cat ${LOAD_FILE}`)).toBe('ipmi_si\nipmi_devintf\n');
});

test('picket init writes <bmc_timer>, and leaves the watchdog of the chipset alone', async () => {
  await onBoth(`rm ${LOAD_FILE}`);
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
  expect(await drivers(), stderr + stdout).toEqual(['i6300esb ipmi_devintf', 'i6300esb ipmi_devintf']);
  for (const text of await onBoth(`cat ${LOAD_FILE} /etc/picket/cluster.xml`))
    expect(text).toMatch(/ipmi_devintf.*<bmc_timer\/>/s);
});
