/**
 * Starts at most one guest per CPU at a time. libvirt and QEMU need about a second of CPU time for each start, so more
 * concurrency would only delay the first guests, which are the important ones.
 */
import type { ResourceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { Order } from './order-queue.ts';
import { createSlots } from './slots.ts';

type Release = () => void;

export interface GuestTurns {
  areNeeded(order: Order): boolean;
  /** Waits for the command's slot and then for its turn. The result releases both. */
  take(order: Order, slot: Promise<Release>): Promise<Release>;
}

/** A start that takes longer is probably waiting for storage, which must not delay the other guests. */
const TURN_MS: Millis = 2_000;

/** Without `cpus`, there is no limit. */
export function createGuestTurns(
  clock: Clock,
  cpus: number | undefined,
  isGuest: (resource: ResourceConfig) => boolean,
): GuestTurns {
  const turns = createSlots(() => cpus ?? Infinity);
  return {
    areNeeded: ({ kind, service }) =>
      cpus !== undefined && kind === 'start' && service !== undefined && startOrder(service).some(isGuest),
    async take(order, slot) {
      const releaseSlot = await slot;
      const endTurn = await turns.acquire(order.priority);
      const cancel = clock.after(TURN_MS, endTurn);
      return () => {
        cancel();
        endTurn();
        releaseSlot();
      };
    },
  };
}
