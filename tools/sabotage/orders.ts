/** Sabotages of orders: of what they have to wait for, and of what their outcome is taken for. */
import type { Sabotage } from './sabotage.ts';

export const ORDERS: readonly Sabotage[] = [
  {
    name: 'failed-stop-is-stopped',
    what: 'A stop that failed counts as a stop.',
    rules: ['S7', 'S1', 'S2'],
    patches: [
      {
        file: 'cluster/services/order-outcome.ts',
        find: "if (ok) return { type: 'stopped', node };",
        replace: "if (ok || node > 0) return { type: 'stopped', node };",
      },
    ],
    seeds: 40,
    scenario: 'stop-fails',
  },
  {
    name: 'failed-start-is-stopped',
    what: 'After a start that failed half-way, the service is started elsewhere without a stop.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'cluster/services/order-outcome.ts',
        find: "return ok ? { type: 'started', node } : { type: 'start-failed', node, reason };",
        replace: "return ok ? { type: 'started', node } : { type: 'owner-fenced', node, why: reason };",
      },
    ],
    seeds: 20,
    scenario: 'start-fails-half-way',
  },
  {
    name: 'stopped-beneath-others',
    what: 'A service is stopped without waiting for what depends on it there.',
    rules: ['order'],
    patches: [
      {
        file: 'cluster/services/order-runner.ts',
        find: "order.type === 'stop' ? waitsFor(id, order) : []",
        replace: "order.type === 'stop' ? waitsFor(id, order).slice(99) : []",
      },
    ],
    seeds: 20,
    scenario: 'storage-fails-under-a-guest',
  },
  {
    name: 'pending-forgotten',
    what: 'A new coordinator does not ask what became of the orders of the one before.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/controller.ts',
        find: 'const order = pendingOrder(entry);',
        replace: 'const order = pendingOrder({ ...entry, owner: 0 });',
      },
    ],
    seeds: 20,
    scenario: 'slow-joiner',
  },
  {
    name: 'leaves-while-owning',
    what: 'A node has left although services may run on it.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/departure.ts',
        find: 'coordinator.services.mayRunOn(node) || ',
        replace: '',
      },
    ],
    seeds: 20,
  },
];
