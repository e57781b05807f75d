/**
 * Tracks the uptime of each service as its clients see it. A service is up when all of its resources are active on one
 * node, its network is connected there, and its DRBD devices complete writes.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import type { World } from '#src/sim/world.ts';

export interface Uptime {
  /** Rechecks a service after one of its resources has started, stopped or failed. */
  observe(service: string): void;
  updateAll(): void;
  /** Advances time while checking the disks and networks, whose faults are not announced. */
  run(ms: Millis): Promise<void>;
  /** The service's outages after `from`, in simulated time. The last one may be ongoing. */
  downtimes(service: string, from: Millis): readonly Downtime[];
  /** The node that runs the entire service, if any. */
  where(service: string): number | undefined;
  /** Why the clients of a running service cannot use it, if that is so. */
  obstacle(service: string): string | undefined;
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
/** A working DRBD device completes a write within this time. */
const SAMPLE_MS: Millis = 200;

/** `watched` lists the services that may use a simulated DRBD device or network. */
export function createUptime(
  { services }: ClusterConfig,
  watched: readonly string[],
  world: () => World,
): Uptime {
  const types = new Map(services.map((service) => [service.id, startOrder(service).map(({ type }) => type)]));
  /** A service is assumed to keep its data on the disks of its hard dependencies. */
  const needs = new Map(
    services.map(({ id, depend, dependMode }) => [id, dependMode === 'hard' ? depend : []]),
  );
  /** The state changes of each service, oldest first. */
  const changes = new Map<string, { at: Millis; up: boolean; migrated: boolean }[]>();
  const twice = new Set<string>();
  /** The devices that were in use at the last sample, with their number of writes and whether it had grown. */
  const progress = new Map<Device, { readonly written: number; readonly isStalled: boolean }>();

  /** Returns the nodes that run the entire service. */
  function wholeOn(service: string): readonly number[] {
    const { hosts, services: simulated, drbd, where: active } = world();
    const stubs = types.get(service)?.filter((type) => type !== 'drbd' || drbd.devices.length === 0) ?? [];
    const nodes =
      stubs.length > 0 ? active(service) : hosts.flatMap(({ id }) => (drbd.isInUse(service, id) ? id : []));
    return nodes.filter(
      (node) => !world().host(node).paused && simulated.activeResources(service, node).length >= stubs.length,
    );
  }

  function obstacleOn(service: string, node: number): string | undefined {
    const { bridges, drbd, host, where: active } = world();
    const users = [service, ...(needs.get(service) ?? []).flatMap((id) => [id, `${id}@${host(node).name}`])];
    const stalled = drbd.devices.find(
      (one) => progress.get(one)?.isStalled && users.some((user) => one.services.includes(user)),
    );
    if (stalled !== undefined) return `DRBD ${stalled.name} completes no writes on ${host(node).name}`;
    const isCutOff = active(service).includes(node) && !bridges.reaches(service, node);
    return isCutOff ? `its network is disconnected on ${host(node).name}` : undefined;
  }

  function update(service: string): void {
    const { now } = world();
    const all = changes.getOrInsert(service, []);
    const nodes = wholeOn(service);
    if (nodes.length > 1) twice.add(service);
    const up = nodes.some((node) => obstacleOn(service, node) === undefined);
    const last = all.at(-1);
    if ((last?.up ?? false) === up) return;
    const isHandover = last?.migrated === true && now - last.at < HANDOVER_MS;
    if ((isHandover || last?.at === now) && all.length > 1) all.pop();
    else all.push({ at: now, up, migrated: !up && world().services.guests.waitingOn(service).length > 0 });
  }

  function sample(): void {
    const { drbd, hosts } = world();
    for (const device of drbd.devices) {
      const { written } = device;
      if (!hosts.some(({ id }) => drbd.isUsed(device, id))) progress.delete(device);
      else progress.set(device, { written, isStalled: progress.get(device)?.written === written });
    }
    for (const service of watched) update(service);
  }

  return {
    observe: update,
    updateAll: () => services.forEach(({ id }) => void update(id)),
    async run(ms) {
      const end = world().now + ms;
      while (watched.length > 0 && world().now + SAMPLE_MS <= end) {
        await world().run(SAMPLE_MS);
        sample();
      }
      await world().run(end - world().now);
    },
    where: (service) => wholeOn(service)[0],
    obstacle: (service) => wholeOn(service).map((node) => obstacleOn(service, node))[0],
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
