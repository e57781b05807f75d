/** Detects what else uses the network of a host's address, in order to find the private link between the nodes. */
import { canonicalIp } from '#src/base/address.ts';
import { parseJson } from '#src/base/json.ts';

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

interface Device {
  readonly ifname?: string;
  /** The parent of a VLAN, or the other end of a veth pair. */
  readonly link?: string;
  readonly master?: string;
  readonly linkinfo?: { readonly info_kind?: string };
  readonly addr_info?: readonly { readonly local?: string }[];
}

interface Route {
  readonly dev?: string;
  readonly nexthops?: readonly Route[];
}

/** `speeds` has a line `/sys/class/net/NAME/speed:MBITS` for each interface. Never throws. */
export function parseLinkUses(addresses: string, routes = '', speeds = ''): LinkUses {
  const devices = objectsIn<Device>(parseJson(addresses));
  const routed = objectsIn<Route>(parseJson(routes)).flatMap((route) =>
    [route, ...objectsIn<Route>(route.nexthops)].map(({ dev }) => dev),
  );
  const tapped = devices.filter(({ linkinfo }) => linkinfo?.info_kind === 'macvtap').map(({ link }) => link);
  const speedOf = new Map(
    [...speeds.matchAll(/([^/]+)\/speed:(\d+)$/gm)].map(([, name, speed]) => [name, Number(speed)]),
  );
  const named = (name: string | undefined): readonly Device[] =>
    devices.filter(({ ifname }) => name !== undefined && ifname === name);
  const bridgeOf = (device: Device): string | undefined => {
    const cards = device.linkinfo?.info_kind === 'vlan' ? [device, ...named(device.link)] : [device];
    return [...cards, ...cards.flatMap(({ master }) => named(master))].find(({ linkinfo }) =>
      ['bridge', 'openvswitch'].includes(linkinfo?.info_kind ?? ''),
    )?.ifname;
  };
  return new Map(
    devices.flatMap((device) => {
      const [bridge, speed] = [bridgeOf(device), speedOf.get(device.ifname)];
      const use: LinkUse = {
        ...(bridge !== undefined && { bridge }),
        ...(routed.includes(device.ifname) && { hasDefaultRoute: true }),
        ...(tapped.includes(device.ifname) && { hasMacvtap: true }),
        ...(speed !== undefined && { speed }),
      };
      return objectsIn<{ readonly local?: unknown }>(device.addr_info).map(
        ({ local }) => [canonicalIp(String(local)) ?? '', use] as const,
      );
    }),
  );
}

function objectsIn<T>(list: unknown): readonly T[] {
  return Array.isArray(list) ? list.filter((one) => typeof one === 'object' && one !== null) : [];
}
