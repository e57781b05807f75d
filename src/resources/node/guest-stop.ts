/**
 * Lets guests shut down without a `max_parallel` slot. A shutdown is mostly a wait, and the guests in the queue would
 * get their request only when the host's own shutdown has run out of time.
 */
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { stopOrder } from '#src/config/resources/order.ts';
import type { Order } from './order-queue.ts';
import { type Slots, URGENT } from './slots.ts';

/**
 * Defers the slot of a stop until the service's guests are off, and returns the function that releases it. Returns
 * undefined if the command needs a slot from the beginning.
 */
export function deferSlot(
  order: Order,
  service: ServiceConfig | undefined,
  slots: Slots,
  registry: AgentRegistry,
): (() => void) | undefined {
  if (order.kind !== 'stop' || service === undefined) return undefined;
  const onlyWaits = ({ type, attributes }: ResourceConfig): boolean => {
    const agent = registry.find(type);
    return agent?.migration !== undefined && agent.savesMemory?.(attributes) !== true;
  };
  const resources = stopOrder(service);
  const exempt = resources.slice(0, resources.findLastIndex(onlyWaits) + 1).map(({ id }) => id);
  if (exempt.length === 0) return undefined;
  let slot: Promise<() => void> | undefined;
  order.admit = ({ id }) => {
    if (!exempt.includes(id)) slot ??= slots.acquire(URGENT);
    return slot;
  };
  return () => void slot?.then((release) => release());
}
