/** Tracks the uptime of each service. A service is up when all of its resources are active on one node. */
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Millis } from '#src/host/ports.ts';
import type { World } from '#src/sim/world-type.ts';

export interface Uptime {
  /** Rechecks a service after one of its resources has started, stopped or failed. */
  observe(service: string): void;
  updateAll(): void;
  /** The service's outages after `from`, in simulated time. The last one may be ongoing. */
  downtimes(service: string, from: Millis): readonly Downtime[];
  /** The node that runs the entire service, if any. */
  where(service: string): number | undefined;
  /** Services that were active on two nodes simultaneously, which only a faulty fence device can cause. */
  readonly twice: ReadonlySet<string>;
}

export interface Downtime {
  readonly from: Millis;
  /** Undefined while the outage is ongoing. */
  readonly to: Millis | undefined;
}

/** The pause of a live migration is not reported as downtime unless it is longer than this. */
const HANDOVER_MS: Millis = 1_000;

export function createUptime({ services }: ClusterConfig, world: () => World): Uptime {
  const sizes = new Map(services.map((service) => [service.id, startOrder(service).length]));
  /** The state changes of each service, oldest first. */
  const changes = new Map<string, { at: Millis; up: boolean; migrated: boolean }[]>();
  const twice = new Set<string>();

  /** Returns the nodes that run the entire service. */
  function wholeOn(service: string): readonly number[] {
    const size = sizes.get(service) ?? 0;
    const { hosts, services: simulated, where: active } = world();
    const nodes = active(service).filter((id) => hosts.some((host) => host.id === id && !host.paused));
    return nodes.filter((node) => simulated.active(service, node).size >= size);
  }

  function update(service: string): void {
    const { now } = world();
    const all = changes.get(service) ?? [];
    changes.set(service, all);
    const nodes = wholeOn(service);
    if (nodes.length > 1) twice.add(service);
    const up = nodes.length > 0;
    const last = all.at(-1);
    if ((last?.up ?? false) === up) return;
    const isHandover = last?.migrated === true && now - last.at < HANDOVER_MS;
    if ((isHandover || last?.at === now) && all.length > 1) all.pop();
    else all.push({ at: now, up, migrated: !up && world().services.copiesOf(service).length > 0 });
  }

  return {
    observe: update,
    updateAll: () => services.forEach(({ id }) => void update(id)),
    where: (service) => wholeOn(service)[0],
    twice,
    downtimes(service, from) {
      const all = changes.get(service) ?? [];
      return all.flatMap(({ at, up }, index) => {
        const to = all[index + 1]?.at;
        return up || (to !== undefined && to <= from) ? [] : [{ from: Math.max(at, from), to }];
      });
    },
  };
}
