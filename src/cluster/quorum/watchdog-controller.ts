/**
 * Manages this node's watchdog. It is opened when the daemon starts and fed from the main loop while the node is
 * healthy (watchdog-policy.ts). It keeps running across daemon restarts, and stops only when the node has released
 * everything. watchdog-machine.ts has the states and their rules.
 */
import type { WatchdogStatus } from '#src/api/types/fencing-status.ts';
import {
  afterPeriod,
  type Cancel,
  errorMessage,
  HostError,
  type Millis,
  type Watchdog,
  type Watchdogs,
} from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  configuredRules,
  type FeedingRules,
  latestReset,
  testState,
  WATCHDOG,
  type WatchdogTerms,
  type WatchdogTestResult,
} from '#src/cluster/ledger/watchdog-terms.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { WatchdogConfig } from '#src/config/model.ts';
import { unfedLimit } from '#src/fencing/bmc-watchdog.ts';
import { type WatchdogFlaw, watchdogFlaw } from '#src/fencing/watchdog-suitability.ts';
import { createSoftwareReset, resetDelay } from './software-reset.ts';
import {
  dueAction,
  FEEDINGS,
  NO_WATCHDOG,
  nextWatchdogState,
  type WatchdogEvent,
  type WatchdogSettings,
  type WatchdogState,
} from './watchdog-machine.ts';
import type { WatchdogNote, WatchdogNotes } from './watchdog-note.ts';
import { type FeedingInput, isFresh, judgeFeeding, leaseEnd } from './watchdog-policy.ts';
import type { WatchdogTest } from './watchdog-test.ts';

export interface WatchdogControllerDeps
  extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'emit' | 'self' | 'boot' | 'publisher'> {
  readonly watchdogs: Watchdogs;
  readonly notes: WatchdogNotes;
  readonly test?: WatchdogTest | undefined;
  /** When this node sent the last heartbeat that a majority has acknowledged. See watchdog-policy.ts. */
  readonly supportedAt: (hasFeeder: boolean) => Millis | undefined;
  /** See keeper-settings.ts. */
  readonly keeperSettings?: (settings: WatchdogSettings, resetAfter: Millis) => object | undefined;
  /** See FeedingInput. */
  readonly owns: () => boolean;
  /** Whether no view has been active since this daemon started. */
  readonly joining: () => boolean;
  /** Whether local services must stop because quorum is lost, but are still running. */
  readonly mustStop: () => boolean;
  /** Called whenever feeding is not allowed. Releasing resources at that point can avoid the reset. */
  readonly refused: () => void;
}

export interface WatchdogController {
  /** Takes over the previous daemon's watchdog, or opens it. Never rejects, and retries if the open fails. */
  begin(): Promise<void>;
  /** Must be called when the ledger or the view has changed, because the terms may need to be published again. */
  follow(): void;
  /** Must be called before another node can learn that this node's votes have changed. `follow` includes it. */
  updateKeeper(): void;
  /** Whether the watchdog resets this node unless it is fed. */
  armed(): boolean;
  /** Whether a feeder process holds the device. */
  hasFeeder(): boolean;
  /** Whether this daemon has no view yet, and needs a majority for a watchdog that the previous daemon left running. */
  isTakingOver(): boolean;
  /** See WatchdogTerms. */
  guardsDisks(): boolean;
  /** See SoftwareReset. */
  overdueAt(): Millis | undefined;
  /** Whether the last device that was open is the timer of the BMC. */
  usesBmc(): boolean;
  /** Must be called before a local start. Returns why it is forbidden: the other nodes may soon treat this node as reset. */
  forbidsStart(): string | undefined;
  /** Stops the watchdog after this node has released everything and left the cluster. */
  left(): Promise<void>;
  /** Why a drill could not prove that hardware resets this host. */
  whyNoTest(): string | undefined;
  /** Lets the watchdog expire, after `left`. Resolves with the reason if the host is still running. Never rejects. */
  test(): Promise<string>;
  status(): WatchdogStatus | undefined;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  /** Stops feeding when the daemon exits. The watchdog keeps running until the next daemon takes it over. */
  stop(): void;
}

/** The terms are never relaxed within one boot, because other nodes may be relying on the stricter ones. */
function stricter(wanted: FeedingRules, before: FeedingRules | undefined): FeedingRules {
  return {
    lease: Math.min(wanted.lease, before?.lease ?? Infinity),
    strict: wanted.strict || before?.strict === true,
    ...((wanted.guardsDisks ?? before?.guardsDisks) && { guardsDisks: true }),
  };
}

export function createWatchdogController(deps: WatchdogControllerDeps): WatchdogController {
  const { clock, log, emit, notes, boot } = deps;
  let state = NO_WATCHDOG;
  let usesBmc = false;
  /** The last note written by this daemon or its predecessor. */
  let note: WatchdogNote | undefined;
  let isTakenOver = false;
  let hasLeft = false;
  let lastSupport: Millis | undefined;
  let pendingOpen: Promise<void> = Promise.resolve();
  let timer: Cancel = () => {};
  const stallLimit = (): Millis => unfedLimit(deps.config().heartbeat);
  const isReleased = (): boolean => state.phase === 'released';

  const softwareReset = createSoftwareReset({
    clock,
    timer: deps.watchdogs.resetTimer,
    missed: () => void (note && writeNote(note)),
  });

  function writeNote(next: WatchdogNote): Promise<boolean> {
    return notes.write(softwareReset.overdueAt() === undefined ? next : { ...next, hasMissedReset: true });
  }

  /** Applies the event, and reports the change. */
  function send(event: WatchdogEvent, now = clock.now()): void {
    const before = state;
    state = nextWatchdogState(state, event, now);
    const { why, fedAt, settings } = state;
    if (event.type === 'failed' && why !== before.why) emit({ name: 'watchdog.failed', message: why });
    if (before.isReported && state.phase === 'fed')
      emit({ name: 'watchdog.fed', message: 'feeding the watchdog again; this node will not be reset' });
    if (before.isReported || !state.isReported) return;
    const left = fedAt + settings.timeout - now;
    log.error({ why }, 'stopped feeding the watchdog');
    const message = `the watchdog will reset this node in ${seconds(left)}: ${why}`;
    emit({ name: 'watchdog.starving', message, data: { until: clock.wall() + left } });
  }

  /** A feeder keeps its lease when the support ends, for example between two views. */
  function support(): Millis | undefined {
    if (state.settings.hasFeeder !== true) return deps.supportedAt(false);
    const at = deps.supportedAt(true);
    if (at !== undefined) lastSupport = Math.max(at, lastSupport ?? at);
    return lastSupport;
  }

  /** Shortens a lease that the feeder received while this node owned nothing. The next feeding reports any failure. */
  function updateLease(): void {
    if (state.settings.hasFeeder && !isReleased()) state.device?.feed(0).catch(() => {});
    postponeReset();
  }

  function updateKeeper(): void {
    if (!state.settings.hasFeeder || note === undefined || isReleased()) return;
    deps.watchdogs.keeper?.configure(
      hasLeft ? undefined : deps.keeperSettings?.(state.settings, resetDelay(state)),
    );
  }

  function keeperWarnings(): readonly Condition[] {
    const cause = deps.watchdogs.keeper?.failure();
    return cause === undefined ? [] : [condition('watchdog.no-keeper', { cause })];
  }

  function postponeReset(): void {
    const { settings } = state;
    if (note === undefined || settings.guardsDisks !== true || isReleased()) return;
    if (selfFenceFlaw(state)?.mayOverride === false) softwareReset.cancel();
    else softwareReset.postpone(state, observe(settings));
  }

  function observe({ lease, strict }: FeedingRules): FeedingInput {
    const supportedAt = support();
    const now = clock.now();
    // The first daemon of a boot cannot be running any service before it has joined.
    const owns = (isTakenOver || !deps.joining()) && deps.owns();
    return { now, lease, strict, supportedAt, owns, mustStop: deps.mustStop() };
  }

  function tick(): void {
    if (state.phase === 'off' || isReleased()) return;
    const { settings, fedAt } = state;
    timer = afterPeriod(
      clock,
      Math.min(deps.config().heartbeat.keepalive, settings.timeout / FEEDINGS),
      tick,
    );
    postponeReset();
    updateKeeper();
    const input = observe(settings);
    const { now, strict, lease } = input;
    const action = dueAction(state, input);
    if (action.type === 'refuse') {
      updateLease();
      deps.refused();
      // A new daemon normally needs a few keepalives to form its view, which is no cause for alarm.
      const isExpected = deps.joining() && now - fedAt < settings.timeout / 2;
      send({ type: 'refused', why: action.why, isExpected });
    } else if (action.type === 'open') pendingOpen = open();
    else if (action.type === 'give-up') fail(action.why);
    else if (action.type === 'feed')
      void feed(action.device, now, Math.min(action.expires, now + stallLimit()));
    if (
      state.device !== undefined &&
      note !== undefined &&
      !note.heard &&
      (!strict || isFresh(now, lease, deps.supportedAt(settings.hasFeeder === true)))
    ) {
      note = { boot, ...settings, heard: true };
      void writeNote(note);
    }
  }

  async function open(isUnconditional = false): Promise<void> {
    const { settings } = state;
    const isRunning = note !== undefined;
    send({ type: 'opening', isRunning });
    const next = { boot, ...settings, heard: false };
    const isForbidden = (): boolean => isRunning && !isUnconditional && !judgeFeeding(observe(settings)).feed;
    const noted = await writeNote(next);
    try {
      if (!noted) throw new Error('cannot write to the run directory');
      // Writing the note may have taken a long time.
      if (isForbidden()) return;
      const until = settings.hasFeeder && (() => leaseEnd(observe(state.settings)));
      const device = await deps.watchdogs.open(settings.device, settings.timeout, isRunning, until);
      if (isReleased() || isForbidden()) return await device.close(false);
      const { timeout, identity } = device;
      note = next;
      send({ type: 'opened', device, settings: { ...settings, timeout } });
      usesBmc = device.isBmc;
      const message = `watchdog ${settings.device} (${identity}) is armed and will reset this node if it is not fed for ${seconds(timeout)}${latestReset(device) > timeout ? ' (twice as long on some boards)' : ''}`;
      emit({ name: 'watchdog.armed', message, data: { timeout, identity } });
      if (timeout !== settings.timeout) await writeNote({ ...next, timeout });
    } catch (error) {
      if (isReleased()) return;
      if (!isRunning) await notes.forget();
      send({ type: 'failed', why: whyNotOpen(settings.device, error) });
    } finally {
      send({ type: 'idle' });
    }
    published.update();
  }

  async function feed(device: Watchdog, began: Millis, deadline: Millis): Promise<void> {
    send({ type: 'feeding' }, began);
    const result = await device.feed(deadline - began).catch(errorMessage);
    const isCurrent = state.device === device && !isReleased();
    if (!isCurrent || result !== true) {
      send({ type: 'dropped' });
      if (isCurrent && typeof result === 'string') fail(result);
      return;
    }
    const isLate = clock.now() > deadline && !state.settings.hasFeeder;
    if (isLate && !judgeFeeding(observe(state.settings)).feed) close();
    send({ type: 'fed' });
  }

  function close(): void {
    const { device } = state;
    send({ type: 'closing' });
    void device?.close(false).then(() => send({ type: 'idle' }));
  }

  /** A BMC may accept the next feeding, so the device is reopened later. */
  function fail(why: string): void {
    close();
    send({ type: 'failed', why });
    published.update();
  }

  function blocked(): readonly Condition[] {
    const { device, feeding, settings } = state;
    const limit = Math.min(stallLimit(), settings.timeout / 2);
    if (device === undefined || clock.now() - (feeding?.began ?? Infinity) < limit) return [];
    return [
      condition('watchdog.blocked', {
        path: settings.device,
        timeout: seconds(settings.timeout),
        isBmc: usesBmc,
      }),
    ];
  }

  function tested(): WatchdogTestResult | undefined {
    const result = deps.test?.result();
    return state.device === undefined || state.device.identity === result?.identity ? result : undefined;
  }

  const published = deps.publisher.add(WATCHDOG, () => termsOf(state, boot, tested()));

  return {
    async begin() {
      const configured = deps.config().watchdog;
      note = await notes.read(boot);
      isTakenOver = note !== undefined;
      // A watchdog armed by an earlier daemon must be fed regardless of the current configuration, or it resets the
      // node.
      const { device, timeout = 0 } = note ?? configured ?? {};
      if (device === undefined) return;
      await deps.test?.load();
      const hasFeeder = note === undefined ? configured?.lease !== undefined : note.hasFeeder === true;
      const rules = stricter(configuredRules(deps.config(), deps.self, hasFeeder), note);
      const settings = { device, timeout, ...rules, ...(hasFeeder && { hasFeeder }) };
      // The previous daemon may have scheduled a reset for a method `self` that has been removed since.
      if (settings.guardsDisks !== true) softwareReset.cancel();
      else if (note !== undefined) softwareReset.inherit(note);
      const isDeferred =
        note !== undefined && settings.strict && !(note.heard && deps.config().quorum.twoNode);
      // A feeder needs a lease for the one time that a two-node cluster allows to open the device without quorum.
      if (note !== undefined && settings.strict && !isDeferred) lastSupport = clock.now();
      send({ type: isDeferred ? 'defer' : 'begin', settings });
      if (!isDeferred) pendingOpen = open(true);
      await pendingOpen;
      tick();
    },
    follow() {
      if (state.phase === 'off') return;
      const rules = stricter(
        configuredRules(deps.config(), deps.self, state.settings.hasFeeder),
        state.settings,
      );
      send({ type: 'configured', settings: { ...state.settings, ...rules } });
      updateKeeper();
      updateLease();
      published.update();
    },
    updateKeeper,
    armed: () => state.device !== undefined,
    hasFeeder: () => state.settings.hasFeeder === true && !isReleased(),
    isTakingOver: () => isTakenOver && state.settings.strict && deps.joining(),
    guardsDisks: () =>
      (state.phase === 'off' ? configuredRules(deps.config(), deps.self) : state.settings).guardsDisks ===
      true,
    overdueAt: softwareReset.overdueAt,
    usesBmc: () => usesBmc,
    forbidsStart() {
      const { strict, lease } = state.settings;
      if (strict && !isFresh(clock.now(), lease, support()))
        return 'a majority has not acknowledged this node recently, so its watchdog may reset it';
      updateLease();
      return undefined;
    },
    async left() {
      timer();
      hasLeft = true;
      updateKeeper();
      // A watchdog that is still being opened would otherwise be left armed and unfed.
      await pendingOpen;
      if (state.phase === 'deferred' && !deps.owns()) await open(true);
      published.stop();
      if (state.settings.guardsDisks && !deps.owns()) softwareReset.end();
      const { device } = state;
      if (device === undefined) return;
      const why = 'this node has left the cluster, but resources are still active on it';
      if (deps.owns()) return send({ type: 'refused', why });
      send({ type: 'release' });
      await notes.forget();
      await device.close(true);
      const text = device.nowayout
        ? 'the watchdog cannot be stopped (nowayout) and will reset this host unless picketd is started again'
        : 'watchdog stopped: nothing is running on this node';
      emit({ name: 'watchdog.stopped', message: text });
    },
    whyNoTest() {
      if (deps.test === undefined || state.device === undefined) return 'its watchdog is not armed';
      return watchdogFlaw(state.device)?.condition.code === 'watchdog.softdog'
        ? 'softdog is not a hardware watchdog. Load the driver for the chipset instead (docs/watchdog.md)'
        : undefined;
    },
    async test() {
      const { device, settings } = state;
      if (device === undefined || deps.test === undefined) return 'the watchdog is not armed';
      // Otherwise `left` has ended the feeder and the reset in software, so only the hardware can reset this host.
      if (deps.owns()) return 'resources are still active on this node';
      try {
        await deps.test.run(await deps.watchdogs.open(settings.device, settings.timeout, device.nowayout));
        return 'the watchdog did not reset this host';
      } catch (error) {
        return errorMessage(error);
      }
    },
    status() {
      const { phase, device, fedAt, why } = state;
      if (phase === 'off') return undefined;
      const common = { why, tested: testState(tested()) };
      if (device === undefined) return { armed: false, timeout: null, fed: null, ...common };
      return {
        armed: true,
        timeout: latestReset(device),
        fed: clock.wall() - (clock.now() - fedAt),
        ...common,
      };
    },
    waits() {
      if (!state.isReported) return [];
      const since = clock.wall() - (clock.now() - state.fedAt);
      return [
        condition('watchdog.expiring', { cause: state.why, since, until: since + state.settings.timeout }),
      ];
    },
    warnings: () => [
      ...warningsOf(state, deps.config().watchdog),
      ...blocked(),
      ...softwareReset.warnings(),
      ...keeperWarnings(),
    ],
    stop() {
      timer();
      published.stop();
      if (isReleased()) return;
      // A final feeding, if still allowed, gives the next daemon the full timeout.
      if (state.phase === 'fed') tick();
      timer();
      send({ type: 'release' });
      void state.device?.close(false);
    },
  };
}

function selfFenceFlaw({ device, settings }: WatchdogState): WatchdogFlaw | undefined {
  return device === undefined || settings.guardsDisks !== true ? undefined : watchdogFlaw(device);
}

/** The terms to publish, so that any future coordinator can compute when this node must have been reset. */
function termsOf(state: WatchdogState, boot: string, tested?: WatchdogTestResult): WatchdogTerms | undefined {
  // The published terms still apply to a watchdog that is running.
  if (['off', 'deferred', 'released'].includes(state.phase)) return undefined;
  const { lease, strict, guardsDisks, hasFeeder } = state.settings;
  const timeout = latestReset(state.device ?? { identity: '', timeout: state.settings.timeout });
  const isSuitable = state.device !== undefined && selfFenceFlaw(state)?.mayOverride !== false;
  // The reset in software is no substitute for hardware that failed its test, because it stalls with the kernel.
  const armed = isSuitable && tested?.passed !== false;
  const times = hasFeeder ? { timeout: lease + timeout, deviceTimeout: timeout } : { timeout };
  return {
    boot,
    armed,
    patience: lease,
    ...times,
    strict,
    ...(guardsDisks && { guardsDisks }),
    ...(tested && { tested }),
  };
}

function warningsOf(state: WatchdogState, wanted?: WatchdogConfig): readonly Condition[] {
  const { phase, device, settings, why } = state;
  const found: Condition[] = [];
  const isClosed = phase === 'shut' || phase === 'deferred';
  if (isClosed && why !== '') found.push(condition('watchdog.not-armed', { cause: why }));
  const flaw = selfFenceFlaw(state);
  if (flaw !== undefined) found.push(flaw.condition);
  if (device?.pretimeout) found.push(condition('watchdog.pretimeout', { time: seconds(device.pretimeout) }));
  if (device?.isFile === true) found.push(condition('watchdog.plain-file', {}));
  if (device !== undefined && wanted !== undefined) {
    const active = describeTimes(settings.timeout, settings.hasFeeder && settings.lease);
    const configured = describeTimes(wanted.timeout, wanted.lease);
    if (active !== configured) found.push(condition('watchdog.timeout-differs', { active, configured }));
  }
  return found;
}

function describeTimes(timeout: Millis, lease: Millis | undefined): string {
  return `${seconds(timeout)} ${lease === undefined ? 'without a lease' : `with a lease of ${seconds(lease)}`}`;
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
    '; load the driver for the hardware (ls /lib/modules/$(uname -r)/kernel/drivers/watchdog), and list it in /etc/modules-load.d',
  ENODEV: '; the driver found no hardware',
  EACCES: '; picketd must run as root',
  ENOTTY: '; specify a watchdog device',
};
