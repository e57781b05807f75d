/** The order in which `picket shutdown` stops the services of all nodes. */
import type { ServiceConfig } from '#src/config/model.ts';

/**
 * Returns groups of services that stop concurrently, in stop order. A service stops after its hard and soft dependents.
 * Otherwise lower priorities stop first, and per-node instances stop last.
 */
export function shutdownOrder(services: readonly ServiceConfig[]): readonly (readonly string[])[] {
  const groups: (readonly string[])[] = [];
  for (let left = services; left.length > 0;) {
    const needed = new Set(left.flatMap(({ depend }) => depend));
    const free = left.filter(({ id, instanceOf = id }) => !needed.has(id) && !needed.has(instanceOf));
    const single = free.filter(({ instanceOf }) => instanceOf === undefined);
    // The parser rejects dependency cycles, but the fallback would end the loop anyway.
    const ready = [single, free].find(({ length }) => length > 0) ?? left;
    const lowest = Math.min(...ready.map(({ priority }) => priority));
    const group = new Set(ready.filter(({ priority }) => priority === lowest));
    groups.push([...group].map(({ id }) => id));
    left = left.filter((service) => !group.has(service));
  }
  return groups;
}
