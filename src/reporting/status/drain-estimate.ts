/** The time that the migrations off a node in standby still need, as every member shows it. */

import type { MigrationEstimate, MigrationProgressStatus } from '#src/api/types/shared-status.ts';
import type { Millis } from '#src/base/ports.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { memoryOf } from '#src/cluster/ledger/memory-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Observations } from '#src/cluster/reporter/view.ts';
import { estimateMigrations } from '#src/cluster/services/migration-estimate.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { canceledMove } from '#src/resources/rules/canceled-move.ts';

export interface DrainEstimateInput {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  /** Wall-clock ms. */
  readonly now: Millis;
  readonly placement?: Observations['placement'];
  /** The progress of a migration that began at `since` (wall-clock ms); undefined while it is unknown. */
  readonly progress?: (service: string, since: Millis) => MigrationProgressStatus | undefined;
  readonly canMigrate?: (service: ServiceConfig) => boolean;
}

export function drainEstimate(
  { config, ledger, now, placement, progress, canMigrate }: DrainEstimateInput,
  node: NodeId,
): MigrationEstimate | undefined {
  const memory = standbyDirective(ledger, node) && memoryOf(ledger, node);
  if (memory === undefined) return undefined;
  const moving = placement && (placement.left.get(node)?.moving ?? []);
  const guests = config.services.filter((service) => {
    const entry = serviceEntry(ledger, service.id);
    if (entry?.owner !== node || canMigrate?.(service) !== true || moving?.includes(service.id) === false)
      return false;
    if (entry.state === 'migrating') return entry.migration?.canceled === undefined;
    return entry.state === 'started' && !entry.frozen && canceledMove(entry) === undefined;
  });
  return estimateMigrations(config, guests, memory, (id) => {
    const migration = serviceEntry(ledger, id)?.migration;
    return (
      migration && { percent: progress?.(id, migration.since)?.percent ?? 0, elapsed: now - migration.since }
    );
  });
}
