/** Sabotages of start and stop commands: their ordering, and the interpretation of their results. */
import type { Sabotage } from './sabotage.ts';

export const ORDERS: readonly Sabotage[] = [
  {
    name: 'failed-stop-is-stopped',
    what: 'A failed stop is treated as a successful one.',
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
    what: 'After a partially failed start, the service is started elsewhere without being stopped first.',
    rules: ['S1', 'S2', 'S7'],
    patches: [
      {
        file: 'cluster/services/order-outcome.ts',
        find: "return { type: 'start-failed', node, reason, ",
        replace: "return { type: 'owner-fenced', node, why: reason, ",
      },
    ],
    seeds: 20,
    scenario: 'start-fails-half-way',
  },
  {
    name: 'stopped-beneath-others',
    what: 'A service is stopped without waiting for its dependents on that node.',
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
    what: 'A new coordinator does not check the outcome of the commands of its predecessor.',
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
    what: 'A node is recorded as left although services may be running on it.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/operations/departure.ts',
        find: 'coordinator.services.mayRunOn(node) || ',
        replace: '',
      },
    ],
    seeds: 20,
  },
];
