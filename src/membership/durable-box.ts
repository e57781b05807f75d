/** The durable agreement state. Updates are serialized, and `state` always reflects the last completed write. */
import { type Clock, HostError, type Millis } from '#src/host/ports.ts';
import { toLedger } from './ledger.ts';
import type { DurableState, LedgerStore } from './ledger-store.ts';
import type { Ledger } from './types.ts';

export interface DurableBox {
  readonly state: DurableState;
  /** `state.records` by key. */
  readonly ledger: Ledger;
  /**
   * Whether the ledger contains the cluster's history. A node that lost its ledger and continued alone has no history,
   * so records that it later receives from other nodes look new although they are old.
   */
  readonly knowsPast: boolean;
  /** The error from the last write, or undefined if it succeeded. */
  readonly problem: string | undefined;
  /**
   * Resolves when the new state is on disk. Rejects with HostError if the write fails or takes longer than a deadtime,
   * because a hung disk must not block agreement indefinitely. Errors thrown by `change` are propagated.
   */
  update(change: (state: DurableState) => DurableState): Promise<void>;
  /** Resolves when no write is in progress; rejects with HostError after a deadtime. */
  settled(): Promise<void>;
}

export function createDurableBox(
  store: LedgerStore,
  initial: DurableState,
  clock: Clock,
  deadtime: Millis,
): DurableBox {
  let state = initial;
  let ledger = toLedger(initial.records);
  let knowsPast = initial.records.length > 0;
  let writes: Promise<void> = Promise.resolve();
  let problem: string | undefined;

  function withTimeout(write: Promise<void>): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const late = clock.after(deadtime, () => {
      reject(new HostError('ETIMEDOUT', `writing the ledger to disk timed out after ${deadtime} ms`));
    });
    write.then(resolve, reject).finally(late);
    return promise.catch((error: unknown) => {
      if (error instanceof HostError) problem = error.message;
      throw error;
    });
  }

  return {
    get state() {
      return state;
    },
    get ledger() {
      return ledger;
    },
    get knowsPast() {
      return knowsPast;
    },
    get problem() {
      return problem;
    },
    update(change) {
      const done = writes.then(async () => {
        const next = change(state);
        await store.save(next);
        if (next.records !== state.records) ledger = toLedger(next.records);
        state = next;
        knowsPast ||= (next.view?.members.length ?? 0) > 1;
        problem = undefined;
      });
      writes = done.catch(() => undefined);
      return withTimeout(done);
    },
    settled: () => withTimeout(writes),
  };
}
