/** Converts the relations between different services to `depend`, `keep_together` and `keep_apart`. */
import { listed } from '#src/conditions/format.ts';
import type { Difference } from '../findings.ts';
import { type Avoidance, convertAntiColocations, type Edge } from './anti-colocations.ts';
import type { Report } from './document.ts';
import { connect, reachable, sortAfter } from './graph.ts';
import { isEmpty, resourcesOf, type Service } from './grouping.ts';
import { migratesLive } from './guests.ts';
import type { Relation } from './relations.ts';
import { isTrue } from './values.ts';

export interface Links extends Avoidance {
  readonly depend: readonly Service[];
  readonly isSoft: boolean;
  /** The representative of its `keep_together` group. */
  readonly together: Service | undefined;
  /** All services that must share its node, including itself. */
  readonly colocated: readonly Service[];
  /** The IDs of the primitives that stop with it, including its own. */
  readonly affected: readonly string[];
}

interface Dependency extends Edge {
  readonly isHard: boolean;
}

type Dependencies = ReadonlyMap<Service, readonly Dependency[]>;

export function linkServices(
  services: readonly Service[],
  relations: readonly Relation[],
  report: Report,
): ReadonlyMap<Service, Links> {
  const owners = new Map(
    services.flatMap((service) => service.members.map(({ primitive }) => [primitive, service] as const)),
  );
  const all = relations.flatMap(({ kind, subject, target, source }): readonly Edge[] => {
    const [from, to] = [owners.get(subject), owners.get(target)];
    return from === undefined || to === undefined ? [] : [{ kind, from, to, source }];
  });
  const edges = all.filter(({ from, to }) => from !== to);
  const colocations = edges.filter(
    ({ kind, from, to }) => kind === 'with' && !from.everywhere && !to.everywhere,
  );
  const groupOf = connect(colocations.map(({ from, to }) => [from, to]));
  const dependencies = resolve(services, dependenciesOf(edges, groupOf, report), report);
  const ancestors = new Map(services.map((one) => [one, ancestorsOf([one], dependencies, true)]));
  const dependsOn = (from: Service, to: Service): boolean => ancestors.get(from)?.has(to) === true;
  const affected = (service: Service): readonly string[] =>
    resourcesOf(services.filter((one) => dependsOn(one, service)));
  for (const { kind, from, to, source } of edges)
    if (kind === 'optional' && !ancestorsOf([from], dependencies).has(to) && !isEmpty(from) && !isEmpty(to))
      report.note(
        source,
        'this optional order is not converted. To start one service earlier, give it a higher priority',
        { impact: 'behavior', resources: resourcesOf([from]) },
      );
  for (const { kind, from, to, source } of [...dependencies.values()].flat())
    if (kind === 'with' && !isEmpty(from))
      report.note(
        source,
        `it has no order, but ${from.main.id} now starts after ${to.main.id}, and restarts with it`,
        { impact: 'restarts', resources: affected(from), causes: resourcesOf(ancestors.get(to) ?? []) },
      );

  const kept = services.filter((service) => !isEmpty(service));
  const setOf = formGroups(colocations, { dependencies, dependsOn, affected }, report);
  const [sets, groups] = [Map.groupBy(kept, setOf), Map.groupBy(kept, groupOf)];
  function togetherOf(service: Service): Service | undefined {
    const set = sets.get(setOf(service)) ?? [];
    return set.length < 2 ? undefined : (set.find(({ main }) => main.group !== undefined) ?? set[0]);
  }
  const avoidanceOf = convertAntiColocations(all, groupOf, report);
  return new Map(
    kept.map((service) => [
      service,
      {
        ...modeOf(dependencies.get(service) ?? [], groupOf, affected, report),
        together: togetherOf(service),
        colocated: groups.get(groupOf(service)) ?? [service],
        affected: affected(service),
        ...avoidanceOf(service),
      },
    ]),
  );
}

interface Hierarchy {
  readonly dependencies: Dependencies;
  /** Follows hard dependencies only. */
  dependsOn(from: Service, to: Service): boolean;
  /** The IDs of the primitives of the service and of its hard dependents. */
  affected(service: Service): readonly string[];
}

/**
 * Returns a function that maps the services of one `keep_together` group to the same one of them. Within a group, a
 * dependent moves its dependencies. It stays outside if it has no `influence`, would keep them off a node, or would
 * prevent a live migration.
 */
function formGroups(
  colocations: readonly Edge[],
  { dependencies, dependsOn, affected }: Hierarchy,
  report: Report,
): (service: Service) => Service {
  const mayMigrate = ({ members, main }: Service): boolean =>
    members.at(-1)?.leaf?.type === 'vm' && migratesLive(main);
  const isLive = (service: Service): boolean =>
    mayMigrate(service) && !dependencies.get(service)?.some(({ to, isHard }) => isHard && !to.everywhere);
  const pairs = colocations.map(({ from, to }) =>
    dependsOn(to, from) ? ([to, from] as const) : ([from, to] as const),
  );
  const isConfined = (upper: Service, lower: Service): boolean => upper.allowed.length < lower.allowed.length;
  const loose = new Set(
    pairs.filter(
      ([upper, lower]) =>
        !isEmpty(upper) && dependsOn(upper, lower) && (isConfined(upper, lower) || isLive(lower)),
    ),
  );
  const hasInfluence = ({ from, to, source }: Edge): boolean =>
    isEmpty(from) ||
    !dependsOn(from, to) ||
    isTrue(source.attributes['influence'], isTrue(from.main.meta.get('critical'), true));
  const influential = colocations.map(hasInfluence);
  const setOf = connect(pairs.filter((pair, index) => influential[index] && !loose.has(pair)));
  for (const [upper, lower] of loose) {
    const resources = affected(upper);
    const note = (impact: NonNullable<Difference['impact']>, message: string): void =>
      report.note(upper.main.element, message, { impact, resources });
    if (isLive(lower)) note('restarts', 'it restarts when the guest that it depends on migrates');
    if (setOf(upper) === setOf(lower)) continue;
    if (isConfined(upper, lower))
      note(
        'behavior',
        'it allows fewer nodes than its dependencies, which fail over without it. A standby moves them to such a node only with --stop',
      );
    else
      note(
        'stays-down',
        'if it cannot run on the node of the guest that it depends on, it stays down until you move that guest',
      );
  }
  const grouped = [...new Set(pairs.flat())].filter((service) => !isEmpty(service));
  for (const set of Map.groupBy(grouped, setOf).values())
    for (const guest of set.every(isLive) ? [] : set.filter(isLive))
      report.note(
        guest.main.element,
        'it is kept together with a resource that cannot migrate live. A standby migrates it, but any other move may restart it',
        { impact: 'restarts', resources: affected(guest) },
      );
  return setOf;
}

function dependenciesOf(
  edges: readonly Edge[],
  groupOf: (service: Service) => Service,
  report: Report,
): Dependencies {
  const orders = edges
    .filter(({ kind }) => kind === 'after')
    .map(({ from, to, ...edge }) => ({
      ...edge,
      from,
      to,
      isHard: to.everywhere
        ? from.allowed.every((node) => to.allowed.includes(node))
        : groupOf(from) === groupOf(to),
    }));
  const ordered = Map.groupBy(orders, ({ from }) => from);
  const onClones = edges.flatMap((edge) => {
    const { kind, from, to, source } = edge;
    if (kind !== 'with') return [];
    if (from.everywhere && !to.everywhere && !isEmpty(from))
      report.refuse(source, 'it confines a clone to the node of another resource. Remove the clone');
    // The opposite order already keeps two clones on the same nodes.
    const isImplied = from.everywhere && ancestorsOf([to], ordered).has(from);
    return to.everywhere && !isImplied ? { ...edge, isHard: true } : [];
  });
  return Map.groupBy([...orders, ...onClones], ({ from }) => from);
}

/** Includes the services themselves. */
function ancestorsOf(
  services: readonly Service[],
  dependencies: Dependencies,
  hardOnly = false,
): ReadonlySet<Service> {
  return reachable(
    services,
    (one) => dependencies.get(one)?.flatMap(({ to, isHard }) => (isHard || !hardOnly ? to : [])) ?? [],
  );
}

/** Returns the dependencies without omitted services, and without those that others imply. */
function resolve(services: readonly Service[], direct: Dependencies, report: Report): Dependencies {
  const { sorted, cycle } = sortAfter(services, (service) => direct.get(service)?.map(({ to }) => to) ?? []);
  const resolved = new Map<Service, readonly Dependency[]>();
  if (cycle[0] !== undefined) {
    report.refuse(
      cycle[0].main.element,
      `the services of ${listed(cycle.map(({ main }) => main.id))} would have a circular dependency. Remove one of their orders`,
    );
    return resolved;
  }
  function essential(all: readonly Dependency[]): readonly Dependency[] {
    const distinct = [...Map.groupBy(all, ({ to }) => to).values()].flatMap(
      (same) => same.find(({ isHard }) => isHard) ?? same.slice(0, 1),
    );
    if (distinct.length < 2) return distinct;
    const [anyhow, hard] = [false, true].map((hardOnly) => {
      const counted = (list: readonly Dependency[] = []) =>
        list.flatMap(({ to, isHard }) => (isHard || !hardOnly ? to : []));
      return ancestorsOf(
        counted(distinct).flatMap((one) => counted(resolved.get(one))),
        resolved,
        hardOnly,
      );
    });
    return distinct.filter(({ to, isHard }) => !(isHard ? hard : anyhow)?.has(to));
  }
  // An omitted service passes its own dependencies on to its dependents.
  for (const service of sorted) {
    const found = (direct.get(service) ?? []).flatMap((one) =>
      isEmpty(one.to)
        ? (resolved.get(one.to) ?? []).map(({ to, isHard }) => ({ ...one, to, isHard: isHard && one.isHard }))
        : one,
    );
    resolved.set(service, essential(found));
  }
  // A service cannot have both modes, so a hard dependency waits for the soft ones in its place.
  for (const service of sorted.toReversed()) {
    const own = resolved.get(service) ?? [];
    const base = own.find(({ to, isHard }) => isHard && to.everywhere === service.everywhere)?.to;
    if (base === undefined || isEmpty(service)) continue;
    const passed = own.filter(({ to, isHard }) => !isHard && !ancestorsOf([to], resolved).has(base));
    if (passed.length === 0) continue;
    resolved.set(
      service,
      own.filter((one) => !passed.includes(one)),
    );
    resolved.set(
      base,
      essential([...(resolved.get(base) ?? []), ...passed.map((one) => ({ ...one, from: base }))]),
    );
  }
  return resolved;
}

/** All dependencies of a service have the same mode, so a soft one becomes hard if there is also a hard one. */
function modeOf(
  dependencies: readonly Dependency[],
  groupOf: (service: Service) => Service,
  affected: (service: Service) => readonly string[],
  report: Report,
): Pick<Links, 'depend' | 'isSoft'> {
  const isSoft = dependencies.length > 0 && dependencies.every(({ isHard }) => !isHard);
  const places = new Set(dependencies.flatMap(({ to }) => (to.everywhere ? [] : groupOf(to))));
  for (const { from, to, source, isHard } of dependencies) {
    const [subject, target] = [from, to].map(({ main }) => main.id);
    if (isHard || isEmpty(from)) continue;
    if (isSoft)
      report.note(
        source,
        `${subject} starts only while ${target} is running, but is not stopped together with it`,
        { impact: 'behavior', resources: affected(from) },
      );
    else if (from.everywhere || places.size > 1 || !from.allowed.some((node) => to.allowed.includes(node)))
      report.refuse(
        source,
        `${subject} would depend on ${target} on any node and on another service on its own node, which Picket cannot combine. Make this order optional`,
      );
    else
      report.note(
        source,
        `${subject} must now run on the same node as ${target}, because it also has a dependency on its own node`,
        {
          impact: to.allowed.every((node) => from.allowed.includes(node)) ? 'restarts' : 'stays-down',
          resources: affected(from),
        },
      );
  }
  return { depend: dependencies.map(({ to }) => to), isSoft };
}
