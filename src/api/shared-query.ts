/** Lets concurrent clients share the result of a query. No result predates the request that receives it. */
import { type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';

/** A query that hangs delays the next one for at most this long, so that the next one can meet its own deadline. */
const LONGEST_WAIT: Millis = 1_000;

export function sharedQuery<T>(clock: Clock, query: () => Promise<T>): () => Promise<T> {
  let previous: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  return () => {
    next ??= previous.then(() => {
      next = undefined;
      const result = query();
      previous = waitAtMost(clock, LONGEST_WAIT, result.then(ignore, ignore));
      return result;
    });
    return next;
  };
}

function ignore(): void {}
