/** Wakes up code that waits for a change in the ledger. */
import type { Clock, Millis } from '#src/base/ports.ts';

export function createChanges(clock: Clock) {
  const waiting = new Set<() => void>();
  return {
    /** Resolves at the next `wake`, or after `longest` ms, because the awaited condition may also depend on time. */
    next(longest: Millis): Promise<void> {
      const { promise, resolve } = Promise.withResolvers<void>();
      const wakeUp = (): void => {
        cancel();
        waiting.delete(wakeUp);
        resolve();
      };
      const cancel = clock.after(longest, wakeUp);
      waiting.add(wakeUp);
      return promise;
    },
    wake(): void {
      for (const wakeUp of [...waiting]) wakeUp();
    },
  };
}
