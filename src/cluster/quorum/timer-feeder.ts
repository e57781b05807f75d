/**
 * Implements `<bmc_timer>`: feeds the BMC timer once per keepalive, only so that a peer can read from it that
 * this host has crashed. The timer has no action, so no failure of the BMC or of this module resets the host.
 *
 * Each feeding reads the timer first. Restarting a timer that another program has set would start or defeat a real
 * watchdog, and a BMC that has restarted has lost the settings.
 */
import {
  afterPeriod,
  type Cancel,
  errorMessage,
  type Files,
  HostError,
  type LocalBmc,
  type LocalTimer,
  type Millis,
  waitAtMost,
} from '#src/base/ports.ts';
import { createBootNotes } from '#src/cluster/base/boot-note.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { inSeconds } from '#src/cluster/fencing/messages.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { evidenceTimeout, sinceFeeding, unfedLimit } from '#src/fencing/bmc-watchdog.ts';
import { createGapTracker, type GapTrackerDeps, type OwnTimer } from './bmc-timer.ts';

export interface TimerFeederDeps extends GapTrackerDeps, Pick<NodeContext, 'log' | 'emit' | 'boot'> {
  readonly bmc: LocalBmc;
  readonly files: Files;
  readonly runDirectory: string;
  /** Whether this daemon already feeds the timer as its `<watchdog>`. */
  readonly isWatchdog: () => boolean;
  /** Whether a peer could read the timer with a fence device of this node. */
  readonly isReadable: () => boolean;
}

export interface TimerFeeder extends OwnTimer {
  /** Never rejects, and does not wait for the BMC. */
  begin(): Promise<void>;
  /** Stops the timer after this node has left the cluster. Never rejects, and waits only briefly for the BMC. */
  left(): Promise<void>;
  warnings(): readonly Condition[];
  /** Stops feeding when the daemon exits. The timer keeps running for the next daemon. */
  stop(): void;
}

/** Shows the next daemon of the same boot that heartbeats may have announced a timer with this timeout. */
interface TimerNote {
  readonly boot: string;
  readonly timeout: Millis;
}

interface Failure {
  readonly problem: Condition;
  /** The number of consecutive failed feedings, and when the first and the last of them began. */
  readonly count: number;
  readonly since: Millis;
  readonly at: Millis;
}

/** A single failure or lost setting is normal for a BMC that is busy or restarts. */
const TOLERATED = 2;
/** The kernel takes seconds to report each failure of a BMC that hangs. */
const TOLERATED_MS: Millis = 3_000;
const FIRST_FEEDING_MS: Millis = 5_000;
const RETRY_MS: Millis = 2_000;
/** The time that another program has to set its timer again after the BMC has restarted. */
const HANDOVER_MS: Millis = 60_000;
const STOP_WITHIN: Millis = 1_000;

export function createTimerFeeder(deps: TimerFeederDeps): TimerFeeder {
  const { clock, bmc, boot, emit } = deps;
  const notes = createBootNotes<TimerNote>(
    { ...deps, path: `${deps.runDirectory}/bmc-timer.json`, about: 'the BMC timer' },
    (note) => typeof note.timeout === 'number',
  );
  const device = deps.config().bmcTimer?.device;
  const timeout = evidenceTimeout(deps.config().heartbeat);
  let note: TimerNote | undefined;
  let fedAt: Millis = -Infinity;
  /** Unlike `fedAt`, this includes the feedings that had no effect. */
  let restartedAt: Millis = -Infinity;
  let pending: { readonly began: Millis; readonly done: Promise<void> } | undefined;
  let failure: Failure | undefined;
  /** The number of consecutive feedings that the timer did not show. */
  let misses = 0;
  /** The timer belongs to another program until then. */
  let foreignUntil: Millis = -Infinity;
  /** The code of the problem in the last event, or `fed`. */
  let reported: string | undefined;
  let isMissing = false;
  let isStopped = false;
  let tickedAt: Millis = -Infinity;
  let timer: Cancel = () => {};
  const gaps = createGapTracker(deps, {
    state: () => ({
      isFed: !isFirst() && failure === undefined && !isStopped && !deps.isWatchdog(),
      fedAt,
      timeout: Math.max(timeout, note?.timeout ?? 0),
      pending,
    }),
    feedNow: tick,
  });

  /** The first feeding also starts a thread, which takes seconds on a busy host and is no fault of the BMC. */
  const isFirst = (): boolean => fedAt === -Infinity;
  const isOwn = (shown: LocalTimer): boolean =>
    shown.isRunning && shown.isBySystem && !shown.hasAction && shown.initialMs === timeout;

  function tick(): void {
    timer();
    if (device === undefined || isStopped) return;
    const { heartbeat } = deps.config();
    timer = afterPeriod(clock, heartbeat.keepalive, tick);
    const began = clock.now();
    // After a stall of this daemon, the response of the BMC may be waiting to be read.
    if (began - tickedAt < unfedLimit(heartbeat)) report();
    tickedAt = began;
    const isResting = failure !== undefined && failure.count > TOLERATED && began < failure.at + RETRY_MS;
    if (pending !== undefined || isResting || deps.isWatchdog()) return;
    const done = feed(device, began)
      .catch(notFed)
      .then((problem) => finish(began, problem));
    pending = { began, done };
  }

  /** Resolves with the problem that prevents the feeding, if there is one. */
  async function feed(path: string, began: Millis): Promise<Condition | undefined> {
    const shown = await bmc.readTimer(path);
    isMissing = false;
    if (shown.isRunning && shown.hasAction) foreignUntil = clock.now() + HANDOVER_MS;
    if (clock.now() < foreignUntil) return condition('watchdog.timer-in-use', {});
    if (note === undefined || note.timeout < timeout) {
      if (!(await notes.write({ boot, timeout }))) throw new Error('cannot write to the run directory');
      note = { boot, timeout };
    }
    const isShown = isOwn(shown) && sinceFeeding(shown).sure <= clock.now() - restartedAt;
    misses = isShown ? 0 : misses + 1;
    if (!isOwn(shown) && !isStopped) await bmc.setTimer(path, timeout);
    if (isStopped) return undefined;
    const sentAt = clock.now();
    await bmc.startTimer(path);
    restartedAt = sentAt;
    if (misses > TOLERATED) throw new Error('the BMC accepts the commands, but does not run the timer');
    gaps.confirmed(isFirst() ? sentAt : began);
    fedAt = sentAt;
    return undefined;
  }

  function notFed(error: unknown): Condition {
    if (pending !== undefined && pending.began < foreignUntil) foreignUntil = clock.now() + HANDOVER_MS;
    isMissing = error instanceof HostError && error.code === 'ENOENT';
    return condition('watchdog.timer-not-fed', { cause: errorMessage(error), isMissing });
  }

  function finish(began: Millis, problem: Condition | undefined): void {
    pending = undefined;
    failure = problem && {
      problem,
      count: (failure?.count ?? 0) + 1,
      since: failure?.since ?? began,
      at: began,
    };
    if (!isStopped) report();
  }

  function currentProblem(): Condition | undefined {
    // A cluster can include a host without a BMC.
    if (deps.isWatchdog() || (isMissing && !deps.isReadable())) return undefined;
    if (failure !== undefined && (failure.count > TOLERATED || clock.now() - failure.since >= TOLERATED_MS))
      return failure.problem;
    const limit = unfedLimit(deps.config().heartbeat) + (isFirst() ? FIRST_FEEDING_MS : 0);
    const isHung = clock.now() - (pending?.began ?? Infinity) >= limit;
    if (!isHung || gaps.warnings().length > 0) return reported === 'fed' ? undefined : failure?.problem;
    return condition('watchdog.timer-not-fed', { cause: 'the BMC does not respond', isMissing: false });
  }

  function report(): void {
    const problem = currentProblem();
    const state = problem?.code ?? (!isFirst() && failure === undefined ? 'fed' : reported);
    // A slow BMC has its own warning, and would cause two events with every feeding.
    if (state === reported || gaps.warnings().length > 0) return;
    reported = state;
    if (problem !== undefined)
      emit({ name: 'watchdog.timer-failed', message: problem.summary ?? problem.text });
    else {
      const message = `feeding the BMC timer (${inSeconds(timeout)}, no reset) through ${device}, so that a peer can detect a crash`;
      emit({ name: 'watchdog.timer-fed', message });
    }
  }

  async function stopTimer(path: string): Promise<void> {
    await pending?.done;
    if (isOwn(await bmc.readTimer(path))) await bmc.setTimer(path, timeout);
    await notes.forget();
  }

  function stop(): void {
    isStopped = true;
    timer();
  }

  return {
    feedsBmc: gaps.feedsBmc,
    feedBeforeFence: gaps.feedBeforeFence,
    stalledUntil: gaps.stalledUntil,
    async begin() {
      // The note applies even if cluster.xml no longer has the element.
      note = await notes.read(boot);
      if (note !== undefined) gaps.inherit();
      if (note !== undefined && device === undefined) await notes.forget();
      tick();
    },
    async left() {
      stop();
      if (device === undefined || note === undefined) return;
      // A timer that keeps running expires without any effect.
      const stopped = stopTimer(device).catch((error: unknown) =>
        deps.log.warn({ error: errorMessage(error) }, 'cannot stop the BMC timer'),
      );
      await waitAtMost(clock, STOP_WITHIN, stopped);
    },
    warnings() {
      if (device !== undefined && deps.isWatchdog()) return [condition('watchdog.bmc-resets', {})];
      const problem = currentProblem();
      return problem === undefined ? gaps.warnings() : [problem];
    },
    stop,
  };
}
