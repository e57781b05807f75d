/**
 * Estimates how long the migrations off a node take. It assumes that the configured memory is transferred once. Unused
 * memory makes a migration faster, and memory that the guest keeps changing makes it slower.
 */
import type { MigrationEstimate } from '#src/api/types/shared-status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { concurrentMigrations } from '#src/config/services/migration-limits.ts';
import { ASSUMED_LINK } from '#src/preflight/guests/link-budget.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

export interface Progress {
  readonly percent: number;
  readonly elapsed: Millis;
}

/** Before this, the setup of a migration dominates its rate. */
const MEASURABLE_MS: Millis = 5_000;

/** `memory` has the figures of the source. `progressOf` applies to a migration that has begun. */
export function estimateMigrations(
  { maxParallel }: Pick<ClusterConfig, 'maxParallel'>,
  guests: readonly ServiceConfig[],
  memory: NodeMemory | undefined,
  progressOf: (service: string) => Progress | undefined = () => undefined,
): MigrationEstimate | undefined {
  const transfers = guests.map((guest) => {
    const { percent = 0, elapsed = 0 } = progressOf(guest.id) ?? {};
    const size = memory?.needs[guest.id] ?? 0;
    const done = (size * percent) / 100;
    const limit = Number(startOrder(guest).at(-1)?.attributes['migrate_bandwidth']) || Infinity;
    const isMeasurable = done > 0 && elapsed >= MEASURABLE_MS && limit === Infinity;
    return { mib: size - done, limit, rates: isMeasurable ? [(done * 1_000) / elapsed] : [] };
  });
  const total = sum(transfers.map(({ mib }) => mib));
  if (total <= 0) return undefined;
  const slots = Math.min(concurrentMigrations(maxParallel), guests.length);
  // A switch, a tunnel or the CPU can be slower than the network card.
  const rates = transfers.flatMap((transfer) => transfer.rates);
  const measured = rates.length > 0 ? (sum(rates) / rates.length) * slots : Infinity;
  const budget = memory?.migrationMiBps ?? ASSUMED_LINK.budget;
  const onLink = total / Math.min(budget, measured);
  const limited = transfers.map(({ mib, limit }) => mib / limit);
  const seconds = Math.max(onLink, ...limited, sum(limited) / slots);
  return {
    duration: Math.ceil(seconds) * 1_000,
    memoryMiB: Math.ceil(total),
    bandwidthMiBps: Math.round(total / seconds),
    ...(memory?.migrationMiBps === undefined &&
      budget <= measured && { assumedLinkMbps: ASSUMED_LINK.megabits }),
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((all, one) => all + one, 0);
}
