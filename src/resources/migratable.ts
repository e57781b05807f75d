/**
 * Determines from its agents whether a service can migrate live.
 *
 * The service must consist of one guest and of storage that both nodes can use temporarily (replicated disks or shared
 * volumes). With two guests, one could migrate while the other stays behind.
 */
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { findService } from '#src/config/services/find.ts';
import { groupedDependencies } from './rules/dependents.ts';

export type Migratable =
  | { readonly can: true }
  /** A one-line reason for the operator. */
  | { readonly can: false; readonly why: string };

export function migratable(service: ServiceConfig, registry: AgentRegistry): Migratable {
  if (service.instanceOf !== undefined) return { can: false, why: 'it runs on every node' };
  if (migrateSettings(service).includes('never'))
    return { can: false, why: 'migrate="never" in cluster.xml' };
  if (migrantOf(service, registry) === undefined) return { can: false, why: whyNot(service, registry) };
  return { can: true };
}

/** Like `migratable`, but also considers the other services in cluster.xml. */
export function migratableAmong(
  services: readonly ServiceConfig[],
  service: ServiceConfig,
  registry: AgentRegistry,
): Migratable {
  const own = migratable(service, registry);
  const find = (id: string): ServiceConfig | undefined => findService(services, id);
  const [needed] = own.can ? groupedDependencies({ find }, service) : [];
  return needed === undefined ? own : { can: false, why: `it depends on ${needed}, which must move first` };
}

/** A service that can migrate: its guest and the underlying resources, in start order. */
export interface Migrant {
  readonly guest: ResourceConfig;
  readonly underlying: readonly ResourceConfig[];
}

/** Returns undefined if a resource can neither migrate live nor be used on both nodes during the migration. */
export function migrantOf(service: ServiceConfig, registry: AgentRegistry): Migrant | undefined {
  const order = startOrder(service);
  const guest = order.at(-1);
  const storage = order.slice(0, -1);
  if (guest === undefined || registry.find(guest.type)?.migration === undefined) return undefined;
  const canWait = storage.every(({ type }) => registry.find(type)?.share !== undefined);
  return canWait ? { guest, underlying: storage } : undefined;
}

/** Whether the source must grant access to a resource before the target can use it. */
export function mustLend(service: ServiceConfig, registry: AgentRegistry): boolean {
  return (
    migrantOf(service, registry)?.underlying.some(({ type }) => registry.find(type)?.lend !== undefined) ??
    false
  );
}

function whyNot(service: ServiceConfig, registry: AgentRegistry): string {
  const only = onlyResource(service);
  return only === undefined || registry.find(only.type)?.migration !== undefined
    ? 'only a guest can migrate, and its service may contain only the guest and the drbd and clvm resources of its disks'
    : `${only.id} cannot be active on two nodes during a migration`;
}

/** Whether one of the service's resources can be migrated outside Picket, regardless of cluster.xml. */
export function canMoveExternally(service: ServiceConfig, registry: AgentRegistry): boolean {
  return startOrder(service).some(({ type }) => registry.find(type)?.migration !== undefined);
}

/** Returns undefined if the service has several resources, because one could migrate while the next one fails. */
export function onlyResource(service: ServiceConfig): ResourceConfig | undefined {
  const [resource, ...others] = startOrder(service);
  return others.length === 0 ? resource : undefined;
}

/** Whether a failed migration falls back to a stop and a start on the target (`migrate="fallback"`). */
export function fallsBack(service: ServiceConfig): boolean {
  return migrateSettings(service).includes('fallback');
}

function migrateSettings(service: ServiceConfig): readonly string[] {
  return startOrder(service).map(({ attributes }) => (attributes['migrate'] ?? '').toLowerCase());
}
