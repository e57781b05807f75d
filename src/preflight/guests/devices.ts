/** Implements `guest-devices`, which reports the disks and addresses of a guest in the local libvirt. */
import { canonicalIp } from '#src/base/address.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { diskOf, parseDomain } from '#src/libvirt/domain-xml.ts';
import { readGuest } from '#src/libvirt/read-guest.ts';
import { QUERY_MS, VIRSH_ENVIRONMENT } from '#src/libvirt/virsh.ts';
import { type GuestPorts, libvirtOf } from './local-definition.ts';

export interface GuestDevices {
  readonly running: boolean;
  readonly disks: readonly {
    readonly target: string;
    readonly device: string;
    readonly source: string;
    readonly bytes?: number;
  }[];
  readonly addresses: readonly string[];
}

/** The guest controls what its agent reports. */
const MAX_ADDRESSES = 16;
const LOOPBACK_OR_LINK_LOCAL = /^(?:127\.|169\.254\.|::1$|fe80:)/;

/** Returns no fields if the guest is not defined here. Never rejects. */
export async function devicesHere(
  ports: GuestPorts,
  { name, attributes }: ResourceConfig,
): Promise<Partial<GuestDevices> | { readonly problem: string }> {
  const virsh = await libvirtOf(ports, attributes);
  const guest = await readGuest(virsh, name);
  if (guest.kind !== 'known') return guest.kind === 'silent' ? { problem: guest.why } : {};
  const xml = guest.live ?? guest.definition;
  const { agent } = parseDomain(xml) ?? {};
  const running = guest.live !== undefined;
  const source = agent === 'connected' ? 'agent' : 'arp';
  const [listed, disks] = await Promise.all([
    running ? virsh(['domifaddr', '--domain', name, '--source', source]) : undefined,
    Promise.all(
      find(readTree(xml), 'devices', 'disk').map(async (node) => {
        const { target, device, source: path } = diskOf(node);
        const bytes = running ? await capacityOf(ports, node) : undefined;
        return { target, device, source: path, ...(bytes !== undefined && { bytes }) };
      }),
    ),
  ]);
  return {
    running,
    disks,
    addresses: listed?.kind === 'done' ? parseAddresses(listed.stdout) : [],
  };
}

/**
 * libvirt is not asked, because it would open the disk while it holds the guest's lock, and hung storage would then block
 * a stop. lsblk does not access the device.
 */
async function capacityOf({ commands }: GuestPorts, disk: XmlNode): Promise<number | undefined> {
  const { kind, source } = diskOf(disk);
  const format = find(disk, 'driver')[0]?.attributes['type'] ?? 'raw';
  if ((kind !== 'block' && kind !== 'file') || !source.startsWith('/')) return undefined;
  const [file = '', ...args] =
    kind === 'block'
      ? ['lsblk', '--bytes', '--nodeps', '--noheadings', '--output', 'SIZE', source]
      : ['qemu-img', 'info', '--force-share', '-f', format, source];
  const outcome = await commands.run({
    file,
    args,
    env: VIRSH_ENVIRONMENT,
    timeout: QUERY_MS,
    childless: true,
  });
  if (outcome.kind !== 'exited' || outcome.code !== 0) return undefined;
  const [, bytes] =
    (kind === 'block' ? /(\d+)/ : /^virtual size: .*\((\d+) bytes\)$/m).exec(outcome.stdout) ?? [];
  return bytes === undefined ? undefined : Number(bytes);
}

/** Parses lines such as `eth0  52:54:00:12:34:56  ipv4  10.0.0.5/24`. */
export function parseAddresses(table: string): readonly string[] {
  const all = [...table.matchAll(/\sipv[46] +([\da-f:.]+)\/\d+ *$/gm)].flatMap(
    ([, address = '']) => canonicalIp(address) ?? [],
  );
  return [...new Set(all)].filter((ip) => !LOOPBACK_OR_LINK_LOCAL.test(ip)).slice(0, MAX_ADDRESSES);
}
