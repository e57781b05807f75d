/** Constructs the watch of the migration connections, and the warnings about unencrypted migrations. */
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { createMigrationWatch, type MigrationWatch } from '#src/cluster/guests/migration-watch.ts';
import { migrationTarget } from '#src/cluster/services/running-migrations.ts';
import {
  createUnencryptedMigrations,
  type UnencryptedMigrations,
} from '#src/cluster/services/unencrypted-migrations.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { migrationRoutes, migrationUris, testConnection } from '#src/preflight/guests/connection.ts';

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

export function wireUnencryptedMigrations(
  context: NodeContext,
  { events, ports, sharedNetwork = async () => undefined }: NodeDeps,
  watch: MigrationWatch | undefined,
): UnencryptedMigrations {
  return createUnencryptedMigrations({
    ...context,
    events,
    sharedNetwork,
    spread: (report) => context.rpc().spread(report),
    candidates: () => watch?.candidates() ?? [],
    async routes({ attributes }, to) {
      const target = migrationTarget(context.config(), to, context.membership().peer(to));
      return target === undefined ? [] : migrationRoutes(await hostUri(ports.files), attributes, target);
    },
  });
}
