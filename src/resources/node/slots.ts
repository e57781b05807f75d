/** A semaphore that serves waiters by descending priority, and otherwise in order. */

/** The priority of a stop. */
export const URGENT: number = Infinity;

export interface Slots {
  /** Resolves when a slot is free. Call the returned function to release the slot. */
  acquire(priority?: number): Promise<() => void>;
  /** Like `acquire`, but resolves without a slot as soon as `cancel` is aborted. */
  acquireUnless(cancel: AbortSignal, priority?: number): Promise<() => void>;
  /** Whether `acquire` would have to wait. */
  isFull(): boolean;
  /** Must be called when the limit has increased, so that the waiters get the new slots. */
  serve(): void;
}

/** `limit` is evaluated on every acquire and release. There is always at least one slot. */
export function createSlots(limit: () => number): Slots {
  const waiters: { readonly priority: number; readonly take: () => void }[] = [];
  let taken = 0;

  const isFull = (): boolean => taken >= Math.max(1, limit());

  function serve(): void {
    while (!isFull()) {
      const next = waiters.shift();
      if (next === undefined) return;
      taken += 1;
      next.take();
    }
  }

  const slots: Slots = {
    isFull,
    serve,
    acquireUnless: (cancel, priority) =>
      new Promise((resolve) => {
        const giveUp = (): void => resolve(() => {});
        if (cancel.aborted) return giveUp();
        cancel.addEventListener('abort', giveUp);
        void slots.acquire(priority).then((release) => {
          cancel.removeEventListener('abort', giveUp);
          if (cancel.aborted) release();
          else resolve(release);
        });
      }),
    acquire: (priority = 0) =>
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
        const position = waiters.findLastIndex((waiter) => waiter.priority >= priority) + 1;
        waiters.splice(position, 0, { priority, take });
        serve();
      }),
  };
  return slots;
}
