/** Two hosts that `picket init` has set up, on which `picket guest create` boots the cloud images. */
import { writeFile } from 'node:fs/promises';
import { installPackages } from '#test/runner/packages.ts';
import type { SshPlace } from '#test/vm/ssh.ts';
import { ROOT } from '../install.ts';
import { addDisk } from '../libvirt.ts';
import { initCluster, installLibvirtAndSsh, prefixOf, wireHosts } from '../pair/namespace-hosts.ts';
import { must } from '../run.ts';
import { createSystemdHosts, type SystemdHosts } from '../systemd-hosts.ts';
import { until } from '../until.ts';
import { FIRMWARES, type Firmware, obtainCloudImages } from './image.ts';

export interface CloudHosts extends SystemdHosts {
  /** Creates a guest that is named after the firmware of its image. Resolves with the SSH login once it has an address. */
  createGuest(firmware: Firmware): Promise<SshPlace>;
}

/** An emulated guest needs more than a minute of CPU time to boot. */
export const BOOT_MS = 300_000;
const DISK_BYTES = 2 ** 30;
const LEASES = '/run/udhcpd.leases';

/** The guests get neither a router nor a name server. */
const DHCP = `interface br0
start 10.77.0.51
end 10.77.0.59
option subnet 255.255.255.0
lease_file ${LEASES}
auto_time 1
`;

/** The installed package is a bundle, so the hook requires the sources. The checkout's compile cache is read-only on a host. */
export const PICKET_WITH_POOL: string = `env NODE_COMPILE_CACHE=/tmp/picket-compile-cache NODE_OPTIONS=--import=${import.meta.dirname}/pool-hook.ts /usr/lib/picket/bin/node ${ROOT}/src/apps/cli/picket.ts`;

export async function createCloudHosts(): Promise<CloudHosts> {
  installPackages(['virtinst', 'xorriso', 'ovmf', 'qemu-utils', 'fdisk']);
  const images = await obtainCloudImages();
  const hosts = await createSystemdHosts(async (lab) => {
    await wireHosts(lab);
    for (const name of FIRMWARES) await addDisk(lab, name, Buffer.alloc(0), DISK_BYTES);
  });
  const { lab, shell } = hosts;
  const identity = `${lab.shared}/guest-key`;
  const consoleOf = (name: string): string => `${lab.shared}/${name}.console`;
  try {
    await must(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', identity]);
    await writeFile(`${lab.shared}/udhcpd.conf`, DHCP);
    for (const node of lab.nodes) await shell(node, 'ln -s /run/luns /dev/luns');
    await shell('n1', `touch ${LEASES}; systemd-run busybox udhcpd -f -a 100 ${lab.shared}/udhcpd.conf`);
    await installLibvirtAndSsh(hosts);
    await initCluster(hosts);
  } catch (error) {
    console.error(await hosts.lastOutput());
    await lab.destroy();
    throw error;
  }

  async function lastOutput(): Promise<string> {
    const consoles = await must([
      'sh',
      '-c',
      'tail -v -n 40 "$@" 2>&1; true',
      '-',
      ...FIRMWARES.map(consoleOf),
    ]);
    return `${await hosts.lastOutput()}\n${consoles}`;
  }

  async function createGuest(name: Firmware): Promise<SshPlace> {
    const image = `${lab.shared}/${name}.qcow2`;
    // The hosts cannot read the cache if it is on another file system.
    await must(['sh', '-c', 'ln "$0" "$1" || cp "$0" "$1"', `${images}/${name}.qcow2`, image], {
      timeout: BOOT_MS,
    });
    const options = `--memory 384M --vcpus 1 --disk ${DISK_BYTES >> 20}M --image ${image} --ssh-key ${identity}.pub`;
    const log = `--serial=pty,log.file=${consoleOf(name)},log.append=on`;
    console.log(
      await shell('n1', `${PICKET_WITH_POOL} guest create ${name} ${options} --yes -- ${log} 2>&1`, {
        timeout: BOOT_MS,
      }),
    );
    const lease = new RegExp(`^\\S+ +(\\S+) +${name} `, 'm');
    const address = await until(
      `a DHCP lease for the host name ${name}`,
      async () => lease.exec(await shell('n1', `busybox dumpleases -f ${LEASES} || true`))?.[1],
      BOOT_MS,
      undefined,
      1_000,
    );
    return {
      directory: lab.shared,
      namespace: `${await prefixOf(lab)}client`,
      address,
      identity,
      user: 'debian',
    };
  }

  return { ...hosts, createGuest, lastOutput };
}
