/** Constructs the watch of the migration connections. */
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { createMigrationWatch, type MigrationWatch } from '#src/cluster/guests/migration-watch.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { migrationUris, testConnection } from '#src/preflight/guests/connection.ts';

/** Undefined on a node without libvirt. */
export function wireMigrationWatch(
  context: NodeContext,
  { agents, ports, guestsDirectory }: NodeDeps,
  redact: (text: string) => string,
): MigrationWatch | undefined {
  if (guestsDirectory === undefined) return undefined;
  return createMigrationWatch({
    ...context,
    agents,
    redact,
    members: () => context.membership().agreement.activeView?.members.map(({ id }) => id) ?? [],
    routes: async ({ attributes }, to) =>
      migrationUris(context.config(), await hostUri(ports.files), attributes, to),
    connect: (uri) => testConnection(ports, uri),
  });
}
