/** The state of a local service's independent resources. It is stored with the service (local-machine.ts). */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { type Place, placesOf, subtreeOf } from '#src/resources/independent.ts';
import type { ServicePart } from '#src/resources/service-entry.ts';

/** Independent resources are identified by Place.name. */
export interface SubtreeState {
  /** Resources that are down while the rest of the service runs. */
  readonly parts: Map<string, ServicePart>;
  /** Pending failures and their reasons. */
  readonly failing: Map<string, string>;
  /** Restarts that still count against __max_restarts, in monotonic ms. */
  readonly restarts: Map<string, readonly Millis[]>;
  /** Retry timers of resources that failed to start. */
  readonly tries: Map<string, Cancel>;
  /** Resources that a probe of the whole service found down. They are checked first when monitoring starts. */
  readonly found: Set<string>;
  /** Resources that are currently being stopped or started. */
  inProgress: readonly string[];
}

export function createSubtreeState(): SubtreeState {
  return {
    parts: new Map(),
    failing: new Map(),
    restarts: new Map(),
    tries: new Map(),
    found: new Set(),
    inProgress: [],
  };
}

/** Clears the state when the whole service is stopped or started. */
export function resetSubtrees(state: SubtreeState): void {
  cancelRetries(state);
  for (const known of [state.parts, state.failing, state.restarts, state.found]) known.clear();
  state.inProgress = [];
}

/** Discards the state of resources that were stopped or started for another reason. */
export function forgetParts(state: SubtreeState, names: Iterable<string>): void {
  for (const name of names) {
    state.tries.get(name)?.();
    for (const known of [state.tries, state.parts, state.failing, state.restarts]) known.delete(name);
    state.found.delete(name);
  }
}

export function cancelRetries({ tries }: SubtreeState): void {
  for (const cancel of tries.values()) cancel();
  tries.clear();
}

/** Records that the root is down, replacing the state of all nested subtrees. */
export function setPart(state: SubtreeState, places: readonly Place[], root: Place, part: ServicePart): void {
  for (const { name } of subtreeOf(places, root)) {
    state.tries.get(name)?.();
    state.tries.delete(name);
    state.parts.delete(name);
  }
  state.parts.set(root.name, part);
}

/** Whether the resource belongs to an independent subtree that is down. */
export function isDown({ parts }: SubtreeState, service: ServiceConfig, resource: ResourceConfig): boolean {
  const place = placesOf(service).find((one) => one.resource === resource);
  return place?.roots.some(({ name }) => parts.has(name)) === true;
}

/** Returns the resources that must not be monitored because they are down, stopping or starting. */
export function unwatched(state: SubtreeState, service: ServiceConfig): ReadonlySet<string> {
  const places = placesOf(service);
  const down = places.filter(({ roots }) => roots.some(({ name }) => state.parts.has(name)));
  return new Set([...down.map(({ name }) => name), ...state.inProgress]);
}
