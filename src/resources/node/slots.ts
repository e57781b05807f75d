/** A semaphore that serves waiters in order, urgent ones first. */

export interface Slots {
  /** Resolves when a slot is free. Call the returned function to release the slot. */
  acquire(urgent?: boolean): Promise<() => void>;
}

/** `limit` is evaluated on every acquire and release. There is always at least one slot. */
export function createSlots(limit: () => number): Slots {
  const urgentWaiters: (() => void)[] = [];
  const waiters: (() => void)[] = [];
  let taken = 0;

  function serve(): void {
    while (taken < Math.max(1, limit())) {
      const next = urgentWaiters.shift() ?? waiters.shift();
      if (next === undefined) return;
      taken += 1;
      next();
    }
  }

  return {
    acquire: (urgent = false) =>
      new Promise((resolve) => {
        const take = (): void => {
          let held = true;
          resolve(() => {
            if (!held) return;
            held = false;
            taken -= 1;
            serve();
          });
        };
        (urgent ? urgentWaiters : waiters).push(take);
        serve();
      }),
  };
}
