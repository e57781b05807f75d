/** Detects whether this host reaches an address over a network that guests or other machines use too. */
import { canonicalIp } from '#src/config/addresses/address.ts';
import { parseJson } from '#src/host/json.ts';
import { type AskPorts, ask } from './ask-host.ts';
import { LIST_ADDRESSES, LIST_ROUTES, parseLinkUses } from './link-use.ts';

interface KernelRoute {
  readonly dev?: string;
  readonly gateway?: string;
  readonly prefsrc?: string;
}

/** Describes the network for a message. Undefined only if the network is known to be private. Never rejects. */
export async function sharedNetwork(ports: AskPorts, host: string): Promise<string | undefined> {
  const ip = canonicalIp(host);
  if (ip === undefined) return unknown(`Picket does not resolve the host name ${host}`);
  const [route = '', addresses = '', defaultRoutes] = await Promise.all([
    ask(ports, 'ip', ['-json', 'route', 'get', ip]),
    ask(ports, 'ip', LIST_ADDRESSES),
    ask(ports, 'ip', LIST_ROUTES),
  ]);
  const { dev, gateway, prefsrc = '' } = (parseJson(route) as KernelRoute[] | undefined)?.[0] ?? {};
  const use = parseLinkUses(addresses, defaultRoutes).get(canonicalIp(prefsrc) ?? '');
  if (use === undefined || defaultRoutes === undefined) return unknown(`the route to ${ip} is unknown`);
  if (use.bridge !== undefined) return shared(`${ip} is on the network of bridge ${use.bridge}`);
  if (gateway !== undefined) return shared(`${ip} is behind the router ${gateway}`);
  if (use.hasMacvtap) return shared(`guests use ${dev} through macvtap`);
  return use.hasDefaultRoute ? shared(`${dev} has the default route`) : undefined;
}

function shared(evidence: string): string {
  return `a shared network (${evidence})`;
}

function unknown(cause: string): string {
  return `a network that may be shared (${cause})`;
}
