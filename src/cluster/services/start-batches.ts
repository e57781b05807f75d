/**
 * Batches the results of starts while many more are in progress. Each ledger change is stored in full and notifies
 * every part of the node. Doing that for each start of a takeover would take longer than the starts themselves, which
 * run on the same thread.
 */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface StartBatches {
  /** Resolves like `start`. While many starts are in progress, a result that `mayWait` is held for the next batch. */
  take<T>(start: Promise<T>, mayWait: (result: T) => boolean): Promise<T>;
}

/** Batching begins above this number of starts, which is more than a node runs concurrently. */
const MANY = 16;
const BATCH_MS: Millis = 250;
const HEAD_START_MS = { few: 10, many: 1_000 } as const;

/** How long powering on a fenced host is delayed, because its fence agent would compete with the starts for CPU. */
export function headStartOf(entries: readonly (Pick<ServiceEntry, 'state'> | undefined)[]): Millis {
  const { length } = entries.filter((entry) => entry?.state === 'starting');
  if (length === 0) return 0;
  return length > MANY ? HEAD_START_MS.many : HEAD_START_MS.few;
}

export function createStartBatches(clock: Clock): StartBatches {
  let inProgress = 0;
  let waiting: (() => void)[] = [];
  let cancel: Cancel = () => {};

  function release(): void {
    cancel();
    const batch = waiting;
    waiting = [];
    for (const go of batch) go();
  }

  return {
    async take(start, mayWait) {
      inProgress += 1;
      const result = await start.finally(() => {
        inProgress -= 1;
      });
      if (inProgress === 0) release();
      const isCrowded = waiting.length > 0 || inProgress > MANY;
      if (!isCrowded || !mayWait(result)) return result;
      if (waiting.length === 0) cancel = clock.after(BATCH_MS, release);
      await new Promise<void>((go) => waiting.push(go));
      return result;
    },
  };
}
