/**
 * The orders to one service on this node: one at a time, in turn, equal ones joined; a stop overtakes starts that have
 * not begun and interrupts the one that has.
 */
import type { MigrationProgress, MigrationTarget } from '#src/agents/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { ProbeResult, TreeResult } from './local-types.ts';

/**
 * `stop-changed` and `start-changed`: stop and start the resources of a running service that a new configuration
 * changes. `mend` and `convalesce`: recover resources that are down on their own, automatically or for an operator.
 * `prepare` and `migrate`: a live migration to this node, and away from it; `locate` looks whether its guest is here.
 */
export type OrderKind =
  | 'start'
  | 'stop'
  | 'probe'
  | 'locate'
  | 'stop-changed'
  | 'start-changed'
  | 'mend'
  | 'convalesce'
  | 'prepare'
  | 'migrate';

/** Target of a migration, and the callback for its progress; a `locate` has none. */
export interface Progress {
  readonly target: MigrationTarget;
  readonly progress: (progress: MigrationProgress) => void;
}

export type OrderResult = TreeResult | ProbeResult;

export interface Order {
  readonly kind: OrderKind;
  /** Name of the configuration when the order was given, as it was noted. */
  readonly config: string | undefined;
  /** The service in that configuration: only for this one is it known that no other service has what it starts. */
  readonly service: ServiceConfig | undefined;
  /** Target and progress callback of a `migrate`, or of the one that a `locate` asks after at its source. */
  readonly progressed: Progress | undefined;
  /** Name of the order in the journal, and mark of its programs. */
  readonly id: string;
  /** Resolves with undefined when the order is on disk, else with the reason why it isn't. */
  readonly noted: Promise<string | undefined>;
  readonly cancel: AbortController;
  readonly promise: Promise<OrderResult>;
  readonly resolve: (result: OrderResult) => void;
  state: 'queued' | 'begun' | 'dropped';
  /** The view in which the order was given ended after the order had begun. */
  outlivedView?: true;
}

/** Orders that don't change whether the service runs. */
const WHILE_IT_RUNS: ReadonlySet<OrderKind> = new Set(['probe', 'locate', 'mend', 'convalesce']);

/** Orders that only look: nothing is gained by dropping them. */
export function isLook(kind: OrderKind): kind is 'probe' | 'locate' {
  return kind === 'probe' || kind === 'locate';
}

/** Orders that start or move something: a stop interrupts them. `stop-changed` is not interrupted. */
const STARTS: ReadonlySet<OrderKind> = new Set([
  'start',
  'start-changed',
  'mend',
  'convalesce',
  'prepare',
  'migrate',
]);

export interface OrderQueue {
  /** Calls `make` for a new order, unless an equal one is outstanding, whose promise is returned then. */
  add(kind: OrderKind, make: () => Order): Promise<OrderResult>;
  finished(): void;
  /** Interrupts a migration that is in progress. */
  breakOff(reason: string): void;
  drop(): void;
  /** Whether an order that can change whether the service runs is in progress or queued. */
  busy(): boolean;
  idle(): boolean;
}

/** `turn` is called when an order has become the current one; `dropped` for each one that will never begin. */
export function createOrderQueue(turn: (order: Order) => void, dropped: (order: Order) => void): OrderQueue {
  let current: Order | undefined;
  let queue: Order[] = [];

  function next(): void {
    if (current !== undefined) return;
    current = queue.shift();
    if (current !== undefined) turn(current);
  }

  function dropIf(unwanted: (order: Order) => boolean, reason: string): void {
    const all = current === undefined ? queue : [current, ...queue];
    for (const order of all.filter((each) => each.state === 'queued' && unwanted(each))) {
      order.state = 'dropped';
      order.resolve({ ok: false, reason, dropped: true });
      dropped(order);
    }
    queue = queue.filter((order) => order.state !== 'dropped');
    if (current?.state === 'dropped') finished();
  }

  function finished(): void {
    current = undefined;
    next();
  }

  function outstanding(): Order | undefined {
    const last = queue.at(-1) ?? current;
    return last?.cancel.signal.aborted === true ? undefined : last;
  }

  return {
    add: (kind, make) => {
      if (kind === 'stop') {
        dropIf(({ kind: queued }) => queued !== 'stop' && !isLook(queued), 'a stop came first');
        if (current !== undefined && STARTS.has(current.kind)) current.cancel.abort('a stop came first');
      }
      const last = outstanding();
      // A probe that has begun may have seen an old state, and a change may lead to an old configuration. A start or a
      // stop leads to what was ordered, also when it has begun.
      const same = last?.kind === kind && (kind === 'start' || kind === 'stop' || last.state === 'queued');
      if (last !== undefined && same) return last.promise;
      const order = make();
      queue.push(order);
      next();
      return order.promise;
    },
    finished,
    breakOff: (reason) => {
      if (current?.kind === 'migrate') current.cancel.abort(reason);
    },
    // `mend` is kept: this node recovers its resources whoever is the coordinator.
    drop: () => {
      if (current?.state === 'begun') current.outlivedView = true;
      dropIf(({ kind }) => !isLook(kind) && kind !== 'mend', 'dropped before it began');
    },
    busy: () => [current, ...queue].some((order) => order !== undefined && !WHILE_IT_RUNS.has(order.kind)),
    idle: () => current === undefined && queue.length === 0,
  };
}
