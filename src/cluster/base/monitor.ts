/** The life cycle of a node's background monitors. wiring/monitors.ts lists them. */
import { afterPeriod, type Cancel, type Clock, type Millis } from '#src/base/ports.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { PeerChange } from '#src/membership/detector.ts';

export interface Monitor {
  /** Called after the first probes of the services, when the node is ready to join. */
  start?(): void;
  /** Called when another version of cluster.xml has become active. */
  reloaded?(): void;
  /** Called when the ledger has changed or a view has become active. */
  follow?(): void;
  peerChanged?(change: PeerChange): void;
  viewEnded?(): void;
  warnings?(): readonly Condition[];
  waits?(): readonly Condition[];
  stop?(): void;
}

/** Passes each call on to all the monitors, in the order of the list. */
export function combined(monitors: readonly Monitor[]): Required<Monitor> {
  const call = (step: 'start' | 'reloaded' | 'follow' | 'viewEnded' | 'stop') => (): void => {
    for (const monitor of monitors) monitor[step]?.();
  };
  return {
    start: call('start'),
    reloaded: call('reloaded'),
    follow: call('follow'),
    peerChanged(change) {
      for (const monitor of monitors) monitor.peerChanged?.(change);
    },
    viewEnded: call('viewEnded'),
    warnings: () => monitors.flatMap((monitor) => monitor.warnings?.() ?? []),
    waits: () => monitors.flatMap((monitor) => monitor.waits?.() ?? []),
    stop: call('stop'),
  };
}

export interface Loop {
  /** Has no effect on a loop that is running or has been stopped. */
  start(): void;
  stop(): void;
  /** Lets a round that is in progress discard its result. */
  readonly stopped: AbortSignal;
}

/** Repeats `round`, which returns the delay before the next one. Without `firstDelay`, `start` runs the first round. */
export function createLoop(clock: Clock, round: () => Millis | Promise<Millis>, firstDelay?: Millis): Loop {
  const stopping = new AbortController();
  let isStarted = false;
  let timer: Cancel = () => {};

  function schedule(delay: Millis | Promise<Millis>): void {
    if (typeof delay !== 'number') void delay.then(schedule);
    else if (!stopping.signal.aborted) timer = afterPeriod(clock, delay, () => schedule(round()));
  }

  return {
    start() {
      if (isStarted || stopping.signal.aborted) return;
      isStarted = true;
      schedule(firstDelay ?? round());
    },
    stop() {
      stopping.abort();
      timer();
    },
    stopped: stopping.signal,
  };
}
