/**
 * The reference pair on namespace hosts, with real systemd and libvirt, and the lab's simulated DRBD. These hosts have no LVM,
 * so the guests are defined manually and added with `picket guest add`.
 */
import { writeFile } from 'node:fs/promises';
import { installDrbd, type LabDrbd, picketHandlers } from '../drbd.ts';
import { guestUuid } from '../guest/guest.ts';
import { type Lab, WITNESS } from '../lab.ts';
import { addDisk } from '../libvirt.ts';
import { createSystemdHosts, type SystemdHosts } from '../systemd-hosts.ts';
import { GUEST_DISK_MIB, GUEST_MEMORY_MIB, GUESTS, installGuest, kernelCommandLine } from './guest.ts';
import { initCluster, installLibvirtAndSsh, prefixOf, wireHosts } from './namespace-hosts.ts';
import { HOSTS, type Pair } from './pair.ts';
import { ipBatch } from './wiring.ts';

export interface NamespacePair extends Pair {
  readonly hosts: SystemdHosts;
}

const DEADLINE_MS = 150_000;

const definition = (name: string, shared: string): string => `<domain type='qemu'>
  <name>${name}</name>
  <uuid>${guestUuid(name)}</uuid>
  <memory unit='MiB'>${GUEST_MEMORY_MIB}</memory>
  <os>
    <type arch='x86_64' machine='pc'>hvm</type>
    <kernel>${shared}/vmlinux</kernel>
    <initrd>${shared}/initrd</initrd>
    <cmdline>${kernelCommandLine(name)}</cmdline>
  </os>
  <devices>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
    <disk type='block' device='disk'>
      <driver name='qemu' type='raw' cache='none'/>
      <source dev='/run/luns/${name}'/>
      <target dev='vda' bus='virtio'/>
    </disk>
    <interface type='bridge'><source bridge='br0'/><model type='virtio'/><rom enabled='no'/></interface>
    <serial type='file'><source path='${shared}/${name}.console' append='on'/></serial>
  </devices>
</domain>
`;

/** Runs before the first boot. */
async function prepareHardware(lab: Lab): Promise<void> {
  await wireHosts(lab);
  await installGuest(lab.shared);
  for (const name of Object.keys(GUESTS)) {
    await addDisk(lab, name, Buffer.alloc(GUEST_DISK_MIB << 20));
    await writeFile(`${lab.shared}/${name}.xml`, definition(name, lab.shared));
  }
}

async function installSoftware(hosts: SystemdHosts): Promise<void> {
  const { directory } = hosts.lab;
  for (const host of HOSTS) {
    await hosts.shell(
      host,
      `cp --remove-destination ${directory}/drbd-tools/* /usr/sbin
       echo 'L /run/drbd.sock - - - - ${directory}/nodes/${host}/drbd.sock' >/etc/tmpfiles.d/drbd.conf
       systemd-tmpfiles --create drbd.conf`,
    );
  }
  await installLibvirtAndSsh(hosts);
}

async function createCluster(hosts: SystemdHosts, pair: Pair): Promise<void> {
  const { lab } = hosts;
  await initCluster(hosts);
  // Without --force, the command would refuse the disks, because the simulated DRBD uses loop devices.
  for (const name of Object.keys(GUESTS)) {
    await pair.shell(
      'n1',
      `virsh define ${lab.shared}/${name}.xml; picket guest add ${name} --disk-drbd ${name} --force --yes`,
    );
  }
}

export async function createNamespacePair({ witness = false } = {}): Promise<NamespacePair> {
  const hosts = await createSystemdHosts(prepareHardware, witness ? [...HOSTS, WITNESS] : HOSTS);
  const { lab } = hosts;
  const prefix = await prefixOf(lab);
  let drbd: LabDrbd | undefined;
  const pair: NamespacePair = {
    hosts,
    prefix,
    deadline: DEADLINE_MS,
    shell: (host, script) => hosts.shell(host, script, { timeout: DEADLINE_MS }),
    status: (host) => hosts.status(host).catch(() => undefined),
    async setLink(host, network, state) {
      await ipBatch(`${prefix}sw`, [`link set ${network}${host} ${state}`]);
    },
    powerOff: (host) => lab.powerOff(host),
    powerOn: (host) => lab.boot(host).then(() => hosts.booted(host)),
    orders: (host) => lab.orders(host),
    replicas: (guest) => [`${lab.shared}/${guest}.raw`],
    logs: () => hosts.lastOutput(),
    async destroy() {
      await drbd?.close();
      await lab.destroy();
    },
  };
  try {
    drbd = await installDrbd({ ...lab, nodes: HOSTS }, picketHandlers('/usr'));
    for (const name of Object.keys(GUESTS)) await drbd.addResource(name);
    await installSoftware(hosts);
    await createCluster(hosts, pair);
    return pair;
  } catch (error) {
    console.error(await pair.logs());
    await pair.destroy();
    throw error;
  }
}
