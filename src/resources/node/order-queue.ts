/**
 * The command queue of one service on this node. Commands run one at a time, and duplicates are merged. A stop drops
 * queued starts and interrupts a running start.
 */
import type { Millis } from '#src/base/ports.ts';
import type { MigrationProgress, MigrationTarget, Switchover } from '#src/config/agent.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import type { ProbeResult, TreeResult } from './local-types.ts';

/**
 * `stop-changed` and `start-changed` apply a new configuration to a running service. `recover` and `convalesce` recover
 * independent resources, automatically or on request. `prepare` and `migrate` are the target's and the source's parts
 * of a live migration, and `locate` checks whether the guest is on this node.
 */
export type OrderKind =
  | 'start'
  | 'stop'
  | 'probe'
  | 'locate'
  | 'stop-changed'
  | 'start-changed'
  | 'recover'
  | 'convalesce'
  | 'prepare'
  | 'migrate';

/** The other node of a migration, and the progress callback. Only a `migrate` reports progress. */
export interface Progress {
  readonly target: MigrationTarget;
  readonly progress: (progress: MigrationProgress) => void;
  readonly switchover?: Switchover;
}

export type OrderResult = TreeResult | ProbeResult;

export interface Order {
  readonly kind: OrderKind;
  /** The id of the configuration when the command was issued, as recorded in the journal. */
  readonly config: string | undefined;
  /** The service as defined in that configuration. A later definition may need a resource that is still in use. */
  readonly service: ServiceConfig | undefined;
  /** The priority with which the command waits for a `max_parallel` slot. */
  readonly priority: number;
  /** Set for a `prepare`, a `migrate`, and the `locate` that follows it on the source. */
  readonly progressed: Progress | undefined;
  /** The id of the command in the journal, which also marks its processes. */
  readonly id: string;
  /** Resolves with undefined once the command is journaled, or with the reason why the write failed. */
  readonly noted: Promise<string | undefined>;
  /** The result of `noted`, once the command has begun. */
  journalError?: string | undefined;
  readonly cancel: AbortController;
  readonly promise: Promise<OrderResult>;
  readonly resolve: (result: OrderResult) => void;
  state: 'queued' | 'begun' | 'dropped';
  /** The view that issued the command ended after the command had begun. */
  outlivedView?: true;
  /** Set for a command that begins without a slot (early-start.ts, guest-stop.ts). Await it before each resource. */
  admit?: (resource: ResourceConfig) => Promise<unknown> | undefined;
  /** Set for a `start`. Waits without a slot, and returns early if the command is canceled. */
  sleep?: (delay: Millis) => Promise<void>;
}

/** Commands that do not change whether the service runs. */
const WHILE_IT_RUNS: ReadonlySet<OrderKind> = new Set(['probe', 'locate', 'recover', 'convalesce']);

/** Probes change nothing, so they are never dropped. */
export function isProbeCommand(kind: OrderKind): kind is 'probe' | 'locate' {
  return kind === 'probe' || kind === 'locate';
}

/** Nothing may start without a journal entry, because the next daemon could not terminate it. */
export function whyUnjournaled({ journalError }: Order): string | undefined {
  return journalError === undefined ? undefined : `cannot write the operation journal: ${journalError}`;
}

/** Commands that a stop interrupts. `stop-changed` is not among them. */
const STARTS: ReadonlySet<OrderKind> = new Set([
  'start',
  'start-changed',
  'recover',
  'convalesce',
  'prepare',
  'migrate',
]);

export interface OrderQueue {
  /** Calls `make` to create a command, or returns the promise of an equal pending command. */
  add(kind: OrderKind, make: () => Order): Promise<OrderResult>;
  finished(): void;
  /** Interrupts a migration that is in progress or queued. */
  breakOff(reason: string): void;
  drop(): void;
  /** Whether a running or queued command can change whether the service runs. */
  busy(): boolean;
  idle(): boolean;
}

/** `turn` is called when a command becomes current, and `dropped` for each command that will never run. */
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
        dropIf(({ kind: queued }) => queued !== 'stop' && !isProbeCommand(queued), 'canceled by a stop');
        if (current !== undefined && STARTS.has(current.kind)) current.cancel.abort('canceled by a stop');
      }
      const last = outstanding();
      // A running probe may have read a stale state, and a running change may apply an old configuration. A duplicate
      // is therefore merged with a running command only if that command is a start or a stop.
      const same = last?.kind === kind && (kind === 'start' || kind === 'stop' || last.state === 'queued');
      if (last !== undefined && same) return last.promise;
      const order = make();
      queue.push(order);
      next();
      return order.promise;
    },
    finished,
    breakOff: (reason) => {
      for (const order of [current, ...queue]) if (order?.kind === 'migrate') order.cancel.abort(reason);
    },
    // `recover` is kept because this node recovers its resources regardless of the coordinator.
    drop: () => {
      if (current?.state === 'begun') current.outlivedView = true;
      dropIf(({ kind }) => !isProbeCommand(kind) && kind !== 'recover', 'canceled before it began');
    },
    busy: () => [current, ...queue].some((order) => order !== undefined && !WHILE_IT_RUNS.has(order.kind)),
    idle: () => current === undefined && queue.length === 0,
  };
}
