/** The priorities with which the commands for services wait for a `max_parallel` slot. */
import type { ServiceConfig } from '#src/config/model.ts';

/** A service has at least the priority of its direct and indirect dependents, which cannot start before it. */
export function startPriorities(services: readonly ServiceConfig[]): ReadonlyMap<string, number> {
  const byName = Map.groupBy(services, ({ id, instanceOf }) => instanceOf ?? id);
  const priorities = new Map<string, number>();
  for (const service of services.toSorted((a, b) => b.priority - a.priority)) {
    const needed = [service];
    for (const { id, depend } of needed) {
      if (priorities.has(id)) continue;
      priorities.set(id, service.priority);
      needed.push(...depend.flatMap((name) => byName.get(name) ?? []));
    }
  }
  return priorities;
}
