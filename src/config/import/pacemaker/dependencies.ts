/** Converts the relations between different services to `depend`, `keep_together` and `keep_apart`. */
import { listed } from '#src/conditions/format.ts';
import { type Avoidance, convertAntiColocations } from './anti-colocations.ts';
import { type Element, idOf, type Report } from './document.ts';
import { connect, sortAfter } from './graph.ts';
import { isEmpty, type Service } from './grouping.ts';
import type { Relation } from './relations.ts';

export interface Links extends Avoidance {
  readonly depend: readonly Service[];
  readonly isSoft: boolean;
  /** The representative of its `keep_together` group. */
  readonly together: Service | undefined;
}

interface Edge {
  readonly kind: Relation['kind'];
  readonly from: Service;
  readonly to: Service;
  readonly source: Element;
}

interface Dependency extends Edge {
  readonly isHard: boolean;
}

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
  const direct = Map.groupBy(
    edges.flatMap((edge) => dependencyOf(edge, groupOf, report) ?? []),
    ({ from }) => from,
  );
  const { sorted, cycle } = sortAfter(services, (service) => direct.get(service)?.map(({ to }) => to) ?? []);
  if (cycle[0] !== undefined)
    report.refuse(
      cycle[0].main.element,
      `the services of ${listed(cycle.map(({ main }) => main.id))} would have a circular dependency. Colocate them, or remove one of their orders`,
    );

  // An omitted service passes its own dependencies on to its dependents.
  const resolved = new Map<Service, readonly Dependency[]>();
  for (const service of sorted) {
    const found = (direct.get(service) ?? []).flatMap((one) =>
      isEmpty(one.to)
        ? (resolved.get(one.to) ?? []).map(({ to, isHard }) => ({ ...one, to, isHard: isHard && one.isHard }))
        : one,
    );
    const byTarget = [...Map.groupBy(found, ({ to }) => to).values()];
    resolved.set(
      service,
      byTarget.flatMap((same) => same.find(({ isHard }) => isHard) ?? same.slice(0, 1)),
    );
  }
  const dependsOn = (from: Service, to: Service): boolean =>
    resolved.get(from)?.some((one) => one.to === to) === true;
  for (const { kind, from, to, source } of edges)
    if (kind === 'optional' && !dependsOn(from, to) && !isEmpty(from) && !isEmpty(to))
      report.note(
        source,
        'this optional order is not converted. To start one service earlier, give it a higher priority',
      );

  const unordered = colocations.filter(({ from, to }) => !dependsOn(from, to) && !dependsOn(to, from));
  const kept = new Set(unordered.map(({ from }) => groupOf(from)));
  const avoidanceOf = convertAntiColocations(all, groupOf, report);
  return new Map(
    services
      .filter((service) => !isEmpty(service))
      .map((service) => [
        service,
        {
          ...modeOf(resolved.get(service) ?? [], groupOf, report),
          together: kept.has(groupOf(service)) ? groupOf(service) : undefined,
          ...avoidanceOf(service),
        },
      ]),
  );
}

function dependencyOf(
  edge: Edge,
  groupOf: (service: Service) => Service,
  report: Report,
): Dependency | undefined {
  const { kind, from, to, source } = edge;
  if (kind === 'with' && to.everywhere) return { ...edge, isHard: true };
  if (kind === 'with' && from.everywhere && !isEmpty(from))
    report.refuse(source, 'it confines a clone to the node of another resource. Remove the clone');
  if (kind !== 'after') return undefined;
  return {
    ...edge,
    isHard: to.everywhere
      ? from.allowed.every((node) => to.allowed.includes(node))
      : groupOf(from) === groupOf(to),
  };
}

/** All dependencies of a service have the same mode, so a soft one becomes hard if there is also a hard one. */
function modeOf(
  dependencies: readonly Dependency[],
  groupOf: (service: Service) => Service,
  report: Report,
): Pick<Links, 'depend' | 'isSoft'> {
  const isSoft = dependencies.length > 0 && dependencies.every(({ isHard }) => !isHard);
  const places = new Set(dependencies.flatMap(({ to }) => (to.everywhere ? [] : groupOf(to))));
  for (const { from, to, source, isHard } of dependencies) {
    const [subject, target] = [from, to].map(({ main }) => idOf(main.group ?? main.element));
    if (isHard || isEmpty(from)) continue;
    if (isSoft)
      report.note(
        source,
        `${subject} starts only while ${target} is running, but is not stopped together with it`,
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
      );
  }
  return { depend: dependencies.map(({ to }) => to), isSoft };
}
