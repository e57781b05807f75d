/** Converts the mandatory anti-colocations. */
import type { Element, Report } from './document.ts';
import { isEmpty, type Service } from './grouping.ts';
import type { Relation } from './relations.ts';

export interface Avoidance {
  /** For each service that it must avoid, the two services in a fixed order. */
  readonly apart: readonly (readonly [Service, Service])[];
}

interface Edge {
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
  const apart = edges.filter(({ kind, from, to }) => kind === 'apart' && !isEmpty(from) && !isEmpty(to));
  for (const { from, to, source } of apart)
    if (from.everywhere || to.everywhere)
      report.refuse(
        source,
        'Picket cannot keep a resource away from a clone. Use location constraints instead',
      );
    else if (groupOf(from) === groupOf(to))
      report.refuse(source, 'other constraints require these resources to run together');
  return (service) => ({
    apart: apart.flatMap(({ from, to }) => (from === service || to === service ? [[from, to] as const] : [])),
  });
}
