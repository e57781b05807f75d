/** Turns a member's answer to an order into an event for the service's state machine. Pure. */
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import type { Order, ServiceEvent } from '#src/resources/rules/service-events.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

/** Order that an entry in transition waits for, as the last coordinator's may be lost. A migration is only judged. */
export function pendingOrder(entry: ServiceEntry): Order | undefined {
  const { owner: node, migration } = entry;
  if (node === 0) return undefined;
  const both = migration === undefined ? { node } : { node, to: migration.to };
  switch (entry.state) {
    case 'checking':
      return { type: 'probe', node };
    case 'migrating':
      return { type: 'judge', ...both };
    case 'stopping':
    case 'recovering':
      return { type: 'stop', ...both };
    default:
      return undefined;
  }
}

/** An order to one node, about what runs there. */
export interface PlainOrder {
  readonly type: 'start' | 'stop' | 'probe';
  readonly node: number;
}

/** `operation` differs from the order's when the order itself went unanswered. */
export function readOutcome(
  order: PlainOrder,
  operation: PlainOrder['type'],
  performed: Extract<Performed, { kind: 'done' }>,
): ServiceEvent {
  const { node } = order;
  const { ok, reason, state, movedAway } = performed;
  if (operation === 'probe' && order.type === 'start') {
    if (state === 'running') return { type: 'started', node };
    return {
      type: 'start-failed',
      node,
      reason: reason || `found ${state} after an order that was not answered`,
    };
  }
  switch (order.type) {
    case 'start':
      return ok ? { type: 'started', node } : { type: 'start-failed', node, reason };
    case 'stop':
      if (ok) return { type: 'stopped', node };
      return { type: 'stop-failed', node, reason, ...(movedAway && { outside: true }) };
    case 'probe':
      return { type: 'probed', node, state, reason };
  }
}
