/**
 * The constraints that a service inherits from its hard dependencies, directly or indirectly. They are not part of the
 * model, because releases compare its checksum.
 */
import type { ServiceConfig } from '../model.ts';

export interface Inherited {
  /** The health checks of the service and of its dependencies. */
  readonly needs: readonly string[];
  /** The services to which it or one of its dependencies yields. */
  readonly yieldsTo: readonly string[];
}

const cache = new WeakMap<readonly ServiceConfig[], ReadonlyMap<string, Inherited>>();

export function withInherited(services: readonly ServiceConfig[], service: ServiceConfig): Inherited {
  const all = cache.getOrInsertComputed(services, inheritAll);
  return all.get(service.id) ?? { needs: service.needs, yieldsTo: service.yieldsTo ?? [] };
}

function inheritAll(services: readonly ServiceConfig[]): ReadonlyMap<string, Inherited> {
  const dependents = new Map<string, ServiceConfig[]>();
  for (const service of services)
    for (const id of service.dependMode === 'hard' ? service.depend : [])
      dependents.getOrInsert(id, []).push(service);
  const found = new Map<string, Inherited>();
  for (const source of services.filter(({ needs, yieldsTo }) => needs.length > 0 || yieldsTo !== undefined)) {
    const heirs = new Set([source]);
    for (const { id, instanceOf } of heirs) {
      const { needs = [], yieldsTo = [] } = found.get(id) ?? {};
      found.set(id, {
        needs: [...new Set([...needs, ...source.needs])],
        yieldsTo: [...new Set([...yieldsTo, ...(source.yieldsTo ?? [])])],
      });
      for (const dependent of dependents.get(instanceOf ?? id) ?? []) heirs.add(dependent);
    }
  }
  return found;
}
