/**
 * Records when a resource with several peers last connected to each of them. Such a resource stays ready while any peer
 * is connected, so its readiness does not show that a fenced peer has returned.
 */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { ReplicaState } from '#src/config/agent.ts';

export function createConnectionTimes(clock: Pick<Clock, 'now'>): {
  observe(resource: string, replica: ReplicaState | undefined): void;
  /** Monotonic ms by connection name. Undefined if the resource was never seen with several peers. */
  of(resource: string): ReadonlyMap<string, Millis> | undefined;
} {
  const all = new Map<string, { readonly current: readonly string[]; readonly times: Map<string, Millis> }>();
  return {
    observe(resource, replica) {
      const before = all.get(resource);
      if (before === undefined && replica?.connectedTo === undefined) return;
      // A peer may have been removed, and the remaining connection is then not named.
      if (replica !== undefined && replica.connectedTo === undefined) return void all.delete(resource);
      const current = replica?.connectedTo ?? [];
      const times = before?.times ?? new Map<string, Millis>();
      for (const name of current) if (before?.current.includes(name) !== true) times.set(name, clock.now());
      all.set(resource, { current, times });
    },
    of: (resource) => all.get(resource)?.times,
  };
}
