/** A service whose I/O is suspended is still active, but of no use to its clients. */
import type { World } from '../world-type.ts';

/** Whether the service is active on a node and its I/O completes. */
export function isServing({ where, drbd }: World, service: string): boolean {
  const devices = drbd.devices.filter(({ services }) => services.includes(service));
  return where(service).some((node) =>
    devices.every((device) => {
      const { frozen, dead } = drbd.side(device, node);
      return !frozen && (!dead || device.connected);
    }),
  );
}
