/** The real Kernel: the boot ID, and the carrier state and MTU of network interfaces. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { HostError, type Kernel } from '#src/base/ports.ts';
import { hostError } from '#src/host/host-error.ts';

export interface KernelOptions {
  /** A file with a per-node boot ID, for nodes that share a kernel (containers, tests). */
  readonly bootIdFile?: string;
  /** Replaces reading the network state on the calling thread. */
  readonly network?: () => Network;
}

/** A snapshot of the interfaces that have an address or a direct route. */
export interface Network {
  /** The interface of each address, including the addresses that it had when it last had carrier. */
  readonly interfaceOf: ReadonlyMap<string, string>;
  readonly routes: readonly Route[];
  readonly states: ReadonlyMap<
    string,
    { readonly carrier: boolean | undefined; readonly mtu: number | undefined }
  >;
}

interface Route {
  readonly name: string;
  readonly network: number;
  readonly mask: number;
}

/** `bootId` throws HostError if the ID cannot be read or is not 32 hex digits. */
export function createKernel(options: KernelOptions = {}): Kernel {
  const network = options.network ?? createNetworkReader(readNetwork());
  return {
    bootId: () => readBootId(options.bootIdFile ?? '/proc/sys/kernel/random/boot_id'),
    carrier: (address) => {
      const { interfaceOf, routes, states } = network();
      const name = interfaceOf.get(address);
      if (name !== undefined) return states.get(name)?.carrier;
      // If the routed interface has carrier, it would have been listed, so no interface has the address.
      const routed = routedOver(routes, address);
      return routed !== undefined && states.get(routed)?.carrier === false ? false : undefined;
    },
    interfaceOf: (address) => network().interfaceOf.get(address),
    mtu: (address) => {
      const { interfaceOf, states } = network();
      const name = interfaceOf.get(address);
      return name === undefined ? undefined : states.get(name)?.mtu;
    },
  };
}

/** Returns a function that takes a new snapshot on each call. */
export function createNetworkReader(first: Network): () => Network {
  let last = first;
  return () => {
    last = readNetwork(last);
    return last;
  };
}

/** Blocks for as long as any process holds the kernel's lock for network configuration (RTNL). */
export function readNetwork(previous?: Network): Network {
  // The system lists only interfaces with carrier. Any other is found from the previous snapshot, or from its routes.
  const known = [...(previous?.interfaceOf ?? [])];
  const interfaceOf = new Map(known.filter(([, name]) => previous?.states.get(name)?.carrier !== undefined));
  for (const [name, addresses] of Object.entries(interfaces())) {
    // Every guest's tap device has a link-local address, and reading all of them would be wasteful.
    for (const { address } of addresses ?? [])
      if (!address.startsWith('fe80:')) interfaceOf.set(address, name);
  }
  const routes = readRoutes();
  const names = new Set([...interfaceOf.values(), ...routes.map(({ name }) => name)]);
  const states = new Map(
    [...names].map((name) => [name, { carrier: readCarrier(name), mtu: readMtu(name) }]),
  );
  return { interfaceOf, routes, states };
}

/** Returns no interfaces if the query fails for lack of memory, file descriptors or permission. */
function interfaces(): ReturnType<typeof networkInterfaces> {
  try {
    return networkInterfaces();
  } catch {
    return {};
  }
}

/** Finds the interface whose network contains this IPv4 address. The route remains while the cable is unplugged. */
function routedOver(routes: readonly Route[], address: string): string | undefined {
  if (isIP(address) !== 4) return undefined;
  const wanted = numberOf(address.split('.').map(Number));
  const found = routes.find(({ network, mask }) => mask !== 0 && (wanted & mask) >>> 0 === network);
  return found?.name;
}

/** Directly connected networks, excluding those behind a router. */
function readRoutes(): readonly Route[] {
  let text: string;
  try {
    text = readFileSync('/proc/net/route', 'utf8');
  } catch {
    return [];
  }
  // Numbers are in hex, the lowest byte of an address last.
  const read = (word: string): number => numberOf([...Buffer.from(word, 'hex')].toReversed());
  return text
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [name = '', network = '', gateway, , , , , mask = ''] = line.split('\t');
      return gateway === '00000000' ? [{ name, network: read(network), mask: read(mask) }] : [];
    });
}

function numberOf(bytes: readonly number[]): number {
  return bytes.reduce((all, byte) => all * 256 + byte, 0);
}

function readBootId(file: string): string {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    throw hostError(error, `read the boot ID from ${file}`);
  }
  const id = text.trim().replaceAll('-', '').toLowerCase();
  if (!/^[0-9a-f]{32}$/.test(id))
    throw new HostError('EINVAL', `${file} does not contain a boot ID (32 hex digits)`);
  return id;
}

/**
 * Whether an interface has carrier. For a bridge, only its uplink ports are considered, because a bridge has carrier as
 * long as any port does, and a guest's tap device always does.
 */
function readCarrier(name: string): boolean | undefined {
  const own = readOwnCarrier(name);
  const uplinks = own === true ? uplinksOf(name) : [];
  return uplinks.length === 0 ? own : uplinks.some((port) => readOwnCarrier(port) !== false);
}

/** Empty unless the interface is a bridge. */
export function uplinksOf(name: string): readonly string[] {
  try {
    const ports = readdirSync(`/sys/class/net/${name}/brif`);
    return ports.filter((port) => !existsSync(`/sys/class/net/${port}/tun_flags`));
  } catch {
    return [];
  }
}

export function readOwnCarrier(name: string): boolean | undefined {
  try {
    return readFileSync(`/sys/class/net/${name}/carrier`, 'utf8').trim() === '1';
  } catch (error) {
    // EINVAL means that the interface is down. After any other error, such as a removed interface, the state is
    // unknown.
    return (error as NodeJS.ErrnoException).code === 'EINVAL' ? false : undefined;
  }
}

function readMtu(name: string): number | undefined {
  try {
    return Number(readFileSync(`/sys/class/net/${name}/mtu`, 'utf8')) || undefined;
  } catch {
    return undefined;
  }
}
