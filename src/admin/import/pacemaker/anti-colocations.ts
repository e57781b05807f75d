/**
 * Converts the mandatory anti-colocations. Pacemaker stops the subject in favor of the target, whatever their priorities,
 * which is `yields_to`. In a cycle, the winner is an accident of its scheduler's order, so `keep_apart` is used instead.
 */
import { listed } from '#src/conditions/format.ts';
import type { Element, Report } from './document.ts';
import { reachable } from './graph.ts';
import { isEmpty, resourcesOf, type Service } from './grouping.ts';
import type { Relation } from './relations.ts';

export interface Avoidance {
  readonly yieldsTo: readonly Service[];
  /** For each service that it must avoid as an equal, the two services in a fixed order. */
  readonly apart: readonly (readonly [Service, Service])[];
}

/** A relation between the services of its two primitives. */
export interface Edge {
  readonly kind: Relation['kind'];
  readonly from: Service;
  readonly to: Service;
  readonly source: Element;
}

/** `groupOf` returns the same representative for all services that must share a node. */
export function convertAntiColocations(
  edges: readonly Edge[],
  groupOf: (service: Service) => Service,
  report: Report,
): (service: Service) => Avoidance {
  const apart = edges.filter((edge) => isConvertible(edge, groupOf, report));
  const waits = Map.groupBy([...apart, ...edges.filter(({ kind }) => kind === 'after')], ({ from }) =>
    groupOf(from),
  );
  const above = new Map(
    [...new Set(apart.map(({ to }) => groupOf(to)))].map((group) => [
      group,
      reachable([group], (one) => waits.get(one)?.map(({ to }) => groupOf(to)) ?? []),
    ]),
  );
  const { mutual = [], directed = [] } = Object.groupBy(apart, ({ from, to }) =>
    above.get(groupOf(to))?.has(groupOf(from)) ? 'mutual' : 'directed',
  );
  const followers = Map.groupBy(
    edges.filter(({ kind }) => kind === 'with' || kind === 'after'),
    ({ to }) => to,
  );
  for (const [source, same] of Map.groupBy(mutual, (edge) => edge.source)) {
    const rivals = new Set(same.flatMap(({ from, to }) => [from, to]));
    report.note(
      source,
      `the constraints between ${listed(resourcesOf(rivals).toSorted())} are circular, so they become keep_apart. If only one node is left, ` +
        'the one that runs there keeps running, and the others stay down. To choose the survivor, use yields_to instead',
      {
        impact: 'stays-down',
        resources: resourcesOf(reachable(rivals, (one) => followers.get(one)?.map(({ from }) => from) ?? [])),
      },
    );
  }
  const bySubject = Map.groupBy(directed, ({ from }) => from);
  return (service) => ({
    yieldsTo: bySubject.get(service)?.map(({ to }) => to) ?? [],
    apart: mutual.flatMap(({ from, to }) =>
      from === service || to === service ? [[from, to] as const] : [],
    ),
  });
}

function isConvertible(
  { kind, from, to, source }: Edge,
  groupOf: (service: Service) => Service,
  report: Report,
): boolean {
  if (kind !== 'apart' || isEmpty(from) || isEmpty(to)) return false;
  if (from.everywhere || to.everywhere)
    report.refuse(
      source,
      'Picket cannot keep a resource away from a clone. Use location constraints instead',
    );
  else if (groupOf(from) === groupOf(to))
    report.refuse(source, 'other constraints require these resources to run together');
  else return true;
  return false;
}
