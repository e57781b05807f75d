/** Finds a service by its ID. */
import type { ServiceConfig } from '../model.ts';

/** Cached, because many callers query every service in turn and a configuration is immutable. */
const indexes = new WeakMap<readonly ServiceConfig[], ReadonlyMap<string, ServiceConfig>>();

export function servicesById(services: readonly ServiceConfig[]): ReadonlyMap<string, ServiceConfig> {
  return indexes.getOrInsertComputed(services, () => new Map(services.map((one) => [one.id, one])));
}

export function findService(services: readonly ServiceConfig[], id: string): ServiceConfig | undefined {
  return servicesById(services).get(id);
}
