/**
 * The memory of simulated hosts. A host has no known size until one is set, and a guest needs what its `memory`
 * attribute says. If cluster.xml sets `overcommit`, no start or migration may exceed the size of a host.
 */
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';
import type { Invariants } from './invariants.ts';

export interface MemoryWorld {
  /** Sets a host's figures. Its daemon reads them within 20 s. Any `needs` replace those from cluster.xml. */
  set(node: number, figures: Partial<NodeMemory>): void;
  /** What the daemon on the node measures. */
  measure(node: number, config: ClusterConfig): NodeMemory;
  /** Whether the node's last measurement leaves room for all these services. */
  fits(services: readonly string[], node: number): boolean;
  /** Called when a service begins to start on the node, or has migrated to it. */
  arrives(service: string, node: number): void;
}

export function createMemoryWorld({ where, report }: Pick<Invariants, 'where' | 'report'>): MemoryWorld {
  const hosts = new Map<number, Partial<NodeMemory>>();
  /** Each node's last measurement, and the factor that applied to it. */
  const limits = new Map<number, NodeMemory & { readonly overcommit: number | undefined }>();
  /** The node on which each service last arrived. It may be restarted there even if the node is overcommitted. */
  const homes = new Map<string, number>();
  return {
    set: (node, figures) => void hosts.set(node, figures),
    measure(node, { services, overcommit }) {
      const figures = hosts.get(node);
      const guests = figures === undefined && overcommit === undefined ? [] : services.flatMap(needOf);
      const needs = guests.map(([id, need]) => [id, figures?.needs?.[id] || need]);
      const measured = { ...figures, needs: Object.fromEntries(needs) };
      limits.set(node, { ...measured, overcommit });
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

function needOf(service: ServiceConfig): readonly (readonly [id: string, mebibytes: number])[] {
  const guests = startOrder(service).filter(({ type }) => type === 'simguest' || type === 'vm');
  const need = guests.reduce((sum, { attributes }) => sum + (Number(attributes['memory']) || 0), 0);
  return guests.length === 0 ? [] : [[service.id, need]];
}
