/** A semaphore that serves waiters in order, urgent ones first. */

export interface Slots {
  /** Resolves when a slot is free. Call the returned function to release the slot. */
  acquire(urgent?: boolean): Promise<() => void>;
  /** Like `acquire`, but resolves without a slot as soon as `cancel` is aborted. */
  acquireUnless(cancel: AbortSignal): Promise<() => void>;
  /** Whether `acquire` would have to wait. */
  isFull(): boolean;
  /** Must be called when the limit has increased, so that the waiters get the new slots. */
  serve(): void;
}

/** `limit` is evaluated on every acquire and release. There is always at least one slot. */
export function createSlots(limit: () => number): Slots {
  const urgentWaiters: (() => void)[] = [];
  const waiters: (() => void)[] = [];
  let taken = 0;

  const isFull = (): boolean => taken >= Math.max(1, limit());

  function serve(): void {
    while (!isFull()) {
      const next = urgentWaiters.shift() ?? waiters.shift();
      if (next === undefined) return;
      taken += 1;
      next();
    }
  }

  const slots: Slots = {
    isFull,
    serve,
    acquireUnless: (cancel) =>
      new Promise((resolve) => {
        const giveUp = (): void => resolve(() => {});
        if (cancel.aborted) return giveUp();
        cancel.addEventListener('abort', giveUp);
        void slots.acquire().then((release) => {
          cancel.removeEventListener('abort', giveUp);
          if (cancel.aborted) release();
          else resolve(release);
        });
      }),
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
  return slots;
}
