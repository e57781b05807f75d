/** Determines whether a migration sends the guest's memory unencrypted, and which attributes would encrypt it. */
import type { PlainStream } from '../agent.ts';
import type { Route } from './migrate-command.ts';
import type { MigrationSettings } from './settings.ts';

/** Undefined if the memory is encrypted on this route. */
export function plainStream(
  { uri, data }: Route,
  { tunnelled, postcopy, transport, uri: customUri }: MigrationSettings,
  nodeName: string,
): PlainStream | undefined {
  const isSecure = isEncrypted(uri);
  if (tunnelled && isSecure) return undefined;
  const attributes = [
    ...(tunnelled ? [] : ['tunnelled="yes"']),
    ...(postcopy ? ['postcopy="no"'] : []),
    ...(!isSecure && customUri !== undefined ? ['migration_uri="auto"'] : []),
    ...(!isSecure && transport === 'tcp' ? ['migrate_transport="ssh"'] : []),
  ];
  // Without an address for the memory, libvirt uses the host name of the target.
  const host = URL.parse(tunnelled ? uri : (data ?? ''))?.hostname.replaceAll(/[[\]]/g, '') || nodeName;
  return { host, attributes };
}

/** Whether a remote libvirt URI uses SSH or TLS. TLS is libvirt's default transport. */
export function isEncrypted(uri: string): boolean {
  return /^\w+(?:\+(?:ssh|libssh2?|tls))?:/i.test(uri);
}
