/** The order in which the resources of a service start and stop. Pure. */
import { isForbidden, placeOf } from './levels.ts';
import type { ResourceConfig, ServiceConfig } from './model.ts';

/** Start orders already worked out: placement asks for every service again and again, and a configuration never changes. */
const startOrders = new WeakMap<ServiceConfig['resources'], readonly ResourceConfig[]>();

/**
 * All resources of the service in the order in which they start: a parent before its children, the whole subtree of
 * one child before its next sibling, siblings by their types (levels.ts), and in the order of the file within a type.
 */
export function startOrder({ resources }: ServiceConfig): readonly ResourceConfig[] {
  const order = startOrders.get(resources) ?? startAll(resources, 'service');
  startOrders.set(resources, order);
  return order;
}

/**
 * The same resources in the order in which they stop: children before their parent, the subtree of one before its next
 * sibling, siblings by their types, and against the order of the file within a type. The reverse of `startOrder` but
 * for two pairs of siblings, as in rgmanager: ip stops before smb, and in a file system fs before clusterfs.
 */
export function stopOrder(service: ServiceConfig): readonly ResourceConfig[] {
  return stopAll(service.resources, 'service');
}

export function startOrderOf(resource: ResourceConfig): readonly ResourceConfig[] {
  return [resource, ...startAll(resource.children, resource.type)];
}

export function stopOrderOf(resource: ResourceConfig): readonly ResourceConfig[] {
  return [...stopAll(resource.children, resource.type), resource];
}

function startAll(siblings: readonly ResourceConfig[], parent: string): readonly ResourceConfig[] {
  return inOrder('start', siblings, parent).flatMap(startOrderOf);
}

function stopAll(siblings: readonly ResourceConfig[], parent: string): readonly ResourceConfig[] {
  return inOrder('stop', siblings.toReversed(), parent).flatMap(stopOrderOf);
}

/** toSorted is stable, so equal places keep the order given. */
function inOrder(
  op: 'start' | 'stop',
  siblings: readonly ResourceConfig[],
  parent: string,
): readonly ResourceConfig[] {
  return siblings
    .filter(({ type }) => !isForbidden(type, parent))
    .toSorted((a, b) => placeOf(op, a.type, parent) - placeOf(op, b.type, parent));
}

/** The resource and all resources nested in it, in the order of the file. */
export function withDescendants(resource: ResourceConfig): readonly ResourceConfig[] {
  return [resource, ...resource.children.flatMap(withDescendants)];
}
