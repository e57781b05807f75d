/** Hosts with the libvirt and QEMU of the virtual hosts' Debian, which can compress a migration, on links of a chosen speed. */

import { cached } from '#test/vm/image/cache.ts';
import { obtainDebian } from '#test/vm/image/debian.ts';
import { createGuestHosts, type GuestHosts, type GuestHostsOptions, type GuestPlan } from './guest-hosts.ts';
import { must } from './run.ts';

/** The guests of the lab use only the memory below this address. */
export const RESERVED_MIB = 16;
const FIRST_ADDRESS = RESERVED_MIB * 1024 ** 2;

export interface MigrationHosts extends GuestHosts {
  /** Sets the speed in Mbit/s that the cards report and reach. */
  setSpeed(megabits: number): Promise<void>;
  /** Fills the guest's memory with programs and libraries, as a page cache would, or with random data. */
  fill(node: string, guest: string, contents: 'files' | 'random', mib: number): Promise<void>;
  /** The checksum of that part of the guest's memory. */
  checksum(node: string, guest: string, mib: number): Promise<string>;
  /** Runs a shell script on the node, and resolves with its output. */
  shell(node: string, script: string): Promise<string>;
}

export async function createMigrationHosts(
  plans: Readonly<Record<string, GuestPlan>>,
  options: GuestHostsOptions = {},
): Promise<MigrationHosts> {
  const { root: archive } = await obtainDebian(console.error);
  const libvirtRoot = await cached('debian-root', [archive], async (work) => {
    await must(['tar', '-C', work, '-xf', archive], { timeout: 300_000 });
  });
  // No host fails here, and virsh saturates the link of the heartbeats.
  const hosts = await createGuestHosts(plans, { deadtime: '15s', libvirtRoot, ...options });

  async function shell(node: string, script: string): Promise<string> {
    const { code, stdout, stderr } = await hosts.lab.exec(node, ['sh', '-ec', script]);
    if (code !== 0) throw new Error(`${node}: ${script}: ${stderr}`);
    return stdout;
  }

  async function memoryOf(node: string, guest: string): Promise<{ file: string; offset: number }> {
    const reply = await shell(node, `virsh qemu-monitor-command ${guest} --hmp gpa2hva ${FIRST_ADDRESS}`);
    const file = `/proc/$(cat /run/libvirt/qemu/${guest}.pid)/mem`;
    return { file, offset: Number(reply.trim().split(' ').at(-1)) };
  }

  return Object.assign(hosts, {
    shell,
    async setSpeed(megabits: number) {
      // tbf omits 24 of the 1,538 bytes that a frame takes on the wire. A real card also segments packets itself.
      const script = `echo ${megabits} >/run/speed
        for card in eth0 eth1; do
          mountpoint -q /sys/class/net/$card/speed || mount --bind /run/speed /sys/class/net/$card/speed
          ip link set $card gso_max_segs 65535
          tc qdisc replace dev $card root tbf rate ${megabits * 984}kbit burst ${megabits / 4}k latency 12ms
        done`;
      for (const node of hosts.lab.nodes) await shell(node, script);
    },
    async fill(node: string, guest: string, contents: 'files' | 'random', mib: number) {
      const { file, offset } = await memoryOf(node, guest);
      const source = contents === 'files' ? `while cat ${archive}; do :; done` : 'cat /dev/urandom';
      const flags = 'iflag=fullblock oflag=seek_bytes conv=notrunc';
      await shell(node, `${source} | dd of=${file} bs=1M seek=${offset} count=${mib} ${flags}`);
    },
    async checksum(node: string, guest: string, mib: number) {
      const { file, offset } = await memoryOf(node, guest);
      const sum = await shell(
        node,
        `dd if=${file} bs=1M skip=${offset} count=${mib} iflag=skip_bytes | cksum`,
      );
      if (!sum.endsWith(` ${mib * 1024 ** 2}\n`))
        throw new Error(`cannot read the memory of ${guest}: ${sum}`);
      return sum;
    },
  });
}
