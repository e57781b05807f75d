/**
 * The memory of simulated hosts. A host has no known size until one is set, and a guest needs what its `memory`
 * attribute specifies.
 */
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

export interface MemoryWorld {
  /** Sets a host's figures. Its daemon reads them within 20 s. Any `needs` replace those from cluster.xml. */
  set(node: number, figures: Partial<NodeMemory>): void;
  /** What the daemon on the node measures. */
  measure(node: number, config: ClusterConfig): NodeMemory;
}

export function createMemoryWorld(): MemoryWorld {
  const hosts = new Map<number, Partial<NodeMemory>>();
  return {
    set: (node, figures) => void hosts.set(node, figures),
    measure(node, { services, overcommit }) {
      const figures = hosts.get(node);
      const guests = figures === undefined && overcommit === undefined ? [] : services.flatMap(needOf);
      const needs = guests.map(([id, need]) => [id, figures?.needs?.[id] || need]);
      return { ...figures, needs: Object.fromEntries(needs) };
    },
  };
}

function needOf(service: ServiceConfig): readonly (readonly [id: string, mebibytes: number])[] {
  const guests = startOrder(service).filter(({ type }) => type === 'simguest' || type === 'vm');
  const need = guests.reduce((sum, { attributes }) => sum + (Number(attributes['memory']) || 0), 0);
  return guests.length === 0 ? [] : [[service.id, need]];
}
