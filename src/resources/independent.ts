/**
 * Decides which resources of a service may fail independently (`__independent_subtree`) and how they are recovered.
 * These are rgmanager's rules, used by subtree-recovery.ts and monitoring.ts.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder, stopOrderOf } from '#src/config/resources/order.ts';

/** A resource and its position in the service's tree. */
export interface Place {
  readonly resource: ResourceConfig;
  /** The resource's id, or its path if the service uses the resource more than once. */
  readonly name: string;
  /** The enclosing independent resources, nearest first. If there are none, a failure fails the whole service. */
  readonly roots: readonly Place[];
}

/** Returns all resources of the service with their positions, in start order. */
export function placesOf(service: ServiceConfig): readonly Place[] {
  const found = new Map<ResourceConfig, Place>();
  const order = startOrder(service);
  const uses = Map.groupBy(order, ({ id }) => id);
  const walk = (resource: ResourceConfig, above: string, around: readonly Place[], top: boolean): void => {
    const path = above === '' ? resource.id : `${above}/${resource.id}`;
    const roots = [...around];
    const place = { resource, name: (uses.get(resource.id)?.length ?? 1) > 1 ? path : resource.id, roots };
    // The guest of a `<vm>` is the service itself.
    if (resource.independent !== 'no' && !(top && service.kind === 'vm')) roots.unshift(place);
    found.set(resource, place);
    for (const child of resource.children) walk(child, path, roots, false);
  };
  for (const resource of service.resources) walk(resource, '', [], true);
  return order.flatMap((resource) => found.get(resource) ?? []);
}

/** Returns the independent resource and all resources nested in it, in start order. */
export function subtreeOf(places: readonly Place[], root: Place): readonly Place[] {
  const inside = new Set(stopOrderOf(root.resource));
  return places.filter(({ resource }) => inside.has(resource));
}

export interface SubtreeChoice {
  /** `leave`: the subtree stays stopped while the service runs. `escalate`: its parent is treated as failed. */
  readonly after: 'restart' | 'leave' | 'escalate';
  /** The updated restart history. */
  readonly restarts: readonly Millis[];
}

/**
 * Chooses the recovery of an independent resource that fails at `now`. __max_restarts=2 allows two restarts within
 * __restart_expire_time. The third failure fails the service, or leaves a non-critical resource stopped. Without these
 * limits, a non-critical resource is left stopped immediately, and any other resource is restarted indefinitely.
 */
export function chooseForSubtree(
  { independent, maxRestarts, restartExpireTime }: ResourceConfig,
  restarts: readonly Millis[],
  now: Millis,
): SubtreeChoice {
  const counts = maxRestarts > 0 && restartExpireTime > 0;
  if (!counts) return { after: independent === 'non-critical' ? 'leave' : 'restart', restarts: [] };
  const counted = restarts.filter((at) => now - at < restartExpireTime);
  if (counted.length < maxRestarts) return { after: 'restart', restarts: [...counted, now] };
  return { after: independent === 'non-critical' ? 'leave' : 'escalate', restarts: [] };
}

export interface Tolerance {
  readonly tolerated: boolean;
  /** The tolerated failures, including this one. */
  readonly failures: readonly Millis[];
}

/** __max_failures=2 tolerates two failed monitors within __failure_expire_time. The third is treated as a failure. */
export function tolerate(
  { maxFailures, failureExpireTime }: ResourceConfig,
  failures: readonly Millis[],
  now: Millis,
): Tolerance {
  if (maxFailures <= 0 || failureExpireTime <= 0) return { tolerated: false, failures: [] };
  const counted = failures.filter((at) => now - at < failureExpireTime);
  if (counted.length >= maxFailures) return { tolerated: false, failures: [] };
  return { tolerated: true, failures: [...counted, now] };
}
