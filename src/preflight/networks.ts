/** Checks that this host has its own addresses, and is connected to the networks of the floating addresses. */

import { ipOf } from '#src/agents/mapped/addresses.ts';
import { ipv4Bits } from '#src/base/address.ts';
import { parseInterfaces } from '#src/base/interfaces.ts';
import { parseJson } from '#src/base/json.ts';
import { advise } from '#src/conditions/advise.ts';
import { type AskPorts, ask } from './ask-host.ts';
import type { HostItem, RequirementOf, UnmetRequirement } from './requirements.ts';

type Network = Extract<HostItem, { kind: 'network' }>;

/** An entry of `ip -json route`. */
interface Route {
  readonly dst?: string;
  readonly dev?: string;
  readonly scope?: string;
  readonly flags?: readonly string[];
}

/** IPaddr2 finds the interface by its route. The routes are read once per address family. */
export async function networkFindings(
  ports: AskPorts,
  networks: readonly RequirementOf<'network'>[],
): Promise<readonly UnmetRequirement[]> {
  const read = async (family: string) =>
    [family, parseJson((await ask(ports, 'ip', ['-json', '-family', family, 'route'])) ?? '')] as const;
  const tables = new Map(await Promise.all([...new Set(networks.map(familyOf))].map(read)));
  return networks.flatMap((wanted) => {
    const routes = tables.get(familyOf(wanted));
    if (!Array.isArray(routes)) return [];
    const matching = (routes as readonly Route[]).filter((route) => covers(route, wanted));
    const [first] = matching;
    if (first === undefined)
      return {
        wanted,
        message: `no interface is up in the network of ${[wanted.ip, wanted.length ?? []].flat().join('/')}`,
        fix: advise`give this host its own address in that network, and bring the interface up; to list the interfaces, run there: ${{ command: ['ip', '-brief', 'address'] }}`,
      };
    if (!wanted.needsLink || !matching.every(({ flags }) => flags?.includes('linkdown'))) return [];
    const fix = advise`check the cable and the switch port of that interface on this host`;
    return { wanted, message: `interface ${first.dev} has no link`, fix };
  });
}

export async function addressFindings(
  ports: AskPorts,
  all: readonly RequirementOf<'address'>[],
): Promise<readonly UnmetRequirement[]> {
  const output = await ask(ports, 'ip', ['-json', 'address', 'show']);
  const own = parseInterfaces(output ?? '').flatMap(({ addresses }) => addresses.map(({ ip }) => ip));
  const others = own.filter((ip) => !/^(?:127\.|::1$|fe80:)/.test(ip));
  const hint = `it has ${others.slice(0, 8).join(', ') || 'only loopback addresses'}`;
  return all
    .filter(({ ip }) => own.length > 0 && !own.includes(ip))
    .map((wanted) => ({ wanted, message: `this host does not have the address ${wanted.ip}`, hint }));
}

function familyOf({ ip }: Network): string {
  return ip.includes(':') ? 'inet6' : 'inet';
}

function covers({ dst = '', scope }: Route, network: Network): boolean {
  const ip = ipOf(dst);
  if (ip === undefined || (familyOf(network) === 'inet' && scope !== 'link')) return false;
  const bits = ipBits(network.ip);
  const length = Number(dst.split('/')[1] ?? bits.length);
  return length <= Number(network.length ?? bits.length) && bits.startsWith(ipBits(ip).slice(0, length));
}

/** The 32 or 128 bits of a canonical address as text. */
export function ipBits(ip: string): string {
  if (!ip.includes(':')) return ipv4Bits(ip);
  const [head = [], tail] = ip.split('::').map((half) => half.split(':').filter((group) => group !== ''));
  const gap = tail === undefined ? 0 : 8 - head.length - tail.length;
  return [...head, ...Array.from({ length: gap }, () => '0'), ...(tail ?? [])]
    .map((group) => Number.parseInt(group, 16).toString(2).padStart(16, '0'))
    .join('');
}
