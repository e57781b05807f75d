/**
 * Decides whether a node has enough memory for the guests of a service. The rule uses the configured sizes instead of
 * the free memory, because a guest that has just started has touched only a fraction of its memory.
 */
import { memoryText } from '#src/conditions/format.ts';
import { returnsTo } from '#src/resources/flapping.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { mayRunOn } from './service-record.ts';

/** The figures that a node publishes, in MiB. */
export interface NodeMemory {
  /** The memory for managed guests: the total less the host's reserve, its huge pages and unmanaged guests. */
  readonly capacityMiB?: number;
  /** The host's pool of huge pages. */
  readonly hugePagesMiB?: number;
  /** The memory that each service with guests needs, by service ID. It is 0 if unknown. */
  readonly needs: Readonly<Record<string, number>>;
  /** The part of each need that is backed by huge pages. */
  readonly hugePageNeeds?: Readonly<Record<string, number>>;
  /** The MiB/s that all migrations off the node may use together, if the speed of their link is known. */
  readonly migrationMiBps?: number;
}

export interface MemoryShortage {
  readonly neededMiB: number;
  /** The memory that is left for the service. It is negative if the node is already overcommitted. */
  readonly freeMiB: number;
  readonly shortMiB: number;
}

export interface MemoryQuestion {
  /** The services that hold memory on the node, now or hypothetically. Each is listed once. */
  readonly holders: readonly string[];
  readonly memory: NodeMemory | undefined;
  /** See ClusterConfig.overcommit. Defaults to 1. */
  readonly overcommit?: number | undefined;
}

/**
 * Returns what the node lacks to run the given services in addition to those that it has. Returns undefined if they
 * fit, if they already have their memory there, or if the figures are unknown.
 */
export function memoryShortage(
  { holders, memory, overcommit = 1 }: MemoryQuestion,
  services: readonly string[],
): MemoryShortage | undefined {
  if (memory?.capacityMiB === undefined || !services.some((id) => (memory.needs[id] ?? 0) > 0))
    return undefined;
  const added = services.filter((id) => !holders.includes(id));
  const { needs, hugePageNeeds, hugePagesMiB = 0 } = memory;
  // Huge pages beyond the pool are treated as ordinary memory, because a libvirt hook can allocate them on demand.
  const pooledMiB = Math.min(total(hugePageNeeds, holders), hugePagesMiB);
  const usedMiB = total(needs, holders) - pooledMiB;
  const neededMiB = total(needs, added) - Math.min(total(hugePageNeeds, added), hugePagesMiB - pooledMiB);
  const freeMiB = Math.floor(memory.capacityMiB * overcommit) - usedMiB;
  if (neededMiB === 0 || neededMiB <= freeMiB) return undefined;
  return { neededMiB, freeMiB, shortMiB: neededMiB - freeMiB };
}

/** A service also holds memory on the target of its relocation, and on its own node during a restart delay. */
export function holdsMemoryOn(entry: ServiceEntry): readonly number[] {
  if (entry.owner === 0)
    return entry.lastOwner !== 0 && returnsTo(entry) === entry.lastOwner ? [entry.lastOwner] : [];
  const nodes = mayRunOn(entry);
  return entry.after === 'relocate' && !nodes.includes(entry.target) ? [...nodes, entry.target] : nodes;
}

function total(sizes: NodeMemory['hugePageNeeds'], services: readonly string[]): number {
  return sizes === undefined ? 0 : services.reduce((sum, id) => sum + (sizes[id] ?? 0), 0);
}

export function shortageText({ neededMiB, freeMiB }: MemoryShortage): string {
  // Rounding must not make the two sizes look equal.
  const [needed, free] = [memoryText(neededMiB), memoryText(Math.max(0, freeMiB))];
  const sizes = needed === free ? [`${neededMiB} MiB`, `${freeMiB} MiB`] : [needed, free];
  return `not enough memory (${sizes[0]} needed, ${sizes[1]} available)`;
}
