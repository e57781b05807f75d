/** Finds the networks that the hosts share, based on their interface addresses. */
import { unusableIp } from '#src/base/address.ts';
import { ipBits } from '#src/preflight/networks.ts';
import { isName } from './answers.ts';
import type { HostInventory } from './inventory.ts';
import { privateLink } from './private-link.ts';

export interface SharedNetwork {
  /** The interface name if it is the same on all hosts, and `linkN` otherwise. */
  readonly name: string;
  /** One address for each host, in their order. */
  readonly ips: readonly string[];
}

interface HostAddress {
  readonly interface: string;
  readonly ip: string;
  readonly length: number;
}

/**
 * Returns the networks that all hosts share, in the order of the first host's interfaces. Host-internal networks, such
 * as libvirt and container bridges, have the same address on every host and are excluded.
 */
export function sharedNetworks(
  hosts: readonly Pick<HostInventory, 'interfaces'>[],
): readonly SharedNetwork[] {
  const [first = [], ...others] = hosts.map(addressesOf);
  const found: { readonly addresses: readonly HostAddress[] }[] = [];
  for (const address of first) {
    const there = others.map((list) => list.find((other) => isSameNetwork(address, other)));
    const addresses = [address, ...there.filter((other) => other !== undefined)];
    const isEverywhere = addresses.length === hosts.length;
    const isOutside = new Set(addresses.map(({ ip }) => ip)).size === addresses.length;
    // One address per interface is enough. IPv4 is sorted first, and service addresses are excluded.
    const isNew = !found.some((one) => one.addresses[0]?.interface === address.interface);
    if (isEverywhere && isOutside && isNew) found.push({ addresses });
  }
  return found.map(({ addresses }, index) => ({
    name: networkName(
      addresses.map((address) => address.interface),
      index,
    ),
    ips: addresses.map(({ ip }) => ip),
  }));
}

export interface PlacedHost {
  readonly name: string;
  /** The specified addresses, one per network. Empty if they must be detected. */
  readonly ips: readonly string[];
  readonly inventory: Pick<HostInventory, 'interfaces'> | undefined;
}

/**
 * Returns the networks of the addresses that the user specified, and looks up the other hosts' addresses on them. If no
 * addresses were specified, it returns all shared networks.
 */
export function heartbeatNetworks(
  hosts: readonly PlacedHost[],
): readonly SharedNetwork[] | { readonly problem: string } {
  const model = hosts.find(({ ips }) => ips.length > 0);
  if (model === undefined) {
    const found = sharedNetworks(hosts.map(({ inventory }) => inventory ?? { interfaces: [] }));
    if (found.length > 0) return found;
    return { problem: `${hosts.map(({ name }) => name).join(' and ')} have no network in common` };
  }
  const rows: (readonly string[])[] = [];
  for (const { name, ips, inventory } of hosts) {
    if (ips.length > 0 && ips.length !== model.ips.length)
      return {
        problem: `${name} has ${ips.length} addresses, but ${model.name} has ${model.ips.length}. Specify one address per network`,
      };
    const row: readonly (string | undefined)[] =
      ips.length > 0
        ? ips
        : model.ips.map((ip) => (inventory === undefined ? undefined : addressToward(inventory, ip)));
    const gap = row.indexOf(undefined);
    if (gap >= 0) return { problem: `${name} has no address in the network of ${model.ips[gap]}` };
    rows.push(row.filter((ip) => ip !== undefined));
  }
  return model.ips.map((_, index) => {
    const ips = rows.map((row) => row[index] ?? '');
    return {
      name: networkName(
        hosts.map(({ inventory }, host) => interfaceOf(inventory, ips[host])),
        index,
      ),
      ips,
    };
  });
}

/** Selects the network for replication and migration. Returns undefined if every network is on a bridge. */
export function replicationNetwork(
  networks: readonly SharedNetwork[],
  hosts: readonly (Pick<HostInventory, 'interfaces' | 'linkUses'> | undefined)[],
  bmcs: readonly string[],
): string | undefined {
  const own = hosts.flatMap((host) => (host === undefined ? [] : addressesOf(host)));
  return privateLink(
    networks.map(({ name, ips }) => ({
      name,
      uses: ips.flatMap((ip, index) => hosts[index]?.linkUses.get(ip) ?? []),
      hasBmc: own.some((address) => ips.includes(address.ip) && bmcs.some((bmc) => inNetwork(bmc, address))),
    })),
  );
}

/** Returns a default gateway that responds to every inspected host, and is not one of the `taken` addresses. */
export function commonRouter(
  hosts: readonly {
    readonly ips: readonly string[];
    readonly inventory: Pick<HostInventory, 'gateways'> | undefined;
  }[],
  taken: readonly (string | undefined)[],
): string | undefined {
  const excluded = [...taken, ...hosts.flatMap(({ ips }) => ips)];
  const [first, ...others] = hosts.flatMap(({ inventory }) =>
    inventory === undefined ? [] : [inventory.gateways],
  );
  return first?.find((ip) => !excluded.includes(ip) && others.every((list) => list.includes(ip)));
}

function interfaceOf(inventory: PlacedHost['inventory'], ip: string | undefined): string | undefined {
  return inventory?.interfaces.find(({ addresses }) => addresses.some((address) => address.ip === ip))?.name;
}

/** Uses the interface name if it is the same on all reachable hosts. */
function networkName(interfaces: readonly (string | undefined)[], index: number): string {
  const names = new Set(interfaces.filter((name) => name !== undefined));
  const [name = ''] = names;
  return names.size === 1 && isName(name) ? name : `link${index + 1}`;
}

/** The host's address in the network that it shares with `ip`; undefined without one. */
function addressToward(host: Pick<HostInventory, 'interfaces'>, ip: string): string | undefined {
  return addressesOf(host).find((own) => inNetwork(ip, own) && own.ip !== ip)?.ip;
}

function addressesOf({ interfaces }: Pick<HostInventory, 'interfaces'>): readonly HostAddress[] {
  const all = interfaces
    .filter(({ flags }) => !flags.includes('LOOPBACK') && !flags.includes('POINTOPOINT'))
    .flatMap(({ name, addresses }) =>
      addresses
        .filter(({ ip, secondary }) => !secondary && unusableIp(ip) === undefined)
        .map(({ ip, length }) => ({ interface: name, ip, length })),
    );
  return [...all.filter(({ ip }) => !ip.includes(':')), ...all.filter(({ ip }) => ip.includes(':'))];
}

function isSameNetwork(one: HostAddress, other: HostAddress): boolean {
  return one.length === other.length && inNetwork(other.ip, one);
}

function inNetwork(ip: string, { ip: own, length }: HostAddress): boolean {
  const [a, b] = [ipBits(ip), ipBits(own)];
  // A host address (/32 or /128) has no neighbors.
  return a.length === b.length && length < a.length && a.slice(0, length) === b.slice(0, length);
}
