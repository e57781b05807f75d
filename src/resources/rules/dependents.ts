/**
 * Orders the starts and stops of services with a hard dependency (`depend`). A dependent service stops before its
 * dependency and starts after it.
 */
import type { ServiceConfig } from '#src/config/model.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { ServiceIndex } from './service-index.ts';
import { mayRunOn } from './service-record.ts';

/**
 * Returns the reason why a dependency forces a running or restarting service to stop, if it does. Frozen services never
 * stop, and neither do the dependents of a service that is only being probed.
 */
export function dependencyStopReason(index: ServiceIndex, service: ServiceConfig): string | undefined {
  const entry = index.entry(service.id);
  if (service.dependMode !== 'hard' || service.depend.length === 0) return undefined;
  if (entry === undefined || entry.owner === 0 || entry.frozen || !staysOrReturns(entry)) return undefined;
  for (const id of service.depend) {
    const needed = index.dependency(id, entry.owner);
    const needs = needed === undefined ? undefined : index.entry(needed.id);
    if (needs === undefined) return `dependency ${id} has no instance on that node`;
    if (!isThere(needs, entry.owner)) return `dependency ${needed?.id} is ${place(needs)}`;
  }
  return undefined;
}

/** The hard dependencies whose graceful stop is waiting for this service on its node. */
export function waitingDependencies(index: ServiceIndex, service: ServiceConfig): readonly string[] {
  const node = index.entry(service.id)?.owner ?? 0;
  return (service.dependMode === 'hard' ? service.depend : []).flatMap((name) => {
    const { id = '' } = index.dependency(name, node) ?? {};
    const entry = index.entry(id);
    return entry?.state === 'stopping' && entry.graceful && entry.owner === node ? id : [];
  });
}

function staysOrReturns({ state, after }: ServiceEntry): boolean {
  if (state === 'starting' || state === 'started' || state === 'migrating') return true;
  return (state === 'stopping' || state === 'recovering') && after === 'restart';
}

/**
 * Whether a dependency is treated as running on the node. This includes state `error`, so that nothing is stopped until
 * an operator has resolved it. It also includes an outgoing migration, which may still fail, and an incoming one, which
 * a dependent may overtake.
 */
function isThere(entry: ServiceEntry, node: number): boolean {
  const { state, owner } = entry;
  if (state === 'migrating') return mayRunOn(entry).includes(node);
  return state === 'error' || (owner === node && (state === 'started' || state === 'checking'));
}

function place({ state }: ServiceEntry): string {
  return state === 'started' ? 'on another node' : state;
}

/**
 * Describes the services that must stop on the node before this one can. A service in `error` may be running on any
 * node, although its entry names at most one owner.
 */
export function stopsFirst(
  index: ServiceIndex,
  id: string,
  node: number,
  mayRunThere: (service: string) => boolean,
): readonly string[] {
  return index.dependents(id).flatMap((dependent) => {
    const entry = index.entry(dependent.id);
    if (entry === undefined || (entry.state !== 'error' && !mayRunOn(entry).includes(node)))
      return mayRunThere(dependent.id) ? [`${dependent.id} (may be running)`] : [];
    if (entry.frozen) return [`${dependent.id} (frozen: picket thaw ${dependent.id})`];
    const needsOperator = entry.state === 'failed' || entry.state === 'error';
    return [
      needsOperator ? `${dependent.id} (${entry.state}: clean up, then picket disable it)` : dependent.id,
    ];
  });
}

/**
 * Describes a frozen service on the same node that depends on this one, directly or indirectly. If there is one, Picket
 * does not move this service automatically, because its stop would have to wait for an operator.
 */
export function frozenAbove(index: ServiceIndex, id: string): string | undefined {
  const owner = index.entry(id)?.owner;
  for (const dependent of index.dependents(id)) {
    const entry = index.entry(dependent.id);
    if (owner === undefined || entry?.owner !== owner) continue;
    if (entry.frozen) return `dependent service ${dependent.id} is frozen: picket thaw ${dependent.id}`;
    const above = frozenAbove(index, dependent.id);
    if (above !== undefined) return above;
  }
  return undefined;
}

/** Whether the stop of the service cannot begin, because a direct or indirect dependent has failed to stop. */
export function waitsForFailed(index: ServiceIndex, id: string): boolean {
  const { state, owner = 0 } = index.entry(id) ?? {};
  if (owner === 0 || (state !== 'stopping' && state !== 'recovering')) return false;
  return index.dependents(id).some((dependent) => {
    const entry = index.entry(dependent.id);
    return entry?.owner === owner && (entry.state === 'failed' || waitsForFailed(index, dependent.id));
  });
}

/** Returns the services with a hard dependency on `id` or, for an instance, on the service that it belongs to. */
export function dependentsOf(services: readonly ServiceConfig[], id: string): readonly string[] {
  const names = [id, services.find((one) => one.id === id)?.instanceOf];
  return services
    .filter(({ depend, dependMode }) => dependMode === 'hard' && depend.some((name) => names.includes(name)))
    .map((one) => one.id);
}

/**
 * Returns groups of services that may stop concurrently, in stop order. Dependents precede their dependencies, and
 * per-node instances come last. Each group is sorted by ascending priority, then in reverse file order.
 */
export function stopWaves(services: readonly ServiceConfig[]): readonly (readonly ServiceConfig[])[] {
  const depths = new Map<string, number>();
  const dependsOn = (service: ServiceConfig): readonly ServiceConfig[] =>
    service.dependMode === 'hard'
      ? services.filter(({ id, instanceOf }) =>
          service.depend.some((one) => one === id || one === instanceOf),
        )
      : [];
  const depthOf = (service: ServiceConfig): number => {
    const known = depths.get(service.id);
    if (known !== undefined) return known;
    // The parser rejects dependency cycles, but this value would end the recursion anyway.
    depths.set(service.id, 0);
    const floor = service.instanceOf === undefined ? instanceDepth() : 0;
    const depth = Math.max(floor, ...dependsOn(service).map((one) => depthOf(one) + 1));
    depths.set(service.id, depth);
    return depth;
  };
  const instances = services.filter(({ instanceOf }) => instanceOf !== undefined);
  const instanceDepth = (): number => Math.max(-1, ...instances.map(depthOf)) + 1;
  const waves = new Map<number, ServiceConfig[]>();
  for (const service of services.toReversed()) {
    const depth = depthOf(service);
    waves.getOrInsert(depth, []).push(service);
  }
  return [...waves]
    .sort(([a], [b]) => b - a)
    .map(([, wave]) => wave.toSorted((a, b) => a.priority - b.priority));
}

/** Returns the hard dependencies in the service's own `keep_together` group, which move when the service does. */
export function groupedDependencies(
  index: Pick<ServiceIndex, 'find'>,
  service: ServiceConfig,
): readonly string[] {
  const { keepTogether, dependMode, depend } = service;
  if (keepTogether === undefined || dependMode !== 'hard') return [];
  return depend.filter((id) => index.find(id)?.keepTogether === keepTogether);
}

/**
 * Why a dependent has taken its group off the node, if it has. The group does not fail back after a timeout, because each
 * attempt would move the healthy dependencies twice. `memberSince` is when the node joined, in wall-clock ms.
 */
export function keepsGroupAway(
  index: Pick<ServiceIndex, 'find' | 'entry'>,
  service: ServiceConfig,
  node: number,
  memberSince: number,
): string | undefined {
  const entry = index.entry(service.id);
  if (entry === undefined || groupedDependencies(index, service).length === 0) return undefined;
  const subject = `${service.id} in its keep_together group`;
  if (entry.failedOn.some((failure) => failure.node === node)) return `${subject} has failed there`;
  return entry.targetBy === 'operator' && memberSince <= entry.since
    ? `an operator moved ${subject}`
    : undefined;
}

/**
 * Returns the service and all services that must share its node, through hard dependencies in either direction or
 * through `keep_together`. Per-node instances are excluded, because they never move.
 */
export function colocated(index: ServiceIndex, service: ServiceConfig): readonly ServiceConfig[] {
  const found = new Set([service]);
  for (const one of found) {
    const needed = one.dependMode === 'hard' ? one.depend.flatMap((id) => index.find(id) ?? []) : [];
    for (const other of [...needed, ...index.dependents(one.id), ...index.together(one)])
      if (other.only === undefined) found.add(other);
  }
  return [...found];
}
