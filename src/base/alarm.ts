/** A timer for work that is due after a change or at a deadline. Unlike a loop, it costs nothing while neither is pending. */
import type { Cancel, Clock, Millis } from './ports.ts';

export interface Alarm {
  /** Rings at that monotonic time, by default soon. An earlier request replaces a later one, so `ring` must name its next deadline. */
  set(time?: Millis): void;
  stop(): void;
}

/** The times are rounded up to a multiple of `step`, so that changes are gathered and the timers of a process share their wakeups. */
export function createAlarm(clock: Pick<Clock, 'now' | 'after'>, step: Millis, ring: () => void): Alarm {
  let due = Infinity;
  let cancel: Cancel = () => {};
  return {
    set(time = 0) {
      const now = clock.now();
      const next = Math.ceil(Math.max(time, now + 1) / step) * step;
      if (next >= due) return;
      cancel();
      due = next;
      cancel = clock.after(next - now, () => {
        due = Infinity;
        ring();
      });
    },
    stop() {
      due = -Infinity;
      cancel();
    },
  };
}
