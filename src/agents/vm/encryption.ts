/** Decides whether a migration sends the guest's memory through libvirt's encrypted connection. */
import type { MigrationTarget } from '#src/config/agent.ts';
import type { Route } from './migrate-command.ts';
import type { MigrationSettings } from './settings.ts';

/** Returns the route and the settings for one attempt. The tunnel is slower, so a private link does without it. */
export async function withEncryption(
  route: Route,
  settings: MigrationSettings,
  { nodeName, isShared }: Pick<MigrationTarget, 'nodeName' | 'isShared'>,
): Promise<{ readonly route: Route; readonly settings: MigrationSettings }> {
  if (!mayTunnel(route.uri, settings) || (await isShared?.(hostOf(route.data) || nodeName)) !== true)
    return { route, settings };
  // libvirt refuses post-copy and a destination for the memory together with a tunnel.
  const tunnel = { ...settings, tunnelled: true, postcopy: false };
  return { route: { ...route, data: undefined }, settings: tunnel };
}

/** Whether a migration to that URI uses the tunnel if its network is shared. */
export function mayTunnel(uri: string, { tunnelsIfShared }: MigrationSettings): boolean {
  return tunnelsIfShared && isEncrypted(uri);
}

/** Empty if the route has no address for the memory. libvirt then uses the host name of the target. */
export function hostOf(data = ''): string {
  return URL.parse(data)?.hostname.replaceAll(/[[\]]/g, '') ?? '';
}

/** Whether a remote libvirt URI uses SSH or TLS. TLS is libvirt's default transport. */
export function isEncrypted(uri: string): boolean {
  return /^\w+(?:\+(?:ssh|libssh2?|tls))?:/i.test(uri);
}
