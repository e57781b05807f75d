/** Wakes up code that waits for a change in the ledger. */
import type { Clock, Millis } from '#src/base/ports.ts';

export interface Changes {
  /** Resolves at the next `wake`, or after `longest` ms, because the awaited condition may also depend on time. */
  next(longest: Millis): Promise<void>;
  wake(): void;
}

export function createChanges(clock: Clock): Changes {
  const waiting = new Set<() => void>();
  return {
    next(longest) {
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
    wake() {
      for (const wakeUp of [...waiting]) wakeUp();
    },
  };
}
