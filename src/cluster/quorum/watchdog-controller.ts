/**
 * Manages this node's watchdog. It is opened when the daemon starts and fed from the main loop while the node is
 * healthy (watchdog-policy.ts). It keeps running across daemon restarts, and stops only when the node has released
 * everything.
 *
 * | state    | meaning                                            | transitions                                  |
 * | -------- | -------------------------------------------------- | -------------------------------------------- |
 * | shut     | the device cannot be opened, or must not be yet    | opened -> fed                                |
 * | fed      | the watchdog is being fed                          | unhealthy -> starving; feeding fails -> shut |
 * | starving | not fed; the node is reset at the time in status   | healthy again -> fed; feeding fails -> shut  |
 * | released | the daemon is exiting, or the node has left        |                                              |
 *
 * The kernel also feeds the watchdog when the device is opened, and when it is closed, for example because the daemon is
 * killed. Other nodes allow for one such close (self-fence-timeout.ts), so a new daemon opens the device only while
 * feeding is allowed. In a two-node cluster no peer relies on the timeout, and the device may be opened once without
 * quorum, which is recorded in a note for the next daemon (watchdog-note.ts).
 *
 * A call to the device may block, so at most one feeding is pending, and it is dropped unless it begins while feeding
 * is allowed. If a call finishes after that, the device is closed immediately, so that it cannot be fed again later.
 *
 * After a long gap between two feedings of the BMC's watchdog, this node yields to its peer (fencing/bmc-watchdog.ts).
 * A slow BMC causes such gaps continually, so the node would never fence. It therefore stops announcing the timer in its
 * heartbeats. A peer that missed this change has not heard from the node since, and a feeding one deadtime later shows
 * it that the node may be fencing. From then on no peer can draw a conclusion from the timer, and gaps are ignored.
 */

import type { WatchdogStatus } from '#src/api/types/fencing-status.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createPublisher, type SendReport } from '#src/cluster/ledger/publisher.ts';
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
  pause,
  type Watchdog,
  type Watchdogs,
} from '#src/host/ports.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';
import type { WatchdogNote, WatchdogNotes } from './watchdog-note.ts';
import { type Feeding, isFresh, judgeFeeding } from './watchdog-policy.ts';

export interface WatchdogControllerDeps extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'emit'> {
  readonly self: NodeId;
  readonly boot: string;
  readonly watchdogs: Watchdogs;
  readonly notes: WatchdogNotes;
  /** When this node sent the last heartbeat that a majority has acknowledged. See watchdog-policy.ts. */
  readonly supportedAt: () => Millis | undefined;
  /** See FeedingInput. */
  readonly owns: () => boolean;
  /** Whether no view has been active since this daemon started. */
  readonly joining: () => boolean;
  /** Whether local services must stop because quorum is lost, but are still running. */
  readonly mustStop: () => boolean;
  /** Called whenever feeding is not allowed. Releasing resources at that point can avoid the reset. */
  readonly refused: () => void;
  readonly ledger: () => Ledger;
  readonly epoch: () => Epoch | undefined;
  readonly sendReport: SendReport;
}

export interface WatchdogController {
  /** Takes over the previous daemon's watchdog, or opens it. Never rejects, and retries if the open fails. */
  begin(): Promise<void>;
  /** Must be called when the ledger or the view has changed, because the terms may need to be published again. */
  follow(): void;
  /** Whether the watchdog resets this node unless it is fed. */
  armed(): boolean;
  /** See WatchdogTerms. */
  guardsDisks(): boolean;
  /** Whether heartbeats announce that the peer may draw conclusions from the BMC's timer. */
  feedsBmc(): boolean;
  /** Feeds the BMC's watchdog now, if allowed. If the BMC does not confirm that in time, `stalledUntil` reports it. */
  feedBeforeFence(): Promise<void>;
  /**
   * The last time (monotonic ms) at which a peer reading the BMC's timer could have concluded that this node had
   * stalled (fencing/bmc-watchdog.ts), or -Infinity if there was none.
   */
  stalledUntil(): Millis;
  /** Why local starts are forbidden: the other nodes may soon treat this node as reset. */
  forbidsStart(): string | undefined;
  /** Stops the watchdog after this node has released everything and left the cluster. */
  left(): Promise<void>;
  status(): WatchdogStatus | undefined;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  /** Stops feeding when the daemon exits. The watchdog keeps running until the next daemon takes it over. */
  stop(): void;
}

/**
 * The delay before retrying a failed open. By then a driver may be loaded, or another program may have closed the
 * device.
 */
const REOPEN_MS: Millis = 15_000;
/** The minimum number of feedings per timeout. */
const FEEDINGS = 5;
/** The BMC is treated as slow if it causes two long gaps within this time, and until it has caused none for as long. */
const SLOW_MS: Millis = 5 * 60_000;

type Settings = Pick<WatchdogNote, 'device' | 'timeout' | 'patience' | 'strict' | 'guardsDisks'>;
type Rules = Omit<Settings, 'device' | 'timeout'>;

/** The terms are never relaxed within one boot, because other nodes may be relying on the stricter ones. */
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
  let settings: Settings | undefined;
  let watchdog: Watchdog | undefined;
  /** The last note written by this daemon or its predecessor. */
  let note: WatchdogNote | undefined;
  let isTakenOver = false;
  /** Whether the watchdog is running, and the device must stay closed until feeding is allowed. */
  let isDeferred = false;
  let fedAt: Millis = 0;
  /** Whether the last watchdog that was open belongs to the BMC. */
  let isBmc = false;
  /** The end of the last long gap between two feedings. */
  let unfedUntil: Millis = -Infinity;
  /** When the BMC last caused such a gap. */
  let slowAt: Millis = -Infinity;
  /** Set while the BMC is slow. `isIgnored` means that no peer can still rely on its timer. */
  let slow: { readonly since: Millis; readonly took: Millis; readonly isIgnored: boolean } | undefined;
  /** Why the watchdog is shut or starving. */
  let why = '';
  /** Whether the current period of starving has been reported. */
  let isReported = false;
  let openAt: Millis = 0;
  /** Whether the device is being opened or closed. */
  let isBusy = false;
  let pendingFeed: { readonly began: Millis; readonly done: Promise<void> } | undefined;
  let pendingOpen: Promise<void> = Promise.resolve();
  let timer: Cancel = () => {};

  function follow(): void {
    if (settings === undefined) return;
    settings = { ...settings, ...stricter(configuredTerms(deps.config(), deps.self), settings) };
    publisher.follow();
  }

  function owns(): boolean {
    // The first daemon of a boot cannot be running any service before it has joined.
    return isTakenOver || !deps.joining() ? deps.owns() : false;
  }

  function judge({ patience, strict }: Settings): Feeding {
    const [now, supportedAt] = [clock.now(), deps.supportedAt()];
    return judgeFeeding({ now, patience, strict, supportedAt, owns: owns(), mustStop: deps.mustStop() });
  }

  async function open(current: Settings, isUnconditional = false): Promise<void> {
    isBusy = true;
    const isRunning = note !== undefined;
    openAt = clock.now() + (isRunning ? current.timeout / FEEDINGS : REOPEN_MS);
    const next = { boot, ...current, heard: false };
    const isForbidden = (): boolean => isRunning && !isUnconditional && !judge(current).feed;
    const noted = await notes.write(next);
    try {
      if (!noted) throw new Error('cannot write to the run directory');
      // Writing the note may have taken a long time.
      if (isForbidden()) return;
      const opened = await deps.watchdogs.open(current.device, current.timeout, isRunning);
      if (state === 'released' || isForbidden()) return await opened.close(false);
      note = next;
      watchdog = opened;
      isDeferred = false;
      settings = { ...current, timeout: opened.timeout };
      fedAt = clock.now();
      isBmc = opened.isBmc;
      // The watchdog has not been fed since the previous daemon exited, or since feeding failed.
      if (isBmc && isRunning) unfedUntil = fedAt;
      state = 'fed';
      why = '';
      const message = `watchdog ${current.device} (${opened.identity}) is armed and will reset this node if it is not fed for ${seconds(opened.timeout)}${latestReset(opened) > opened.timeout ? ' (twice as long on some boards)' : ''}`;
      emit({ name: 'watchdog.armed', message, data: { timeout: opened.timeout, identity: opened.identity } });
      if (opened.timeout !== current.timeout) await notes.write({ ...next, timeout: opened.timeout });
    } catch (error) {
      if (state === 'released') return;
      if (!isRunning) await notes.forget();
      failed(whyNotOpen(current.device, error));
    } finally {
      isBusy = false;
    }
    publisher.follow();
  }

  function failed(text: string): void {
    isDeferred = false;
    state = 'shut';
    if (text !== why) emit({ name: 'watchdog.failed', message: text });
    why = text;
  }

  function tick(): void {
    if (state === 'released' || settings === undefined) return;
    timer = clock.after(pace(settings), tick);
    const now = clock.now();
    const supportedAt = deps.supportedAt();
    const { patience, strict } = settings;
    const verdict = judge(settings);
    if (!verdict.feed) deps.refused();
    if (watchdog === undefined) {
      if (!verdict.feed) why = verdict.why;
      else if (!isBusy && now >= openAt) pendingOpen = open(settings);
    } else if (!verdict.feed) starve(verdict.why, isStarting(watchdog));
    else if (pendingFeed === undefined) {
      // Without a fresh acknowledgment, feeding is allowed for another reason, which does not expire.
      const expires =
        strict && isFresh(now, patience, supportedAt) ? (supportedAt ?? 0) + patience : Infinity;
      pendingFeed = { began: now, done: feed(watchdog, now, Math.min(expires, now + stallLimit())) };
    } else if (now - pendingFeed.began > latestReset(watchdog))
      fail(watchdog, `the watchdog ${settings.device} does not respond`);
    if (watchdog !== undefined && (!strict || isFresh(now, patience, supportedAt))) noteHeard();
  }

  /**
   * Records a gap in feeding that is long or may become long. The gap is counted only until the timer expires, because
   * a peer can conclude nothing from an expired timer.
   */
  function noteUnfed(isUnconfirmed = false): void {
    if (slow?.isIgnored === true) return;
    const now = clock.now();
    if (isBmc && (isUnconfirmed || state !== 'fed' || now - fedAt >= stallLimit()))
      unfedUntil = Math.min(now, fedAt + (settings?.timeout ?? 0));
  }

  /** Evaluates the duration of a feeding that has just been confirmed. */
  function noteDuration(began: Millis): void {
    const now = clock.now();
    const took = now - began;
    // A gap that ends with a quick write was caused by the daemon, not by the BMC.
    if (isBmc && now - fedAt >= stallLimit() && took >= stallLimit() / 4) {
      if (now - slowAt < SLOW_MS) slow = { since: now, isIgnored: false, ...slow, took };
      slowAt = now;
    }
    if (now - slowAt >= SLOW_MS) slow = undefined;
    if (slow !== undefined && began >= slow.since + deps.config().heartbeat.deadtime)
      slow = { ...slow, isIgnored: true };
  }

  function stallLimit(): Millis {
    return unfedLimit(deps.config().heartbeat);
  }

  async function feed(open: Watchdog, began: Millis, deadline: Millis): Promise<void> {
    const before = state;
    const result = await open.feed(deadline - began).catch(errorMessage);
    pendingFeed = undefined;
    if (watchdog !== open || settings === undefined || state === 'released' || result === false) return;
    if (result !== true) return fail(open, result);
    noteUnfed();
    noteDuration(began);
    fedAt = began;
    if (clock.now() > deadline && !judge(settings).feed) {
      isDeferred = true;
      return shut(open);
    }
    // Feeding may have been forbidden while the write was pending.
    if (state !== before) return;
    if (state === 'starving' && isReported)
      emit({ name: 'watchdog.fed', message: 'feeding the watchdog again; this node will not be reset' });
    state = 'fed';
    why = '';
  }

  /** Closes the device, which leaves the timer running, so that it is reopened in time. */
  function shut(open: Watchdog): void {
    watchdog = undefined;
    state = 'shut';
    openAt = Math.min(openAt, clock.now() + open.timeout / FEEDINGS);
    // Opening feeds the device, so it must not be queued behind a call that is blocked.
    isBusy = true;
    void open.close(false).then(() => {
      isBusy = false;
    });
  }

  /** A BMC may accept the next feeding, so the device is reopened later. */
  function fail(open: Watchdog, text: string): void {
    shut(open);
    failed(text);
    publisher.follow();
  }

  /** Waits for the pending feeding, but only until this node is treated as stalled. */
  async function awaitFeed(): Promise<void> {
    const left = fedAt + stallLimit() - clock.now();
    if (pendingFeed === undefined || left <= 0) return;
    const finished = new AbortController();
    void pendingFeed.done.then(() => finished.abort());
    await pause(clock, left, finished.signal);
  }

  /** A new daemon normally needs a few keepalives to form its view, which is no cause for alarm. */
  function isStarting({ timeout }: Watchdog): boolean {
    return deps.joining() && clock.now() - fedAt < timeout / 2;
  }

  function starve(text: string, isExpected = false): void {
    const left = settings === undefined ? 0 : fedAt + settings.timeout - clock.now();
    why = text;
    if (state !== 'starving') isReported = false;
    state = 'starving';
    if (isReported || isExpected) return;
    isReported = true;
    log.error({ why: text }, 'stopped feeding the watchdog');
    const message = `the watchdog will reset this node in ${seconds(left)}: ${text}`;
    emit({ name: 'watchdog.starving', message, data: { until: clock.wall() + left } });
  }

  function noteHeard(): void {
    if (note === undefined || note.heard || settings === undefined) return;
    note = { boot, ...settings, heard: true };
    void notes.write(note);
  }

  /** Why other nodes must not rely on a reset by this watchdog, if this node has `<method name="self">`. */
  function selfFenceFlaw(): Condition | undefined {
    if (watchdog === undefined || settings?.guardsDisks !== true) return undefined;
    // A BMC loses its timer when it restarts, and a host that hangs does not start the timer again.
    if (watchdog.isBmc && !watchdog.isFile) return condition('watchdog.depends-on-bmc', {});
    return watchdog.stopsOnCrash === true ? condition('watchdog.stops-on-crash', {}) : undefined;
  }

  /** The terms to publish, so that any future coordinator can compute when this node must have been reset. */
  function terms(): WatchdogTerms | undefined {
    // The published terms still apply to a watchdog that is running.
    if (settings === undefined || state === 'released' || isDeferred) return undefined;
    const { patience, strict, guardsDisks } = settings;
    const timeout = latestReset(watchdog ?? { identity: '', timeout: settings.timeout });
    return {
      boot,
      armed: watchdog !== undefined && selfFenceFlaw() === undefined,
      patience,
      timeout,
      strict,
      ...(guardsDisks && { guardsDisks }),
    };
  }

  const publisher = createPublisher({
    key: watchdogKey(deps.self),
    epoch: deps.epoch,
    sendReport: deps.sendReport,
    clock,
    fact: terms,
    isStored: (mine) => sameJson(mine, watchdogTerms(deps.ledger(), deps.self)),
  });

  function pace({ timeout }: Settings): Millis {
    return Math.min(deps.config().heartbeat.keepalive, timeout / FEEDINGS);
  }

  return {
    async begin() {
      const configured = deps.config().watchdog;
      note = await notes.read(boot);
      isTakenOver = note !== undefined;
      if (note === undefined && configured === undefined) return;
      // A watchdog armed by an earlier daemon must be fed regardless of the current configuration, or it resets the
      // node.
      settings = {
        device: note?.device ?? configured?.device ?? '',
        timeout: note?.timeout ?? configured?.timeout ?? 0,
        ...stricter(configuredTerms(deps.config(), deps.self), note),
      };
      state = 'shut';
      isDeferred = note !== undefined && settings.strict && !(note.heard && deps.config().quorum.twoNode);
      if (!isDeferred) pendingOpen = open(settings, true);
      await pendingOpen;
      tick();
    },
    follow,
    armed: () => watchdog !== undefined,
    guardsDisks: () => (settings ?? configuredTerms(deps.config(), deps.self)).guardsDisks === true,
    feedsBmc: () =>
      isBmc &&
      slow === undefined &&
      state === 'fed' &&
      clock.now() - (pendingFeed?.began ?? Infinity) < stallLimit(),
    async feedBeforeFence() {
      if (!isBmc || slow?.isIgnored === true) return;
      const asked = clock.now();
      // The BMC may have received a pending feeding before this node lost its peer, so another one must follow.
      await awaitFeed();
      timer();
      tick();
      await awaitFeed();
      noteUnfed(fedAt < asked);
    },
    stalledUntil() {
      noteUnfed();
      return isBmc ? unfedUntil : -Infinity;
    },
    forbidsStart() {
      if (settings?.strict !== true || isFresh(clock.now(), settings.patience, deps.supportedAt()))
        return undefined;
      return 'a majority has not acknowledged this node recently, so its watchdog may reset it';
    },
    async left() {
      timer();
      // A watchdog that is still being opened would otherwise be left armed and unfed.
      await pendingOpen;
      if (isDeferred && settings !== undefined && !deps.owns()) await open(settings, true);
      publisher.stop();
      if (watchdog === undefined) return;
      if (deps.owns()) return starve('this node has left the cluster, but resources are still active on it');
      const stopping = watchdog;
      state = 'released';
      await notes.forget();
      await stopping.close(true);
      const text = stopping.nowayout
        ? 'the watchdog cannot be stopped (nowayout) and will reset this host unless picketd is started again'
        : 'watchdog stopped: nothing is running on this node';
      emit({ name: 'watchdog.stopped', message: text });
    },
    status() {
      if (settings === undefined) return undefined;
      const isArmed = watchdog !== undefined;
      const timeout = watchdog === undefined ? null : latestReset(watchdog);
      return { armed: isArmed, timeout, fed: isArmed ? clock.wall() - (clock.now() - fedAt) : null, why };
    },
    waits() {
      if (state !== 'starving' || !isReported || settings === undefined) return [];
      const since = clock.wall() - (clock.now() - fedAt);
      return [condition('watchdog.expiring', { cause: why, since, until: since + settings.timeout })];
    },
    warnings() {
      const wanted = deps.config().watchdog;
      const found: Condition[] = [];
      if (state === 'shut' && why !== '') found.push(condition('watchdog.not-armed', { cause: why }));
      const flaw = selfFenceFlaw();
      if (flaw !== undefined) found.push(flaw);
      if (slow !== undefined) found.push(condition('watchdog.slow', { duration: seconds(slow.took) }));
      if (watchdog?.isFile === true) found.push(condition('watchdog.plain-file', {}));
      if (watchdog !== undefined && wanted !== undefined && wanted.timeout !== settings?.timeout)
        found.push(
          condition('watchdog.timeout-differs', {
            active: seconds(settings?.timeout ?? 0),
            configured: seconds(wanted.timeout),
          }),
        );
      return found;
    },
    stop() {
      timer();
      publisher.stop();
      if (state === 'released') return;
      // A final feeding, if still allowed, gives the next daemon the full timeout.
      if (state === 'fed') tick();
      timer();
      state = 'released';
      void watchdog?.close(false);
    },
  };
}

function seconds(ms: Millis): string {
  return `${Math.max(0, Math.round(ms / 100) / 10)} s`;
}

function whyNotOpen(device: string, error: unknown): string {
  const text = errorMessage(error);
  const remedy = error instanceof HostError ? (REMEDIES[error.code] ?? '') : '';
  return `cannot arm watchdog ${device}: ${text}${remedy}`;
}

const REMEDIES: Readonly<Record<string, string>> = {
  EBUSY:
    '; another program has it open, most likely systemd. Set RuntimeWatchdogSec=off in /etc/systemd/system.conf and run systemctl daemon-reexec (or stop watchdog, sbd or wd_keepalive)',
  ENOENT:
    '; load the driver for the hardware (ls /lib/modules/$(uname -r)/kernel/drivers/watchdog), ipmi_watchdog for a BMC (not with the fence method "self"), or softdog',
  ENODEV: '; the driver found no hardware',
  EACCES: '; picketd must run as root',
  ENOTTY: '; specify a watchdog device',
};
