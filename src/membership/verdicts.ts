/**
 * Declares peers late or dead when their deadlines pass, after checking whether this node itself has stalled.
 *
 * After a local stall, a peer's heartbeats may still be queued in the sockets. A verdict is therefore deferred by one
 * event loop iteration, or by a warntime after a long stall, because a healthy peer may need that long to echo our
 * heartbeats again.
 */
import type { Cancel, Clock, Log, Millis } from '#src/base/ports.ts';
import type { Detector, PeerChange } from './detector.ts';

export interface Verdicts {
  /** Sets the timer for the next verdict. Call it after a heartbeat, which may change the deadline. */
  arm(): void;
  stop(): void;
}

export interface VerdictsDeps {
  readonly detector: Detector;
  readonly keepalive: Millis;
  readonly warntime: Millis;
  readonly clock: Clock;
  readonly log: Log;
  readonly changed: (change: PeerChange) => void;
}

export function createVerdicts(deps: VerdictsDeps): Verdicts {
  const { detector, keepalive, warntime, clock, log } = deps;
  let timer: Cancel = () => {};
  /** The deadline for which `timer` is set. */
  let armedFor: Millis = Infinity;
  /** When `timer` fires. This is later than `armedFor` if the verdict on a flapping peer was already overdue. */
  let firesAt: Millis = Infinity;
  /** A verdict is being deferred. Heartbeats that arrive during the delay must not postpone it indefinitely. */
  let deferring = false;
  let stopped = false;

  function arm(): void {
    if (deferring || stopped) return;
    const due = detector.nextCheck();
    // Each heartbeat postpones the verdict. A timer that fires early rearms itself, so it need not be reset here.
    if (due === undefined || due >= armedFor) return;
    timer();
    armedFor = due;
    firesAt = Math.max(due, clock.now());
    timer = clock.after(firesAt - clock.now(), onTimer);
  }

  function onTimer(): void {
    armedFor = Infinity;
    const due = detector.nextCheck();
    if (due === undefined || due > clock.now()) arm();
    else defer(due, clock.now() - firesAt);
  }

  function defer(due: Millis, stalled: Millis): void {
    deferring = true;
    const hasStalled = stalled > warntime;
    if (hasStalled)
      log.warn({ stalledMs: Math.round(stalled) }, 'this node stalled; deferring failure detection');
    // A check is long overdue only for a peer that has just returned. Wait for its next heartbeat, which shows whether
    // it receives ours.
    const overdue = clock.now() - due > warntime;
    const pause = hasStalled ? warntime : overdue ? keepalive : 1;
    const judgeAt = clock.now() + pause;
    timer = clock.after(pause, () => {
      const late = clock.now() - judgeAt;
      if (late > warntime) return defer(judgeAt, late);
      deferring = false;
      for (const change of detector.check(clock.now())) deps.changed(change);
      arm();
    });
  }

  return {
    arm,
    stop() {
      stopped = true;
      timer();
    },
  };
}
