/** A client on the switch that keeps writing to every guest. It observes the world, and never asks Picket. */
import type { Millis } from '#src/base/ports.ts';
import type { World } from '#test/simulator/world-type.ts';

/** What has happened to a guest since the client connected. */
export interface Observed {
  readonly service: string;
  /** The host on which the guest ran when the client connected. */
  readonly home: number;
  /** The longest time without an acknowledged write, including a gap that continues. */
  readonly gap: Millis;
  readonly boots: number;
  /** The host that has acknowledged a write since the previous sample, if any. */
  readonly servedBy: number | undefined;
}

export interface Client {
  /** Call this several times per second. */
  sample(): void;
  guests(): readonly Observed[];
}

/** `reaches` returns whether the network leads from the client to the guest on that host. */
export function connectClient(world: World, reaches: (service: string, node: number) => boolean): Client {
  const earlierStarts = world.services.starts.length;
  const connections = world.drbd.devices.flatMap((device) =>
    device.services.map((service) => ({
      service,
      device,
      home: world.where(service)[0] ?? 0,
      written: device.written,
      acknowledgedAt: world.now,
      gap: 0,
      servedBy: world.where(service)[0],
    })),
  );
  const bootsOf = (service: string): number =>
    world.services.starts.slice(earlierStarts).filter((start) => start.startsWith(`${service}@`)).length;

  return {
    sample() {
      for (const connection of connections) {
        const { service, device, written, acknowledgedAt } = connection;
        const node = world.where(service).find((id) => world.host(id).answers && reaches(service, id));
        connection.gap = Math.max(connection.gap, world.now - acknowledgedAt);
        // A guest whose I/O is suspended still runs, but completes no write.
        connection.servedBy = device.written > written ? node : undefined;
        connection.written = device.written;
        if (connection.servedBy !== undefined) connection.acknowledgedAt = world.now;
      }
    },
    guests: () =>
      connections.map(({ service, home, gap, servedBy }) => ({
        service,
        home,
        gap,
        servedBy,
        boots: bootsOf(service),
      })),
  };
}
