/** The order in which the resources of a service start and stop. */

import type { ResourceConfig, ServiceConfig } from '../model.ts';
import { isForbidden, placeOf } from './levels.ts';

/** Cached, because placement queries every service repeatedly and a configuration is immutable. */
const startOrders = new WeakMap<ServiceConfig['resources'], readonly ResourceConfig[]>();

/**
 * Returns all resources of the service in start order. A parent starts before its children, and a whole subtree before
 * its next sibling. Siblings are ordered by type (levels.ts), and by file order within a type.
 */
export function startOrder({ resources }: ServiceConfig): readonly ResourceConfig[] {
  return startOrders.getOrInsertComputed(resources, () => startAll(resources, 'service'));
}

/**
 * Returns the resources in stop order. Children stop before their parent, and a whole subtree before its next sibling.
 * Siblings are ordered by type, and by reverse file order within a type. This is the reverse of `startOrder`, with two
 * exceptions from rgmanager: ip stops before smb, and inside a file system, fs stops before clusterfs.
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

/** toSorted is stable, so equal positions keep their input order. */
function inOrder(
  op: 'start' | 'stop',
  siblings: readonly ResourceConfig[],
  parent: string,
): readonly ResourceConfig[] {
  return siblings
    .filter(({ type }) => !isForbidden(type, parent))
    .toSorted((a, b) => placeOf(op, a.type, parent) - placeOf(op, b.type, parent));
}

/** Returns the resource and all its descendants in file order. */
export function withDescendants(resource: ResourceConfig): readonly ResourceConfig[] {
  return [resource, ...resource.children.flatMap(withDescendants)];
}
