/**
 * Estimates how long the migrations off a node take. It assumes that the configured memory is transferred once. Unused
 * memory makes a migration faster, and memory that the guest keeps changing makes it slower.
 */

import type { MigrationEstimate } from '#src/api/types/status.ts';
import { concurrentMigrations } from '#src/config/migration-limits.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import { ASSUMED_LINK } from '#src/preflight/guests/link-budget.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

/** `memory` has the figures of the source. `percentDone` returns the progress of a migration that has begun. */
export function estimateMigrations(
  { maxParallel }: Pick<ClusterConfig, 'maxParallel'>,
  guests: readonly ServiceConfig[],
  memory: NodeMemory | undefined,
  percentDone: (service: string) => number = () => 0,
): MigrationEstimate | undefined {
  const transfers = guests.map((guest) => ({
    mib: (memory?.needs[guest.id] ?? 0) * (1 - percentDone(guest.id) / 100),
    limit: Number(startOrder(guest).at(-1)?.attributes['migrate_bandwidth']) || Infinity,
  }));
  const total = sum(transfers.map(({ mib }) => mib));
  if (total <= 0) return undefined;
  const onLink = total / (memory?.migrationMiBps ?? ASSUMED_LINK.budget);
  const limited = transfers.map(({ mib, limit }) => mib / limit);
  const seconds = Math.max(onLink, ...limited, sum(limited) / concurrentMigrations(maxParallel));
  return {
    duration: Math.ceil(seconds) * 1_000,
    memoryMiB: Math.ceil(total),
    bandwidthMiBps: Math.round(total / seconds),
    ...(memory?.migrationMiBps === undefined && { assumedLinkMbps: ASSUMED_LINK.megabits }),
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((all, one) => all + one, 0);
}
