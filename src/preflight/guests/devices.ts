/** Implements `guest-devices`, which reports the disks and addresses of a guest in the local libvirt. */
import { canonicalIp } from '#src/config/address.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { type GuestPorts, libvirtOf, readGuest } from './local-definition.ts';

export interface GuestDevices {
  readonly running: boolean;
  readonly disks: readonly { readonly target: string; readonly device: string; readonly source: string }[];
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
  const { disks = [], agent } = parseDomain(guest.live ?? guest.definition) ?? {};
  const running = guest.live !== undefined;
  const source = agent === 'connected' ? 'agent' : 'arp';
  const listed = running ? await virsh(['domifaddr', '--domain', name, '--source', source]) : undefined;
  return {
    running,
    disks: disks.map(({ target, device, source: path }) => ({ target, device, source: path })),
    addresses: listed?.kind === 'done' ? parseAddresses(listed.stdout) : [],
  };
}

/** Parses lines such as `eth0  52:54:00:12:34:56  ipv4  10.0.0.5/24`. */
export function parseAddresses(table: string): readonly string[] {
  const all = [...table.matchAll(/\sipv[46] +([\da-f:.]+)\/\d+ *$/gm)].flatMap(
    ([, address = '']) => canonicalIp(address) ?? [],
  );
  return [...new Set(all)].filter((ip) => !LOOPBACK_OR_LINK_LOCAL.test(ip)).slice(0, MAX_ADDRESSES);
}
