/**
 * Replicates the coordinator's ledger changes. All pending changes form one batch, and only one batch is in flight at a
 * time. A batch is committed when every member has stored it.
 */
import type { Epoch, Ledger, LedgerRecord } from './types.ts';

export interface Replicator {
  /** Resolves with true on commit, or false if the view ends. A newer value for a key replaces a pending one. */
  submit(values: ReadonlyMap<string, unknown>): Promise<boolean>;
  /** The ledger without the batch in flight, if there is one. */
  readonly inDoubt: Ledger | undefined;
  /** The changes that were submitted but are not committed yet, oldest first. */
  readonly pending: readonly LedgerRecord[];
  /** Resolves all pending changes with false when the view ends. The outcome of a batch in flight is unknown. */
  stop(): void;
}

export interface ReplicatorDeps {
  readonly epoch: Epoch;
  readonly ledger: () => Ledger;
  readonly version: () => number;
  readonly store: (version: number, changes: readonly LedgerRecord[]) => Promise<void>;
  /** Resolves when every other member has stored the batch. Rejects if any member fails to store it. */
  readonly send: (version: number, changes: readonly LedgerRecord[]) => Promise<void>;
  /** Called when a batch is committed. */
  readonly onCommitted: () => void;
  readonly failed: (reason: string) => void;
}

export function createReplicator(deps: ReplicatorDeps): Replicator {
  let waiting = new Map<string, unknown>();
  let waiters: ((committed: boolean) => void)[] = [];
  let inDoubt: Ledger | undefined;
  let inFlight: readonly LedgerRecord[] = [];
  let stopped = false;

  function nextBatch(): readonly LedgerRecord[] {
    const stamp = { epoch: deps.epoch, version: deps.version() + 1 };
    return [...waiting].map(([key, value]) => ({ key, stamp, value }));
  }

  async function pump(): Promise<void> {
    if (inFlight.length > 0 || stopped || waiting.size === 0) return;
    const version = deps.version() + 1;
    const changes = nextBatch();
    inFlight = changes;
    const mine = waiters;
    waiting = new Map();
    waiters = [];
    inDoubt = deps.ledger();
    try {
      await Promise.all([deps.store(version, changes), deps.send(version, changes)]);
      if (!stopped) inDoubt = undefined;
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      if (!stopped) deps.failed(error.message);
    }
    inFlight = [];
    const committed = !stopped;
    if (committed) deps.onCommitted();
    for (const waiter of mine) waiter(committed);
    await pump();
  }

  return {
    submit(values) {
      if (stopped) return Promise.resolve(false);
      if (values.size === 0) return Promise.resolve(true);
      for (const [key, value] of values) waiting.set(key, value);
      const { promise, resolve } = Promise.withResolvers<boolean>();
      waiters.push(resolve);
      // This is deferred so that all changes caused by one event go into the same batch.
      queueMicrotask(() => void pump());
      return promise;
    },
    get pending() {
      return stopped ? [] : [...inFlight, ...nextBatch()];
    },
    get inDoubt() {
      return inDoubt;
    },
    stop() {
      stopped = true;
      for (const waiter of waiters) waiter(false);
      waiters = [];
      waiting = new Map();
    },
  };
}
