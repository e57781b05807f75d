/** Faults of the standby that only libvirt and QEMU detect, on two hosts with a real systemd. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { SCRATCH } from '#src/libvirt/stand-in-name.ts';
import { installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { failoverDomain, LONG_DEADTIME } from '#test/lab/picket.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const packages = missing === undefined ? await obtainLibvirtUnits().catch(() => undefined) : undefined;

const QEMU = '/usr/bin/qemu-system-x86_64';
const SERIAL = '/dev/serial/by-id/usb-radio';
const BASE = '/var/lib/template.raw';
const DEFINE_FILTER = `echo "<filter name='dmz-rules'/>" | virsh nwfilter-define /dev/stdin`;
const PLUG_SERIAL = `mkdir -p /dev/serial/by-id; ln -s /dev/ptmx ${SERIAL}`;
const CREATE_BASE = `truncate -s 1M ${BASE}`;

let hosts: SystemdHosts;
let machine = '';

/** What each guest needs from its host. */
const DEVICES = {
  web: () => '',
  radio: () => `<serial type='dev'><source path='${SERIAL}'/><target port='1'/></serial>`,
  dmz: () =>
    "<interface type='bridge'><source bridge='br7'/><model type='virtio'/><rom enabled='no'/><filterref filter='dmz-rules'/></interface>",
  thin: (shared: string) =>
    `<disk type='file' device='cdrom'><driver name='qemu' type='qcow2'/><source file='${shared}/thin.qcow2'/><target dev='hdc'/><readonly/></disk>`,
};

async function shows(...patterns: readonly RegExp[]): Promise<void> {
  await hosts.statusWhen(
    'n1',
    `a readiness with ${patterns.join(', ')}`,
    ({ readiness }) => patterns.every((pattern) => pattern.test(JSON.stringify(readiness ?? {}))),
    120_000,
  );
}

const READY = /^\{"state":"ready"/;
const UNKNOWN = /^\{"state":"unknown"/;
const output = (line: string): Promise<string> =>
  hosts.shell('n1', `(${line}) 2>&1 || true`, { timeout: 120_000 });

describe.skipIf(packages === undefined)('trial starts on the standby', () => {
  beforeAll(async () => {
    if (packages === undefined) return;
    machine =
      execFileSync(QEMU, ['-M', 'help'], { encoding: 'utf8' }).match(/pc-i440fx-\d\.\d(?= )/g)?.[3] ?? '';
    const files: string[] = [];
    hosts = await createSystemdHosts(async (lab) => {
      const libvirt = await installLibvirt(lab);
      for (const [name, device] of Object.entries(DEVICES)) {
        const { xmlFile } = await libvirt.addGuest(name);
        const xml = readFileSync(xmlFile, 'utf8').replace('</devices>', `${device(lab.shared)}$&`);
        writeFileSync(xmlFile, name === 'web' ? xml.replace("machine='pc'", `machine='${machine}'`) : xml);
        files.push(xmlFile);
      }
    });
    await installLibvirtUnits(hosts, packages);
    for (const node of hosts.lab.nodes)
      await hosts.shell(node, 'ip link add br7 type bridge; ip link set br7 up');
    await hosts.shell(
      'n1',
      `${DEFINE_FILTER}; ${PLUG_SERIAL}; ${CREATE_BASE}
       qemu-img create -f qcow2 -F raw -b ${BASE} ${hosts.lab.shared}/thin.qcow2
       ${files.map((file) => `virsh define ${file}`).join('\n')}`,
    );
    const guests = Object.keys(DEVICES).map(
      (name) => `<vm name="${name}" domain="n1" migrate_transport="tcp"/>`,
    );
    await startPicket(hosts, {
      name: 'trials',
      timing: { keepalive: '500ms', warntime: '5s', deadtime: LONG_DEADTIME, initdead: '60s' },
      rm: `<rm on_network_loss="ignore"><failoverdomains>${failoverDomain('n1', ['n1', 'n2'])}</failoverdomains>${guests.join('')}</rm>`,
    });
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      console.error(await output('picket status --all'), await hosts.lastOutput());
  });
  afterAll(() => hosts?.lab.destroy());

  test('report a missing serial adapter, network filter and base image, and their repair', async () => {
    await shows(/usb-radio/, /dmz-rules/, /template\.raw/);
    await hosts.shell('n2', `${DEFINE_FILTER}; ${PLUG_SERIAL}; ${CREATE_BASE}`);
    await shows(READY);
    expect(await output('picket status')).toContain('Trial starts: 4 passed');
    expect(await output('picket why web')).toContain('web passed a trial start on n2');
  }, 300_000);

  test('report an upgrade of QEMU that drops a machine type, and refute the migration that it failed', async () => {
    const rename = (from: string, to: string): Promise<string> =>
      hosts.shell('n2', `sed -i 's/${from}/${to}/g' ${QEMU}; systemctl restart libvirtd`);
    await rename(machine, 'pc-i440fx-0.0');
    await shows(/"not-ready"/, new RegExp(machine));
    expect(await output('picket status --check')).toContain('PICKET WARNING');
    await output('picket move web n2');
    expect(await output('picket why web')).toContain('migration to n2 failed');

    await rename('pc-i440fx-0.0', machine);
    expect(await output('picket doctor web')).not.toContain(machine);
    await shows(READY);
    await expect.poll(() => hosts.shell('n2', 'virsh list --name'), { timeout: 60_000 }).toMatch(/^\s*$/);
  }, 300_000);

  test('are unknown after their process was killed, leave no stand-in, and resume', async () => {
    // The hook holds the trial that the restart of libvirt causes.
    const hook = `#!/bin/sh
      [ "$1 $2" = 'picket-stand-in started' ] || exit 0
      rm "$0"; touch /run/held; while [ -e /run/held ]; do sleep 0.1; done`;
    await hosts.write('n2', '/etc/libvirt/hooks/qemu.d/hold', hook, 0o755);
    await hosts.shell('n2', 'systemctl restart libvirtd');
    await expect.poll(() => hosts.shell('n2', 'ls /run/held'), { timeout: 90_000 }).toBe('/run/held');
    const pid = await hosts.shell('n2', 'pgrep -x picket-reporter');
    await hosts.shell(
      'n2',
      `kill -STOP ${pid}; ls ${SCRATCH}; echo trials >/run/picket/reporter-part; kill -KILL ${pid}; rm /run/held`,
    );
    await expect.poll(() => hosts.shell('n2', `virsh list --name; ls ${SCRATCH} || true`)).toBe('');
    await shows(UNKNOWN, /on n2, the checks of the guests are not running/);
    for (const node of hosts.lab.nodes)
      await hosts.statusWhen(node, 'unknown trials', ({ services }) =>
        services.every(({ trials }) => trials?.[0]?.state === 'unknown'),
      );
    expect(await output('picket doctor web')).toMatch(/the guest check \(trial starts\) failed/);
    await shows(READY);
  }, 300_000);

  test('are unknown while the core runs alone, which prevents no migration', async () => {
    const { MainPID } = await hosts.unit('n2', 'picket', 'MainPID');
    await hosts.shell(
      'n2',
      `for crash in 1 2 3; do date +%s; done >/run/picket/crashes; kill -KILL ${MainPID}`,
    );
    await shows(UNKNOWN, /on n2, the .* are not running/);
    await expect.poll(() => output('picket why web')).toContain('web cannot be tested on n2');
    await hosts.shell('n1', 'picket move web n2', { timeout: 120_000 });
  }, 300_000);
});
