/** The time limit of `picket shutdown --within`. Each node measures it on its own clock, so it needs no coordinator. */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';

export interface ShutdownDeadline {
  /** Sets the deadline, unless an earlier one is set. */
  limit(within: Millis): void;
  clear(): void;
  /** Infinity without a deadline. */
  remaining(): Millis;
  isHalfOver(): boolean;
  /** See Operation.force. */
  force(): AbortSignal;
}

export interface DeadlineListener {
  limited(): void;
  halfOver(): void;
  /** Called when the grace period after the deadline has passed too. */
  overdue(): void;
}

/** The time after the deadline for destroying guests, stopping their storage and leaving the cluster. */
const GRACE_MS: Millis = 30_000;

export function createShutdownDeadline(clock: Clock, listener: DeadlineListener): ShutdownDeadline {
  let end = Infinity;
  let isHalfOver = false;
  let force = new AbortController();
  const timers: Cancel[] = [];

  function halfOver(): void {
    isHalfOver = true;
    listener.halfOver();
  }

  return {
    limit(within) {
      if (clock.now() + within >= end) return;
      end = clock.now() + within;
      timers.push(
        clock.after(within / 2, halfOver),
        clock.after(within, () => force.abort()),
        clock.after(within + GRACE_MS, listener.overdue),
      );
      listener.limited();
    },
    clear() {
      for (const cancel of timers.splice(0)) cancel();
      end = Infinity;
      isHalfOver = false;
      if (force.signal.aborted) force = new AbortController();
    },
    remaining: () => Math.max(0, Math.ceil(end - clock.now())),
    isHalfOver: () => isHalfOver,
    force: () => force.signal,
  };
}
