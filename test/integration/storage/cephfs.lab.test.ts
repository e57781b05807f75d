/** Three hosts with a pool on CephFS and an adopted guest on RBD. Ceph runs on a fourth host. Each test continues from the previous one. */
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { CEPH_PACKAGES, CEPHFS_PACKAGES, type Ceph, startCeph } from '#test/lab/ceph.ts';
import { type DirectoryPool, directoryPool } from '#test/lab/directory-pool.ts';
import { installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';
import { installPackages } from '#test/runner/packages.ts';
import { skipAfterFailure } from '#test/runner/sequence.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const NODES = ['n1', 'n2', 'n3'];
const ROOT = '/srv/cephfs';
const GUESTS = ['web', 'rbd'];
const DEADLINE = 400_000;

let hosts: SystemdHosts;
let ceph: Ceph;
let pool: DirectoryPool;
const shell = (node: string, lines: string) => hosts.shell(node, lines, { timeout: DEADLINE });

function bmcOptions(...nodes: string[]): string {
  const bmcs = nodes.map((node) => `${node}=${hosts.lab.bmcAddress(node)}`);
  return `--bmc ${bmcs.join(' ')} --bmc-user ${BMC_USER} --bmc-password-file /root/bmc`;
}

async function createHosts(): Promise<void> {
  hosts = await createSystemdHosts(
    async (lab) => void (await (await installLibvirt({ ...lab, nodes: NODES })).addGuest('rbd')),
    [...NODES, 'x'],
  );
  const { lab } = hosts;
  const members = { ...hosts, lab: { ...lab, nodes: NODES } };
  await shell('x', `sed -i /^migration_/d ${lab.directory}/nodes/n?/libvirt/etc/qemu.conf`);
  [ceph] = await Promise.all([startCeph(lab, 'x'), installLibvirtUnits(members, await obtainLibvirtUnits())]);
  await ceph.createFileSystem();
  await openSsh(members);
  for (const node of NODES) {
    await shell(
      node,
      'systemctl enable ssh; systemctl disable libvirt-guests; mkdir -p /var/lib/libvirt/images',
    );
    await ceph.mount(node, ROOT);
    await ceph.setKey(node, 'right');
  }
  await copyFile(`${lab.shared}/rbd.raw`, `${lab.shared}/tick.raw`);
}

describe.skipIf(
  missing !== undefined || !installPackages([...CEPH_PACKAGES, ...CEPHFS_PACKAGES, 'virtinst']),
)('guests on Ceph', { timeout: 900_000 }, () => {
  beforeAll(async () => {
    await createHosts();
    const { lab } = hosts;
    await hosts.write('n1', '/root/bmc', PASSWORD, 0o600);
    await shell(
      'n1',
      `picket init --node n2=${lab.address('n2', 'lan0')},${lab.address('n2', 'lan1')} ${bmcOptions('n1', 'n2')} --start --yes`,
    );
    pool = directoryPool({
      root: ROOT,
      shared: lab.shared,
      sharedOnHosts: lab.shared,
      deadline: DEADLINE,
      shell,
      statusWhen: (...args) => hosts.statusWhen(...args, DEADLINE),
    });
  }, 600_000);
  skipAfterFailure();
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
  });
  afterAll(() => hosts?.lab.destroy());

  test('CephFS becomes a pool', () => pool.init());

  test('a guest is created', () => pool.create('--network none --set migrate_unsafe=yes'));

  test('a third host joins, and is set up for the pool as the command advises', async () => {
    const add = `picket node add ${hosts.lab.address('n3', 'lan0')} ${bmcOptions('n3')} --yes 2>&1`;
    const init = `picket disk init ${ROOT}`;
    expect(await shell('n1', add)).toContain(init);
    expect(JSON.parse(await shell('n1', `${init} --yes --json`))).toMatchObject({ ok: true, changed: true });
  });

  test('a guest is imported, grown, backed up and restored', () => pool.importAndRestore());

  test('a guest on RBD is adopted', async () => {
    const file = `${hosts.lab.shared}/rbd.xml`;
    await ceph.admin(`rbd import --no-progress ${hosts.lab.shared}/tick.raw vms/rbd`);
    await writeFile(file, (await readFile(file, 'utf8')).replace(/<disk .*<\/disk>/s, ceph.disk('rbd')));
    await shell('n1', `virsh define ${file}; virsh start rbd; picket guest add rbd --yes`);
  });

  test.for([
    { settings: "Ceph's defaults", commands: '' },
    {
      settings: 'shorter timeouts',
      commands: 'ceph fs set guests session_timeout 30; ceph config set osd osd_client_watch_timeout 15',
    },
  ])('both guests survive a power loss with $settings', async ({ settings, commands }) => {
    await ceph.admin(commands);
    await pool.gather(GUESTS, 'n3');
    const times = await pool.failOver(GUESTS, () => hosts.lab.powerOff('n3'));
    console.log(`seconds to the first write, ${settings}:`, times);
    await hosts.statusWhen('n1', 'all nodes', ({ view }) => view?.members.length === NODES.length, DEADLINE);
  });
});
