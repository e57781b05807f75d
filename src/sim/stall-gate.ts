/**
 * Stalls a host or a daemon. Events are queued during the stall and delivered when it ends. As in a real event loop,
 * timers run before external input.
 */
import type { Clock } from '#src/base/ports.ts';

export interface StallGate {
  readonly still: boolean;
  /** Runs `fn` now, or when the stall ends. */
  pass(fn: () => void, what?: 'timer' | 'input'): void;
  /** Like `pass`, but drops packets that overflow the socket buffer. */
  packet(fn: () => void): void;
  begin(): void;
  end(): void;
  /** Drops all queued events after a power loss. */
  forget(): void;
}

/** Number of small datagrams that the kernel's default buffer (208 KiB) holds. */
const SOCKET_PACKETS = 256;

export function createStallGate(timeline: Pick<Clock, 'after'>): StallGate {
  let still = false;
  let timers: (() => void)[] = [];
  let inputs: (() => void)[] = [];
  let packets = 0;
  let losses = 0;

  function clear(): void {
    still = false;
    timers = [];
    inputs = [];
    packets = 0;
  }

  /** Power may be lost at the very instant when the host resumes. */
  function resume(fn: () => void, what?: 'input'): void {
    const before = losses;
    timeline.after(0, () => {
      if (losses === before) gate.pass(fn, what);
    });
  }

  const gate: StallGate = {
    get still() {
      return still;
    },
    pass(fn, what = 'timer') {
      if (!still) fn();
      else if (what === 'timer') timers.push(fn);
      else inputs.push(fn);
    },
    packet(fn) {
      if (still && packets++ >= SOCKET_PACKETS) return;
      gate.pass(fn, 'input');
    },
    begin() {
      still = true;
    },
    end() {
      if (!still) return;
      still = false;
      const late = timers;
      const waiting = inputs;
      clear();
      for (const fn of late) resume(fn);
      for (const fn of waiting) resume(fn, 'input');
    },
    forget() {
      losses++;
      clear();
    },
  };
  return gate;
}
