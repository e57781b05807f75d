/** If cluster.xml sets `overcommit`, no start or migration may exceed the size of a host. */
import type { NodeMemory } from '#src/resources/rules/memory.ts';
import { createMemoryWorld, type MemoryWorld } from '#src/sim/memory.ts';
import type { Invariants } from './invariants.ts';

export interface CheckedMemory extends MemoryWorld {
  /** Whether the node's last measurement leaves room for all these services. */
  fits(services: readonly string[], node: number): boolean;
  /** Called when a service begins to start on the node, or has migrated to it. */
  arrives(service: string, node: number): void;
}

export function createCheckedMemory({ where, report }: Pick<Invariants, 'where' | 'report'>): CheckedMemory {
  const memory = createMemoryWorld();
  /** Each node's last measurement, and the factor that applied to it. */
  const limits = new Map<number, NodeMemory & { readonly overcommit: number | undefined }>();
  /** The node on which each service last arrived. It may be restarted there even if the node is overcommitted. */
  const homes = new Map<string, number>();
  return {
    set: memory.set,
    measure(node, config) {
      const measured = memory.measure(node, config);
      limits.set(node, { ...measured, overcommit: config.overcommit });
      return measured;
    },
    fits(services, node) {
      const { capacityMiB = Infinity, overcommit = Infinity, needs = {} } = limits.get(node) ?? {};
      return !(services.reduce((sum, id) => sum + (needs[id] ?? 0), 0) > capacityMiB * overcommit);
    },
    arrives(service, node) {
      const isRestart = homes.get(service) === node;
      homes.set(service, node);
      const { capacityMiB, overcommit, needs = {} } = limits.get(node) ?? {};
      if (isRestart || capacityMiB === undefined || overcommit === undefined || !needs[service]) return;
      const there = Object.keys(needs).filter((id) => id === service || where(id).includes(node));
      const used = there.reduce((sum, id) => sum + (needs[id] ?? 0), 0);
      if (used > capacityMiB * overcommit)
        report(
          'memory',
          `${service} overcommits node ${node}: its guests need ${used} of ${capacityMiB} MiB`,
        );
    },
  };
}
