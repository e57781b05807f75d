/** Checks that this host is connected to the network of a floating address. IPaddr2 finds the interface by its route. */
import { IP, ipOf } from '#src/agents/mapped/addresses.ts';
import { isOn } from '#src/agents/mapped/attribute-kinds.ts';
import { parametersOf } from '#src/agents/mapped/mapped-type.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { ipBits } from '#src/config/address.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { parseJson } from '#src/host/json.ts';
import { type AskPorts, ask } from './ask-host.ts';

export interface Network {
  readonly kind: 'network';
  readonly ip: string;
  readonly length: string | undefined;
  readonly needsLink: boolean;
}

/** An entry of `ip -json route`. */
interface Route {
  readonly dst?: string;
  readonly dev?: string;
  readonly scope?: string;
  readonly flags?: readonly string[];
}

/** An address with an explicit interface needs no route, and neither does a loopback address. */
export function networkOf({ type, name, attributes }: ResourceConfig): readonly Network[] {
  if (type !== 'ip') return [];
  const { ip, cidr_netmask: length, nic } = parametersOf(IP, attributes, name);
  if (ip === undefined || nic !== undefined || ip.startsWith('127.')) return [];
  return [{ kind: 'network', ip, length, needsLink: isOn(attributes['monitor_link'], true) }];
}

/** Reads the routes once per address family, and returns a function that reports a network's fault. Never rejects. */
export async function inspectNetworks(
  ports: AskPorts,
  networks: readonly Network[],
): Promise<(network: Network) => { readonly cause: string; readonly fix: Advice } | undefined> {
  const read = async (family: string) =>
    [family, parseJson((await ask(ports, 'ip', ['-json', '-family', family, 'route'])) ?? '')] as const;
  const tables = new Map(await Promise.all([...new Set(networks.map(familyOf))].map(read)));
  return (network) => {
    const routes = tables.get(familyOf(network));
    if (!Array.isArray(routes)) return undefined;
    const matching = (routes as readonly Route[]).filter((route) => covers(route, network));
    const [first] = matching;
    if (first === undefined)
      return {
        cause: `no interface is up in the network of ${[network.ip, network.length ?? []].flat().join('/')}`,
        fix: advise`give this host its own address in that network, and bring the interface up; to list the interfaces, run there: ${{ command: ['ip', '-brief', 'address'] }}`,
      };
    if (!network.needsLink || !matching.every(({ flags }) => flags?.includes('linkdown'))) return undefined;
    return {
      cause: `interface ${first.dev} has no link`,
      fix: advise`check the cable and the switch port of that interface on this host`,
    };
  };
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
