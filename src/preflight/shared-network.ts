/** Detects whether this host reaches an address over a network that guests or other machines use too. */
import { canonicalIp } from '#src/base/address.ts';
import { LIST_ADDRESSES } from '#src/base/interfaces.ts';
import { parseJson } from '#src/base/json.ts';
import { type AskPorts, ask } from './ask-host.ts';
import { LIST_ROUTES, parseLinkUses } from './link-use.ts';

interface KernelRoute {
  readonly gateway?: string;
  readonly prefsrc?: string;
}

/** False only if the network is known to be private. Picket does not resolve host names. Never rejects. */
export async function isSharedNetwork(ports: AskPorts, host: string): Promise<boolean> {
  const ip = canonicalIp(host);
  if (ip === undefined) return true;
  const [route = '', addresses = '', defaultRoutes] = await Promise.all([
    ask(ports, 'ip', ['-json', 'route', 'get', ip]),
    ask(ports, 'ip', LIST_ADDRESSES),
    ask(ports, 'ip', LIST_ROUTES),
  ]);
  const { gateway, prefsrc = '' } = (parseJson(route) as KernelRoute[] | undefined)?.[0] ?? {};
  const use = parseLinkUses(addresses, defaultRoutes).get(canonicalIp(prefsrc) ?? '');
  if (use === undefined || defaultRoutes === undefined) return true;
  return [gateway, use.bridge, use.hasMacvtap, use.hasDefaultRoute].some((sign) => sign !== undefined);
}
