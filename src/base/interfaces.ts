/** Reads a host's network interfaces and their addresses from `ip -json -details address`. See ip-address(8). */
import { canonicalIp } from './address.ts';
import { findInterface } from './carrier.ts';
import { parseJson } from './json.ts';
import {
  type Command,
  type Commands,
  type InterfaceAddress,
  type Interfaces,
  OUTPUT_LIMIT,
} from './ports.ts';

export const LIST_ADDRESSES = ['-json', '-details', 'address', 'show'] as const;

interface LinkInfo {
  readonly info_kind?: unknown;
  readonly info_data?: { readonly link?: unknown; readonly vlan_filtering?: unknown } | null;
  readonly info_slave_data?: { readonly mii_status?: unknown } | null;
}

/** For other kinds, `link` may be the other end of a pair. */
const STACKED = /^(?:vlan|vxlan|macsec|(?:mac|ip)v(?:lan|tap))$/;
const ENTRY = /\{"ifindex":.*?\}(?=,\{"ifindex":|\]\s*$)/gs;

/** Each guest's port adds 2 KiB to the output. There is always one interface, so undefined means a failure. */
export async function listInterfaces(
  run: (command: Pick<Command, 'file' | 'args' | 'outputLimit' | 'childless'>) => ReturnType<Commands['run']>,
  namespace?: string,
): Promise<Interfaces | undefined> {
  async function list(options: readonly string[]): Promise<string> {
    const args = [...(namespace === undefined ? [] : ['-netns', namespace]), ...options];
    const outcome = await run({ file: 'ip', args, outputLimit: 16 * OUTPUT_LIMIT, childless: true });
    return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : '';
  }
  const detailed = await list(LIST_ADDRESSES);
  if (detailed === '') return undefined;
  const found = parseInterfaces(detailed);
  if (found.length > 0 && parseJson(detailed) !== undefined) return found;
  const plain = parseInterfaces(await list(LIST_ADDRESSES.filter((one) => one !== '-details')));
  return plain.length === 0 ? undefined : plain.map((one) => findInterface(found, one.name) ?? one);
}

/** Some versions of iproute2 print the details of a tunnel as invalid JSON. Only that interface is then omitted. */
export function parseInterfaces(json: string): Interfaces {
  return listOf(json).flatMap((each) => {
    const { ifname, flags, addr_info: addresses, address, permaddr, mtu, master, link, linkinfo } = each;
    if (typeof ifname !== 'string' || !Array.isArray(flags) || !Array.isArray(addresses)) return [];
    const macs = [address, permaddr].filter((mac) => typeof mac === 'string');
    const { info_kind: kind, info_data: data, info_slave_data: port }: LinkInfo = linkinfo ?? {};
    const parent = link ?? data?.link;
    return {
      name: ifname,
      flags: flags.filter((flag) => typeof flag === 'string'),
      addresses: addresses.flatMap((entry) => addressOf(entry) ?? []),
      ...(macs.length > 0 && { macs }),
      ...(typeof mtu === 'number' && { mtu }),
      ...(typeof kind === 'string' && { kind }),
      ...(typeof master === 'string' && { master }),
      ...(typeof parent === 'string' && STACKED.test(String(kind)) && { parent }),
      ...(data?.vlan_filtering === 1 && { filtersVlans: true }),
      // The other states are UP, and GOING_DOWN and GOING_BACK during the bond's downdelay and updelay.
      ...(port?.mii_status === 'DOWN' && { isDownInBond: true }),
    };
  });
}

function addressOf(entry: unknown): InterfaceAddress | undefined {
  const { local, prefixlen, secondary, dadfailed } = (entry ?? {}) as Record<string, unknown>;
  const ip = typeof local === 'string' ? canonicalIp(local) : undefined;
  if (ip === undefined || typeof prefixlen !== 'number') return undefined;
  return { ip, length: prefixlen, secondary: secondary === true, refused: dadfailed === true };
}

function listOf(json: string): readonly Record<string, unknown>[] {
  const parsed = parseJson(json) ?? json.match(ENTRY)?.map((one) => parseJson(one));
  return Array.isArray(parsed) ? parsed.filter((each) => typeof each === 'object' && each !== null) : [];
}
