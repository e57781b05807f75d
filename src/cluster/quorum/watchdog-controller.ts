/**
 * This node's watchdog: opened when the daemon starts, fed from its main loop while the node is well
 * (watchdog-policy.ts), left running between two daemons, and stopped only by a node that has given everything away.
 *
 * | state    | means                                             | leaves it by                                |
 * | -------- | ------------------------------------------------- | ------------------------------------------- |
 * | shut     | the device can't be opened, or must not be yet    | opened -> fed                               |
 * | fed      | the watchdog is fed                               | not well -> starving; feeding fails -> shut |
 * | starving | not fed: it resets the node at the time in status | well again -> fed; feeding fails -> shut    |
 * | released | the daemon ends, or the node has left             |                                             |
 *
 * A daemon that is killed and started again and again must not keep its node alive by opening alone: without a majority
 * the watchdog is opened once, which the last daemon's note tells (watchdog-note.ts).
 */

import type { WatchdogStatus } from '#src/api/types/fencing-status.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createPublisher, type Tell } from '#src/cluster/ledger/publisher.ts';
import {
  configuredTerms,
  latestReset,
  type WatchdogTerms,
  watchdogKey,
  watchdogTerms,
} from '#src/cluster/ledger/watchdog-terms.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { unfedLimit } from '#src/fencing/bmc-watchdog.ts';
import { sameJson } from '#src/host/json.ts';
import {
  type Cancel,
  errorMessage,
  HostError,
  type Millis,
  type Watchdog,
  type Watchdogs,
} from '#src/host/ports.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';
import type { WatchdogNote, WatchdogNotes } from './watchdog-note.ts';
import { isFresh, judgeFeeding } from './watchdog-policy.ts';

export interface WatchdogControllerDeps extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'emit'> {
  readonly self: NodeId;
  readonly boot: string;
  readonly watchdogs: Watchdogs;
  readonly notes: WatchdogNotes;
  /** When this node sent the last heartbeat that a majority has echoed, see watchdog-policy.ts. */
  readonly supportedAt: () => Millis | undefined;
  /** See FeedingInput. */
  readonly owns: () => boolean;
  /** Whether no view has been active since this daemon started. */
  readonly joining: () => boolean;
  /** Whether services here have to stop for want of quorum, and have not. */
  readonly mustStop: () => boolean;
  /** Called each time that the watchdog may not be fed: what can be given up now spares the reset. */
  readonly refused: () => void;
  readonly ledger: () => Ledger;
  readonly epoch: () => Epoch | undefined;
  readonly tell: Tell;
}

export interface WatchdogController {
  /** Takes over the last daemon's watchdog, or opens it. Never rejects: one that can't be opened is tried again. */
  begin(): Promise<void>;
  /** Call it when the ledger or the view has changed: the terms of this watchdog may be missing there. */
  follow(): void;
  /** Whether the watchdog resets this node unless it is fed. */
  armed(): boolean;
  /** See WatchdogTerms. */
  guardsDisks(): boolean;
  feedsBmc(): boolean;
  /**
   * Feeds now, if this node may. Returns until when (monotonic) its BMC last showed it as one that stands still, by the
   * rule of fencing/bmc-watchdog.ts; -Infinity when it never did.
   */
  feedBeforeShot(): Millis;
  /** Why nothing is started here now: the others may count this node as reset soon. */
  forbidsStart(): string | undefined;
  /** Stops the watchdog, as this node has given everything away and has left. */
  left(): Promise<void>;
  status(): WatchdogStatus | undefined;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  /** Ends the feeding with the daemon: the watchdog goes on, and waits for the next one. */
  stop(): void;
}

/** Pause before a device that can't be opened is tried again: a driver may be loaded, or a program let go of it. */
const OPEN_AGAIN_MS: Millis = 15_000;
/** Feedings within one timeout, at least. */
const FEEDINGS = 5;

type Care = Pick<WatchdogNote, 'device' | 'timeout' | 'patience' | 'strict' | 'guardsDisks'>;
type Rules = Omit<Care, 'device' | 'timeout'>;

/** Within one boot no term gets longer or laxer: others may have been told the stricter ones. */
function stricter(wanted: Rules, before: Rules | undefined): Rules {
  return {
    patience: Math.min(wanted.patience, before?.patience ?? Infinity),
    strict: wanted.strict || before?.strict === true,
    ...((wanted.guardsDisks ?? before?.guardsDisks) && { guardsDisks: true }),
  };
}

export function createWatchdogController(deps: WatchdogControllerDeps): WatchdogController {
  const { clock, log, emit, notes, boot } = deps;
  let state: 'off' | 'shut' | 'fed' | 'starving' | 'released' = 'off';
  let care: Care | undefined;
  let watchdog: Watchdog | undefined;
  /** Last note of this daemon, or of the one before. */
  let note: WatchdogNote | undefined;
  let isTakenOver = false;
  let fedAt: Millis = 0;
  /** Whether the watchdog, when it was last open, was that of the BMC. */
  let isBmc = false;
  /** End of the last long time between two feedings. */
  let unfedUntil: Millis = -Infinity;
  /** Why the watchdog is shut, or starves. */
  let why = '';
  let openAt: Millis = 0;
  let opening = false;
  let inHand: Promise<void> = Promise.resolve();
  let timer: Cancel = () => {};

  function follow(): void {
    if (care === undefined) return;
    care = { ...care, ...stricter(configuredTerms(deps.config(), deps.self), care) };
    publisher.follow();
  }

  function owns(): boolean {
    // In a boot without a daemon before this one, no service can run before this one has joined.
    return isTakenOver || !deps.joining() ? deps.owns() : false;
  }

  async function open(current: Care): Promise<void> {
    opening = true;
    const isRunning = note !== undefined;
    openAt = clock.now() + (isRunning ? current.timeout / FEEDINGS : OPEN_AGAIN_MS);
    const next = { boot, ...current, heard: false };
    const noted = await notes.write(next);
    try {
      if (!noted) throw new Error('the run folder can not be written');
      const opened = await deps.watchdogs.open(current.device, current.timeout, isRunning);
      if (state === 'released') return opened.close(false);
      note = next;
      watchdog = opened;
      care = { ...current, timeout: opened.timeout };
      fedAt = clock.now();
      isBmc = opened.isBmc;
      // Nobody has fed it since the last daemon, or since it failed.
      if (isBmc && isRunning) unfedUntil = fedAt;
      state = 'fed';
      why = '';
      const message = `the watchdog ${current.device} (${opened.identity}) is armed: it resets this node when it is not fed for ${seconds(opened.timeout)}${latestReset(opened) > opened.timeout ? ', on some boards for twice as long' : ''}`;
      emit({ name: 'watchdog.armed', message, data: { timeout: opened.timeout, identity: opened.identity } });
      if (opened.timeout !== current.timeout) await notes.write({ ...next, timeout: opened.timeout });
    } catch (error) {
      if (state === 'released') return;
      if (!isRunning) await notes.forget();
      failed(whyNotOpen(current.device, error));
    } finally {
      opening = false;
    }
    publisher.follow();
  }

  function failed(words: string): void {
    watchdog = undefined;
    state = 'shut';
    if (words !== why) emit({ name: 'watchdog.failed', message: words });
    why = words;
  }

  function tick(): void {
    if (state === 'released' || care === undefined) return;
    timer = clock.after(pace(care), tick);
    const now = clock.now();
    const supportedAt = deps.supportedAt();
    const { patience, strict } = care;
    const verdict = judgeFeeding({
      now,
      patience,
      strict,
      supportedAt,
      owns: owns(),
      mustStop: deps.mustStop(),
    });
    if (!verdict.feed) deps.refused();
    if (watchdog === undefined) {
      if (!verdict.feed) why = verdict.why;
      else if (!opening && now >= openAt) inHand = open(care);
    } else if (verdict.feed) feed(watchdog);
    else starve(verdict.why);
    if (watchdog !== undefined && (!strict || isFresh(now, patience, supportedAt))) noteHeard();
  }

  /** Notes a long time since the last feeding, or one that may get long. After its timeout the timer has run out, and shows nothing. */
  function noteUnfed(): void {
    const now = clock.now();
    if (isBmc && (state !== 'fed' || now - fedAt >= unfedLimit(deps.config().heartbeat)))
      unfedUntil = Math.min(now, fedAt + (care?.timeout ?? 0));
  }

  function feed(open: Watchdog): void {
    const began = clock.now();
    try {
      open.feed();
    } catch (error) {
      // Its timer goes on, and a BMC may take the next feeding: the device has to be free to be opened again in time.
      open.close(false);
      openAt = Math.min(openAt, began + open.timeout / FEEDINGS);
      failed(errorMessage(error));
      publisher.follow();
      return;
    }
    if (state === 'starving')
      emit({ name: 'watchdog.fed', message: 'the watchdog is fed again: this node is not reset' });
    noteUnfed();
    state = 'fed';
    fedAt = began;
    why = '';
  }

  function starve(words: string): void {
    const left = care === undefined ? 0 : fedAt + care.timeout - clock.now();
    why = words;
    if (state === 'starving') return;
    state = 'starving';
    log.error({ why: words }, 'the watchdog is not fed any more');
    const message = `the watchdog resets this node in ${seconds(left)}: ${words}`;
    emit({ name: 'watchdog.starving', message, data: { until: clock.wall() + left } });
  }

  function noteHeard(): void {
    if (note === undefined || note.heard || care === undefined) return;
    note = { boot, ...care, heard: true };
    void notes.write(note);
  }

  /** Terms to publish, so that a majority knows by when this node has been reset, whoever coordinates it then. */
  function terms(): WatchdogTerms | undefined {
    if (care === undefined || state === 'released') return undefined;
    const { patience, strict, guardsDisks } = care;
    const timeout = latestReset(watchdog ?? { identity: '', timeout: care.timeout });
    return {
      boot,
      armed: watchdog !== undefined,
      patience,
      timeout,
      strict,
      ...(guardsDisks && { guardsDisks }),
    };
  }

  const publisher = createPublisher({
    key: watchdogKey(deps.self),
    epoch: deps.epoch,
    tell: deps.tell,
    clock,
    fact: terms,
    isStored: (mine) => sameJson(mine, watchdogTerms(deps.ledger(), deps.self)),
  });

  function pace({ timeout }: Care): Millis {
    return Math.min(deps.config().heartbeat.keepalive, timeout / FEEDINGS);
  }

  return {
    async begin() {
      const configured = deps.config().watchdog;
      note = await notes.read(boot);
      isTakenOver = note !== undefined;
      if (note === undefined && configured === undefined) return;
      // A watchdog that a daemon before has armed goes on, whatever the file says now: else it resets this node.
      care = {
        device: note?.device ?? configured?.device ?? '',
        timeout: note?.timeout ?? configured?.timeout ?? 0,
        ...stricter(configuredTerms(deps.config(), deps.self), note),
      };
      state = 'shut';
      why = 'it was opened without a majority already, and waits for one';
      if (note === undefined || note.heard || !care.strict) inHand = open(care);
      await inHand;
      tick();
    },
    follow,
    armed: () => watchdog !== undefined,
    guardsDisks: () => (care ?? configuredTerms(deps.config(), deps.self)).guardsDisks === true,
    feedsBmc: () => isBmc && state === 'fed',
    feedBeforeShot() {
      if (!isBmc) return -Infinity;
      timer();
      tick();
      noteUnfed();
      return unfedUntil;
    },
    forbidsStart() {
      if (care?.strict !== true || isFresh(clock.now(), care.patience, deps.supportedAt())) return undefined;
      return 'no majority of the nodes has heard this one lately, and its watchdog may reset it';
    },
    async left() {
      timer();
      // A watchdog that is just being opened would be fed by nobody.
      await inHand;
      publisher.stop();
      if (watchdog === undefined) return;
      if (deps.owns()) return starve('this node has left, and something is still up here');
      const { nowayout } = watchdog;
      state = 'released';
      await notes.forget();
      watchdog.close(true);
      const words = nowayout
        ? 'the watchdog can not be stopped (nowayout): it resets this host unless picketd is started again'
        : 'the watchdog is stopped: this node runs nothing';
      emit({ name: 'watchdog.stopped', message: words });
    },
    status() {
      if (care === undefined) return undefined;
      const isArmed = watchdog !== undefined;
      const timeout = watchdog === undefined ? null : latestReset(watchdog);
      return { armed: isArmed, timeout, fed: isArmed ? clock.wall() - (clock.now() - fedAt) : null, why };
    },
    waits() {
      if (state !== 'starving' || care === undefined) return [];
      const since = clock.wall() - (clock.now() - fedAt);
      return [condition('watchdog.expiring', { cause: why, since, until: since + care.timeout })];
    },
    warnings() {
      const wanted = deps.config().watchdog;
      const told: Condition[] = [];
      if (state === 'shut') told.push(condition('watchdog.not-armed', { cause: why }));
      if (watchdog?.isFile === true) told.push(condition('watchdog.plain-file', {}));
      if (watchdog !== undefined && wanted !== undefined && wanted.timeout !== care?.timeout)
        told.push(
          condition('watchdog.timeout-differs', {
            active: seconds(care?.timeout ?? 0),
            configured: seconds(wanted.timeout),
          }),
        );
      return told;
    },
    stop() {
      timer();
      publisher.stop();
      if (state === 'released') return;
      // A last feeding, if still allowed, gives the next daemon the whole timeout.
      if (state === 'fed') tick();
      timer();
      state = 'released';
      watchdog?.close(false);
    },
  };
}

function seconds(ms: Millis): string {
  return `${Math.max(0, Math.round(ms / 100) / 10)} s`;
}

function whyNotOpen(device: string, error: unknown): string {
  const words = errorMessage(error);
  const wayOut = error instanceof HostError ? (WAYS_OUT[error.code] ?? '') : '';
  return `the watchdog ${device} can't be armed: ${words}${wayOut}`;
}

const WAYS_OUT: Readonly<Record<string, string>> = {
  EBUSY:
    '; another program holds it, most likely systemd: set RuntimeWatchdogSec=off in /etc/systemd/system.conf and run systemctl daemon-reexec (or end watchdog, sbd, wd_keepalive)',
  ENOENT:
    '; load the driver of its hardware (ls /lib/modules/$(uname -r)/kernel/drivers/watchdog), ipmi_watchdog for that of a BMC, or softdog',
  ENODEV: '; its driver finds no hardware',
  EACCES: '; picketd must run as root',
  ENOTTY: '; name the device of a watchdog driver',
};
