/** Since when each service is up or down: up means that one node has all of its resources active. */
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Millis } from '#src/host/ports.ts';
import type { World } from '#src/sim/world-type.ts';

export interface Uptime {
  /** Looks at the service again: something of it was started, stopped or lost. */
  look(service: string): void;
  lookAtAll(): void;
  /** Times of the world at which the service went down and came up again after `from`. The last one may still last. */
  downtimes(service: string, from: Millis): readonly Downtime[];
  /** Node that has all of the service; undefined while none has. */
  where(service: string): number | undefined;
  /** Services that were active on two nodes at once: only wrong fence devices can bring that about. */
  readonly twice: ReadonlySet<string>;
}

export interface Downtime {
  readonly from: Millis;
  /** Undefined while it lasts. */
  readonly to: Millis | undefined;
}

/** The pause of a live migration is not reported as downtime unless it is longer than this. */
const HANDOVER_MS: Millis = 1_000;

export function createUptime({ services }: ClusterConfig, world: () => World): Uptime {
  const sizes = new Map(services.map((service) => [service.id, startOrder(service).length]));
  /** Changes of each service, oldest first: is it up from then on? */
  const changes = new Map<string, { at: Millis; up: boolean; migrated: boolean }[]>();
  const twice = new Set<string>();

  /** Nodes that have all of the service. */
  function wholeOn(service: string): readonly number[] {
    const size = sizes.get(service) ?? 0;
    const { hosts, services: played, where: active } = world();
    const nodes = active(service).filter((id) => hosts.some((host) => host.id === id && !host.paused));
    return nodes.filter((node) => played.active(service, node).size >= size);
  }

  function look(service: string): void {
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
    look,
    lookAtAll: () => services.forEach(({ id }) => void look(id)),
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
