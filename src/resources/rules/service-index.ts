/**
 * An index of the services by node. It is updated incrementally, so that placing one service does not scan a thousand
 * others, and it is rebuilt when cluster.xml changes.
 */

import type { ServiceConfig } from '#src/config/model.ts';
import { servicesById } from '#src/config/services/find.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { apartGroups } from '#src/config/services/keep-apart.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { holdsMemoryOn } from './memory.ts';
import { mayRunOn, wantsStart } from './service-record.ts';

export interface ServiceIndex {
  /** All services, in file order. */
  readonly services: readonly ServiceConfig[];
  find(id: string): ServiceConfig | undefined;
  /** Returns the ledger entry of a service, or undefined if the service is not in cluster.xml. */
  entry(id: string): ServiceEntry | undefined;
  readonly entries: ReadonlyMap<string, ServiceEntry>;
  /** Updates an entry. Entries of unknown services are ignored. */
  set(id: string, entry: ServiceEntry): void;
  /** The services whose entry passes the test, in file order. This is much faster than an `entry` call for each. */
  where(test: (entry: ServiceEntry, service: ServiceConfig) => boolean): readonly ServiceConfig[];
  /** Services that are waiting for placement, in start order. */
  waiting(): readonly ServiceConfig[];
  /** Services that the node owns, or that migrate to it, in start order. */
  on(node: number): readonly ServiceConfig[];
  /** The IDs of the services that hold memory on the node. See memory.ts. */
  memoryHolders(node: number): readonly string[];
  /** Excludes instances of `instances="all"`, which run on every node. */
  load(node: number): NodeLoad;
  /** Returns the instances of a service with instances="all", and none for any other service. */
  instances(id: string): readonly ServiceConfig[];
  /** Resolves the `id` in a `depend` to the service itself or to its instance on the node. */
  dependency(id: string, node: number): ServiceConfig | undefined;
  /** Services with a hard dependency, in file order. */
  readonly dependent: readonly ServiceConfig[];
  /** Whether changes to other services can affect which nodes are eligible for this one. */
  isRelated(service: ServiceConfig): boolean;
  /** Services with a hard dependency on this one. */
  dependents(id: string): readonly ServiceConfig[];
  /** The other services in the `keep_apart` or `keep_together` group. */
  apart(service: ServiceConfig): readonly ServiceConfig[];
  together(service: ServiceConfig): readonly ServiceConfig[];
  /** The services that yield to this one, including their hard dependents. */
  yielders(id: string): readonly ServiceConfig[];
  /** The services to which any other yields. */
  readonly important: readonly ServiceConfig[];
  /** Services with exclusive="1" that the node owns, or that migrate to it. */
  exclusive(node: number): readonly ServiceConfig[];
  /** Negative when `a` starts before `b`. */
  compare(a: ServiceConfig, b: ServiceConfig): number;
}

export interface NodeLoad {
  readonly services: number;
  readonly weight: number;
}

const NONE: readonly ServiceConfig[] = [];
const NOWHERE: readonly number[] = [];
const IDLE: NodeLoad = { services: 0, weight: 0 };

/** `entryOf` is called once for each service. */
export function createServiceIndex(
  services: readonly ServiceConfig[],
  entryOf: (service: ServiceConfig) => ServiceEntry,
): ServiceIndex {
  const byId = servicesById(services);
  const turns = new Map(inStartOrder(services).map(({ id }, turn) => [id, turn]));
  const instances = Map.groupBy(services, ({ instanceOf }) => instanceOf);
  const apart = Map.groupBy(
    services.flatMap((service) => apartGroups(service).map((group) => ({ group, service }))),
    ({ group }) => group,
  );
  const together = Map.groupBy(services, ({ keepTogether }) => keepTogether);
  const dependents = dependentsOf(services, instances);
  const yielders = new Map<string, ServiceConfig[]>();
  for (const service of services)
    for (const id of withInherited(services, service).yieldsTo) yielders.getOrInsert(id, []).push(service);
  const entries = new Map<string, ServiceEntry>();
  const waiting = new Set<ServiceConfig>();
  const owned = new Map<number, Set<ServiceConfig>>();
  const alone = new Map<number, readonly ServiceConfig[]>();
  const holders = new Map<number, Set<string>>();
  const loads = new Map<number, NodeLoad>();

  const compare = (a: ServiceConfig, b: ServiceConfig): number => turnOf(a) - turnOf(b);
  const turnOf = ({ id }: ServiceConfig): number => turns.get(id) ?? 0;

  function moveLoad(service: ServiceConfig, node: number, sign: 1 | -1): void {
    if (service.instanceOf !== undefined) return;
    const { services: count, weight } = loads.get(node) ?? IDLE;
    loads.set(node, { services: count + sign, weight: weight + sign * service.weight });
  }

  function remove(service: ServiceConfig, node: number): void {
    if (isExclusive(service))
      alone.set(
        node,
        (alone.get(node) ?? []).filter((one) => one !== service),
      );
    owned.get(node)?.delete(service);
    moveLoad(service, node, -1);
  }

  function add(service: ServiceConfig, node: number): void {
    if (isExclusive(service)) alone.set(node, [...(alone.get(node) ?? []), service]);
    owned.set(node, (owned.get(node) ?? new Set()).add(service));
    moveLoad(service, node, 1);
  }

  function set(id: string, entry: ServiceEntry): void {
    const service = byId.get(id);
    if (service === undefined) return;
    const known = entries.get(id);
    const before = known === undefined ? NOWHERE : mayRunOn(known);
    const after = mayRunOn(entry);
    entries.set(id, entry);
    if (wantsStart(entry)) waiting.add(service);
    else waiting.delete(service);
    for (const node of before) if (!after.includes(node)) remove(service, node);
    for (const node of after) if (!before.includes(node)) add(service, node);
    for (const node of known === undefined ? NOWHERE : holdsMemoryOn(known)) holders.get(node)?.delete(id);
    for (const node of holdsMemoryOn(entry))
      holders.set(node, (holders.get(node) ?? new Set<string>()).add(id));
  }

  for (const service of services) set(service.id, entryOf(service));

  const others = (
    group: readonly ServiceConfig[] | undefined,
    { id }: ServiceConfig,
  ): readonly ServiceConfig[] => group?.filter((other) => other.id !== id) ?? [];

  const anyExclusive = services.some(isExclusive);

  return {
    services,
    dependent: services.filter(({ depend, dependMode }) => dependMode === 'hard' && depend.length > 0),
    isRelated: ({ id, depend, keepApart, keepTogether, yieldsTo }) =>
      anyExclusive ||
      depend.length > 0 ||
      (keepApart ?? keepTogether ?? yieldsTo) !== undefined ||
      (yielders.size > 0 && (yielders.has(id) || dependents.has(id))),
    yielders: (id) => yielders.get(id) ?? NONE,
    important: services.filter(({ id }) => yielders.has(id)),
    find: (id) => byId.get(id),
    entry: (id) => entries.get(id),
    entries,
    set,
    where(test) {
      const inFileOrder = [...entries.values()];
      return services.filter((service, at) => test(inFileOrder[at] as ServiceEntry, service));
    },
    waiting: () => [...waiting].sort(compare),
    on: (node) => [...(owned.get(node) ?? [])].sort(compare),
    memoryHolders: (node) => [...(holders.get(node) ?? [])],
    load: (node) => loads.get(node) ?? IDLE,
    instances: (id) => instances.get(id) ?? [],
    dependency: (id, node) => byId.get(id) ?? instances.get(id)?.find(({ only }) => only === node),
    dependents: (id) => dependents.get(id) ?? [],
    apart(service) {
      const members = apartGroups(service).flatMap((group) => apart.get(group) ?? []);
      return others([...new Set(members.map((member) => member.service))], service);
    },
    together: (service) =>
      service.keepTogether === undefined ? [] : others(together.get(service.keepTogether), service),
    exclusive: (node) => alone.get(node) ?? NONE,
    compare,
  };
}

/** Whether the service must be alone on its node. A per-node instance never is, or it would block every node. */
export function isExclusive({ exclusive, instanceOf }: ServiceConfig): boolean {
  return exclusive === 1 && instanceOf === undefined;
}

/** Sorts by descending priority, then exclusive services first (while nodes are still empty), then in file order. */
export function inStartOrder(services: readonly ServiceConfig[]): readonly ServiceConfig[] {
  const need = (service: ServiceConfig): number => (isExclusive(service) ? 0 : 1);
  return services.toSorted((a, b) => b.priority - a.priority || need(a) - need(b));
}

function dependentsOf(
  services: readonly ServiceConfig[],
  instances: ReadonlyMap<string | undefined, readonly ServiceConfig[]>,
): ReadonlyMap<string, readonly ServiceConfig[]> {
  const found = new Map<string, ServiceConfig[]>();
  for (const service of services) {
    if (service.dependMode !== 'hard') continue;
    const needed = service.depend.flatMap((id) => [id, ...(instances.get(id) ?? []).map((one) => one.id)]);
    for (const id of needed) found.getOrInsert(id, []).push(service);
  }
  return found;
}
