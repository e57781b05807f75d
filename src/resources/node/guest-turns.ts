/**
 * Starts at most one guest per CPU at a time. libvirt and QEMU need about a second of CPU time for each start, so more
 * concurrency would only delay the first guests, which are the important ones.
 */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Order } from './order-queue.ts';
import { createSlots } from './slots.ts';

/** Resolves when the command may begin. The result releases whatever the command holds. */
type Acquire = (order: Order) => Promise<() => void>;

/** A start that takes longer is probably waiting for storage, which must not delay the other guests. */
const TURN_MS: Millis = 2_000;

/** Without `cpus`, there is no limit. */
export function withGuestTurns(
  acquireSlot: Acquire,
  clock: Clock,
  cpus: number | undefined,
  isGuest: (resource: ResourceConfig) => boolean,
): Acquire {
  if (cpus === undefined) return acquireSlot;
  const turns = createSlots(() => cpus);

  return async (order) => {
    const releaseSlot = await acquireSlot(order);
    const resources = order.kind === 'start' && order.service !== undefined ? startOrder(order.service) : [];
    const guest = resources.find(isGuest);
    if (guest === undefined) return releaseSlot;
    let endTurn = (): void => {};

    async function awaitTurn(): Promise<void> {
      const release = await turns.acquireUnless(order.cancel.signal, order.priority);
      const cancel = clock.after(TURN_MS, release);
      endTurn = () => {
        cancel();
        release();
      };
    }

    const { admit } = order;
    // The command stays queued until its first resource may start, so that a new view can still drop it (S3).
    if (guest === resources[0]) await awaitTurn();
    else
      order.admit = async (resource) => {
        await admit?.(resource);
        if (resource.id === guest.id) await awaitTurn();
      };
    return () => {
      endTurn();
      releaseSlot();
    };
  };
}
