/**
 * Takes up together what has come of starts, while many more are under way. Each change of the ledger is stored whole and followed by
 * all parts of the node: done for each start of a takeover, that would take longer than the starts, which wait for the same thread.
 */
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface StartBatches {
  /** Resolves as `start` does; a result that `mayWait` does so with the next batch while many are under way. */
  take<T>(start: Promise<T>, mayWait: (result: T) => boolean): Promise<T>;
}

/** More starts than a node begins at once. */
const MANY = 16;
const BATCH_MS: Millis = 250;
const HEAD_START_MS = { few: 10, many: 1_000 } as const;

/** How long a fenced host stays off for the starts: its fence agent would take the thread or a processor from them. */
export function headStartOf(entries: readonly (Pick<ServiceEntry, 'state'> | undefined)[]): Millis {
  const { length } = entries.filter((entry) => entry?.state === 'starting');
  if (length === 0) return 0;
  return length > MANY ? HEAD_START_MS.many : HEAD_START_MS.few;
}

export function createStartBatches(clock: Clock): StartBatches {
  let underWay = 0;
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
      underWay += 1;
      const result = await start.finally(() => {
        underWay -= 1;
      });
      if (underWay === 0) release();
      const isCrowded = waiting.length > 0 || underWay > MANY;
      if (!isCrowded || !mayWait(result)) return result;
      if (waiting.length === 0) cancel = clock.after(BATCH_MS, release);
      await new Promise<void>((go) => waiting.push(go));
      return result;
    },
  };
}
