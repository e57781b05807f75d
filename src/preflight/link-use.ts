/** Detects what else uses the network of a host's address, in order to find the private link between the nodes. */
import { parseInterfaces } from '#src/base/interfaces.ts';
import { parseJson } from '#src/base/json.ts';
import type { Interface } from '#src/base/ports.ts';

export interface LinkUse {
  /** The bridge that has the address, or that uses the same network card. Guests connect to a bridge. */
  readonly bridge?: string;
  readonly hasDefaultRoute?: true;
  /** A running guest is attached directly to the interface. */
  readonly hasMacvtap?: true;
  /** In Mbit/s. */
  readonly speed?: number;
}

/** Keyed by the host's addresses. */
export type LinkUses = ReadonlyMap<string, LinkUse>;

/** `parseLinkUses` reads the output of `ip` with LIST_ADDRESSES and with these arguments. */
export const LIST_ROUTES = ['-json', 'route', 'show', 'table', 'all', 'default'] as const;

interface Route {
  readonly dev?: string;
  readonly nexthops?: readonly Route[];
}

/** `speeds` has a line `/sys/class/net/NAME/speed:MBITS` for each interface. Never throws. */
export function parseLinkUses(addresses: string, routes = '', speeds = ''): LinkUses {
  const devices = parseInterfaces(addresses);
  const routed = objectsIn<Route>(parseJson(routes)).flatMap((route) =>
    [route, ...objectsIn<Route>(route.nexthops)].map(({ dev }) => dev),
  );
  const tapped = devices.filter(({ kind }) => kind === 'macvtap').map(({ parent }) => parent);
  const speedOf = new Map(
    [...speeds.matchAll(/([^/]+)\/speed:(\d+)$/gm)].map(([, name, speed]) => [name, Number(speed)]),
  );
  const named = (name: string | undefined): readonly Interface[] =>
    devices.filter((one) => one.name === name);
  const bridgeOf = (device: Interface): string | undefined => {
    const cards = device.kind === 'vlan' ? [device, ...named(device.parent)] : [device];
    const all = [...cards, ...cards.flatMap(({ master }) => named(master))];
    return all.find(({ kind }) => kind === 'bridge' || kind === 'openvswitch')?.name;
  };
  return new Map(
    devices.flatMap((device) => {
      const [bridge, speed] = [bridgeOf(device), speedOf.get(device.name)];
      const use: LinkUse = {
        ...(bridge !== undefined && { bridge }),
        ...(routed.includes(device.name) && { hasDefaultRoute: true }),
        ...(tapped.includes(device.name) && { hasMacvtap: true }),
        ...(speed !== undefined && { speed }),
      };
      return device.addresses.map(({ ip }) => [ip, use] as const);
    }),
  );
}

function objectsIn<T>(list: unknown): readonly T[] {
  return Array.isArray(list) ? list.filter((one) => typeof one === 'object' && one !== null) : [];
}
