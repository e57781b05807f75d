/**
 * The lifetime of one run of a simulated daemon. After a kill or a power loss, its timers no longer fire, its promises
 * never settle and its sockets are closed. While the daemon or its host is stalled, all events wait.
 */
import type { StallGate } from './stall-gate.ts';

/** The kind of event: a timer, input queued in the kernel, or a datagram, for which buffer space is limited. */
type Entry = 'timer' | 'input' | 'packet';

export interface Life {
  readonly over: boolean;
  /** True after a power loss, which leaves connections open. The kernel closes those of a killed daemon. */
  readonly abrupt: boolean;
  /** Whether the daemon or its host is stalled. */
  readonly still: boolean;
  onEnd(fn: () => void): void;
  end(how: 'killed' | 'power-lost'): void;
  /** Whether the daemon is running and not stalled, so that events reach it immediately. */
  readonly goes: boolean;
  /** Delivers an event. `fn` runs now, when the daemon resumes, or never if it has exited. */
  enter(fn: () => void, what?: Entry): void;
  /** Wraps a promise so that it never settles after the daemon has exited. */
  bound<T>(promise: Promise<T>): Promise<T>;
}

/** `gates` are the stall gates of the host and the daemon, outermost first. */
export function createLife(gates: readonly StallGate[] = []): Life {
  const endings: (() => void)[] = [];
  let over = false;
  let abrupt = false;

  function enter(fn: () => void, what: Entry = 'timer'): void {
    if (over) return;
    const stalled = gates.find((gate) => gate.still);
    if (stalled === undefined) fn();
    else waitBehind(stalled, fn, what);
  }

  /** Waits for `gate` to resume and then checks again, because another gate may have stalled by then. */
  function waitBehind(gate: StallGate, fn: () => void, what: Entry): void {
    const again = (): void => enter(fn, what);
    if (what === 'packet') gate.packet(again);
    else gate.pass(again, what);
  }

  return {
    get over() {
      return over;
    },
    get abrupt() {
      return abrupt;
    },
    get still() {
      return gates.some((gate) => gate.still);
    },
    get goes() {
      if (over) return false;
      for (const gate of gates) if (gate.still) return false;
      return true;
    },
    onEnd(fn) {
      endings.push(fn);
    },
    end(how) {
      if (over) return;
      over = true;
      abrupt = how === 'power-lost';
      for (const fn of endings.splice(0)) fn();
    },
    enter,
    bound(promise) {
      return new Promise((resolve, reject) => {
        promise.then(
          (value) => enter(() => resolve(value)),
          (error: unknown) => enter(() => reject(error)),
        );
      });
    },
  };
}
