/**
 * Lets the next services in the queue promote their replicated disks while they wait for a `max_parallel` slot. After a
 * fence, a promotion mostly waits for DRBD's ping timeout, and each batch of services would otherwise wait for it again.
 */
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Order } from './order-queue.ts';
import { createSlots, type Slots } from './slots.ts';

/** Returns a function that resolves when the command may begin. Its result releases the command's slot. */
export function withEarlyStarts(
  slots: Slots,
  limit: () => number,
  registry: AgentRegistry,
): (order: Order) => Promise<() => void> {
  const early = createSlots(limit);
  const isDisk = ({ type }: ResourceConfig): boolean => registry.find(type)?.prerequisites !== undefined;

  async function beginEarly(order: Order, slot: Promise<() => void>): Promise<() => void> {
    const place = early.acquire(order.priority);
    void Promise.all([place, slot]).then(([leave]) => leave());
    // A stop must not wait for the slot of the start that it interrupts.
    const canceled = new Promise((resolve) => order.cancel.signal.addEventListener('abort', resolve));
    order.admit = (resource) => (isDisk(resource) ? undefined : Promise.race([slot, canceled]));
    await Promise.race([place, slot]);
    return () => void slot.then((release) => release());
  }

  return (order) => {
    const isQueued = slots.isFull();
    // The command takes its place in the queue now, so that the order of the starts does not change.
    const slot = slots.acquire(order.priority);
    const [first] = order.kind === 'start' && order.service !== undefined ? startOrder(order.service) : [];
    return isQueued && first !== undefined && isDisk(first) ? beginEarly(order, slot) : slot;
  };
}
