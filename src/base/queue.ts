/** Queues that run asynchronous jobs one at a time, in call order. A failed job does not affect the following ones. */

export type Queue = <T>(job: () => Promise<T>) => Promise<T>;

export function createQueue(): Queue {
  let last: Promise<unknown> = Promise.resolve();
  return (job) => {
    const result = last.then(job);
    last = result.catch(() => undefined);
    return result;
  };
}

/** Jobs with different keys run concurrently. A key uses no memory once its jobs have finished. */
export function createKeyedQueue(): <T>(key: string, job: () => Promise<T>) => Promise<T> {
  const last = new Map<string, Promise<unknown>>();
  return (key, job) => {
    const result = (last.get(key) ?? Promise.resolve()).then(job, job);
    const forget = (): void => {
      if (last.get(key) === result) last.delete(key);
    };
    last.set(key, result);
    result.then(forget, forget);
    return result;
  };
}

/**
 * Lets concurrent callers with the same key share the runs of a job. A call during a run joins the next one, so no result
 * predates its request.
 */
export function createSharedRuns<T>(): (key: unknown, job: () => Promise<T>) => Promise<T> {
  const runs = new Map<unknown, { readonly current: Promise<T>; next?: Promise<T> }>();
  return (key, job) => {
    function begin(): Promise<T> {
      const current = job().finally(() => {
        if (runs.get(key)?.next === undefined) runs.delete(key);
      });
      runs.set(key, { current });
      return current;
    }
    const run = runs.get(key);
    if (run === undefined) return begin();
    run.next ??= run.current.then(begin, begin);
    return run.next;
  };
}

/** Calls `work` for the items in their order, with at most `limit` calls in progress. */
export function forEachLimited<T>(
  items: Iterable<T>,
  limit: number,
  work: (item: T) => Promise<void>,
): Promise<unknown> {
  const queue = [...items].values();
  const worker = async (): Promise<void> => {
    for (const item of queue) await work(item);
  };
  return Promise.all(Array.from({ length: limit }, worker));
}
