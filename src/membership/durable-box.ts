/** The durable agreement state. Updates are serialized, and `state` always reflects the last completed write. */
import { type Clock, HostError, type Millis } from '#src/base/ports.ts';
import { isDiskFull, isDiskReadOnly } from './durable-directory.ts';
import { toLedger } from './ledger.ts';
import type { DurableState, LedgerStore } from './ledger-store.ts';
import type { Ledger } from './types.ts';

/** The result of a periodic test write. */
export interface DiskCheck {
  readonly isFull: boolean;
  /** The error, unless the write failed for lack of space. The ledger has reserved space, and does not need any. */
  readonly failure: HostError | undefined;
}

export interface DurableBox {
  readonly state: DurableState;
  /** `state.records` by key. */
  readonly ledger: Ledger;
  /**
   * Whether the ledger contains the cluster's history. A node that lost its ledger and continued alone has no history,
   * so records that it later receives from other nodes look new although they are old.
   */
  readonly knowsPast: boolean;
  /** The error from the last write or check, or undefined if both succeeded. */
  readonly problem: HostError | undefined;
  /** Whether the disk refuses writes or hangs, which need not affect the services. I/O errors are not included. */
  readonly isUnwritable: boolean;
  /** The age of the write in progress, or 0. */
  readonly pendingFor: Millis;
  readonly isFull: boolean;
  checked(check: DiskCheck): void;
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
  let problem: HostError | undefined;
  let pendingSince: Millis | undefined;
  const pendingFor = (): Millis => clock.now() - (pendingSince ?? clock.now());
  let check: DiskCheck = { isFull: false, failure: undefined };

  function withTimeout(write: Promise<void>): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const late = clock.after(deadtime, () => {
      reject(new HostError('ETIMEDOUT', `writing the ledger to disk timed out after ${deadtime} ms`));
    });
    write.then(resolve, reject).finally(late);
    return promise.catch((error: unknown) => {
      if (error instanceof HostError) problem = error;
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
      return problem ?? check.failure;
    },
    get isUnwritable() {
      // The peers must learn of a hang before their request times out, or they would exclude this node.
      return isRefusal(problem) || isRefusal(check.failure) || pendingFor() > 0.8 * deadtime;
    },
    get pendingFor() {
      return pendingFor();
    },
    get isFull() {
      return check.isFull;
    },
    checked(next) {
      check = next;
      // An unwritable node is offered no view, so it may have no other occasion to write.
      if (isRefusal(problem) && !next.isFull && next.failure === undefined) problem = undefined;
    },
    update(change) {
      const done = writes.then(async () => {
        const next = change(state);
        pendingSince = clock.now();
        try {
          await store.save(next);
        } finally {
          pendingSince = undefined;
        }
        if (next.records !== state.records) ledger = toLedger(next.records);
        state = next;
        knowsPast ||= (next.view?.members.length ?? 0) > 1;
        problem = undefined;
        check = { ...check, failure: undefined };
      });
      writes = done.catch(() => undefined);
      return withTimeout(done);
    },
    settled: () => withTimeout(writes),
  };
}

function isRefusal(error: HostError | undefined): boolean {
  return isDiskFull(error) || isDiskReadOnly(error);
}
