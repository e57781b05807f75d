/**
 * A separate libvirt on every lab host, and guests on disks that all hosts can reach, as with a SAN. Each host has its own loop
 * device for each image, so QEMU's image lock cannot hide a guest that runs twice. Additionally requires Debian's
 * libvirt-daemon, libvirt-daemon-driver-qemu, libvirt-clients, qemu-system-x86 and binutils.
 */
import { mkdir, readFile, symlink, truncate, writeFile } from 'node:fs/promises';
import {
  assembleGuest,
  type ConsoleLine,
  domainXml,
  type GuestOptions,
  guestDisk,
  readConsole,
} from './guest/guest.ts';
import { type Lab, labMissing } from './lab.ts';
import { must, type RunResult, run } from './run.ts';
import { until } from './until.ts';

/** The libvirt URI for this address, as used in cluster.xml and by `virsh migrate`. */
export const libvirtUri = (address: string): string => `qemu+tcp://${address}/system`;

export interface Guest {
  readonly name: string;
  /** Its definition, for all hosts. */
  readonly xmlFile: string;
  /** Its console output from all hosts, oldest first. */
  console(): Promise<readonly ConsoleLine[]>;
  /** Resolves with the count of a tick that began after the call. */
  ticks(within?: number): Promise<number>;
  /** Defines the guest on the host without starting it. */
  define(node: string): Promise<void>;
}

export interface LibvirtHosts {
  /** Creates a guest with its own disk, without defining it in any libvirt. The hosts may be on or off. */
  addGuest(name: string, options?: GuestOptions): Promise<Guest>;
  /** Resolves when the node's libvirt responds. */
  ready(node: string): Promise<void>;
  /** virsh on that node. */
  virsh(node: string, ...args: readonly string[]): Promise<RunResult>;
  /** A signal to that node's libvirtd; its guests stay. */
  signalLibvirtd(node: string, signal: 'KILL' | 'TERM' | 'STOP' | 'CONT'): Promise<void>;
  /** Starts libvirtd unless it is running, and resolves when it responds. */
  startLibvirtd(node: string): Promise<void>;
  /** A signal to the guest's QEMU on that node. Rejects when there is none. */
  signalGuest(node: string, guest: string, signal: 'KILL' | 'STOP' | 'CONT'): Promise<void>;
}

/** Whether this machine can run such a lab; a reason if not. */
export async function libvirtMissing(): Promise<string | undefined> {
  const missing = await labMissing();
  if (missing !== undefined) return missing;
  for (const tool of ['libvirtd', 'virtlogd', 'virsh', 'qemu-system-x86_64', 'as', 'ld', 'losetup']) {
    if ((await run(['sh', '-c', `command -v ${tool}`])).code !== 0) return `needs ${tool}`;
  }
  return undefined;
}

/**
 * To be called before the first boot: from then on every boot of a node starts its libvirt before the script given to `install`.
 * With `root`, libvirt and QEMU come from that root file system.
 */
export async function installLibvirt(lab: Lab, root?: string): Promise<LibvirtHosts> {
  const names = lab.nodes.map((node) => `${lab.address(node, 'lan0')} ${node}\n`);
  await writeFile(`${lab.directory}/hosts`, `127.0.0.1 localhost\n${names.join('')}`);
  for (const [index, node] of lab.nodes.entries()) {
    const directory = home(lab, node);
    await mkdir(`${directory}/etc/hooks`, { recursive: true });
    await mkdir(`${directory}/luns`);
    if (root !== undefined) await symlink(root, `${directory}/root`);
    await writeFile(`${directory}/etc/libvirtd.conf`, daemonSettings(index));
    await writeFile(`${directory}/etc/qemu.conf`, qemuSettings(lab.address(node, 'lan0')));
    await writeFile(`${directory}/etc/libvirt.conf`, '');
  }
  const bootSector = await readFile(await assembleGuest(lab.directory));
  const onNode = async (node: string, command: readonly string[]): Promise<void> => {
    const { code, stdout, stderr } = await lab.exec(node, command);
    if (code !== 0) throw new Error(`${node}: ${command.join(' ')}: exit code ${code}\n${stdout}${stderr}`);
  };
  const virsh = (node: string, ...args: readonly string[]): Promise<RunResult> =>
    lab.exec(node, ['env', 'LC_ALL=C', 'virsh', '--quiet', ...args], { timeout: 60_000 });
  return {
    async addGuest(name, options = {}) {
      const console = `${lab.shared}/${name}.console`;
      const xmlFile = `${lab.shared}/${name}.xml`;
      await addDisk(lab, name, guestDisk(bootSector, options));
      await writeFile(console, '');
      await writeFile(xmlFile, domainXml(name, { disk: `/run/luns/${name}`, console }, options));
      const output = async (): Promise<readonly ConsoleLine[]> =>
        readConsole(await readFile(console, 'utf8'));
      return {
        name,
        xmlFile,
        console: output,
        async ticks(within = 20_000) {
          const before = (await output()).length;
          return await until(
            `tick of ${name}`,
            async () => (await output()).slice(before).find(({ word }) => word === 'TICK')?.count,
            within,
            () => readFile(console, 'utf8'),
          );
        },
        async define(node) {
          const { code, stderr } = await virsh(node, 'define', xmlFile);
          if (code !== 0) throw new Error(`${node}: ${stderr}`);
        },
      };
    },
    async ready(node) {
      await until(
        `libvirt of ${node}`,
        async () => ((await virsh(node, 'list')).code === 0 ? true : undefined),
        30_000,
        () => readFile(`${home(lab, node)}/out`, 'utf8'),
        50,
      );
    },
    virsh,
    signalLibvirtd: (node, signal) => onNode(node, ['pkill', `-${signal}`, '-x', 'libvirtd']),
    startLibvirtd: (node) => onNode(node, [`${lab.directory}/bin/libvirt.sh`, lab.directory, node, 'start']),
    signalGuest: (node, guest, signal) =>
      onNode(node, ['pkill', `-${signal}`, '-f', `^/usr/bin/qemu-system-x86_64 -name guest=${guest},`]),
  };
}

const home = (lab: Lab, node: string): string => `${lab.directory}/nodes/${node}/libvirt`;

/** Gives each host a loop device for one image, available as /run/luns/NAME. The lab's guard detaches them at the end. */
export async function addDisk(
  lab: Lab,
  name: string,
  contents: Buffer,
  size = contents.length,
): Promise<void> {
  const image = `${lab.shared}/${name}.raw`;
  await writeFile(image, contents);
  await truncate(image, size);
  for (const node of lab.nodes) {
    const device = await must(['losetup', '--find', '--show', '--direct-io=on', image]);
    await symlink(device.trim(), `${home(lab, node)}/luns/${name}`);
  }
}

/** Authentication is disabled because the lab's networks are private. Silent peers time out after 8 s. */
const daemonSettings = (
  index: number,
): string => `host_uuid = "7c0ffee0-0000-4000-8000-00000000000${index + 1}"
listen_tls = 0
listen_tcp = 1
listen_addr = "0.0.0.0"
auth_tcp = "none"
auth_unix_ro = "none"
auth_unix_rw = "none"
unix_sock_group = "root"
unix_sock_rw_perms = "0700"
keepalive_interval = 2
keepalive_count = 3
log_outputs = "3:file:/var/log/libvirt/libvirtd.log"
`;

/**
 * QEMU runs as libvirt-qemu, which is Debian's default. A namespace has neither cgroups of its own nor a security driver.
 * The hosts share files on a local file system, where libvirt's records of their owners would conflict.
 */
const qemuSettings = (address: string): string => `remember_owner = 0
security_driver = "none"
namespaces = []
cgroup_controllers = []
migration_address = "0.0.0.0"
migration_host = "${address}"
keepalive_interval = 2
keepalive_count = 3
# With this capability, libvirt queries each CPU feature separately, which costs QEMU 0.4 s of CPU time at every start.
capability_filters = ["cpu-unavailable-features"]
`;
