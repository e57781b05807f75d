/**
 * Shuts a guest down with its power button. If that fails, a graceful stop leaves it running, and any other stop destroys
 * it. Succeeds only once libvirt reports it as off.
 */
import { failed, timedOutResult } from '#src/agents/outcome-messages.ts';
import { durationText } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Operation, OperationResult } from '#src/config/agent.ts';
import { isAbsent, isJobLockTimeout, isOff } from '#src/libvirt/refusal.ts';
import { cancelBackup } from './backup.ts';
import { busyWith } from './busy.ts';
import { type DomainKind, type GuestState, judgeState, kindOf, stateText } from './domain-state.ts';
import { endMigration } from './end-migration.ts';
import { hasIoError } from './full-disk.ts';
import { type Guest, type Observation, openGuest } from './guest.ts';
import { isMovedExternally, MOVED_EXTERNALLY } from './moved-externally.ts';
import { isExiting, qemuOf } from './qemu-exit.ts';
import { findQemu } from './qemu-process.ts';
import { saveGuest } from './saved-guest.ts';
import { type GuestSettings, guestSettings } from './settings.ts';
import { isLocalQemu, strayGuest } from './stray-guest.ts';
import { endJob, JOB_TIMEOUT_MS } from './stuck-job.ts';
import { DESTROY_MS, pagingTime, transferTime } from './timing.ts';

const POLL_MS: Millis = 1_000;
/** Longer than libvirt's 30 s timeout for acquiring a guest's job lock. */
const JOB_LOCK_MS: Millis = 35_000;

/** The interval between power button presses. They are repeated because a guest ignores them while it boots. */
const PRESS_AGAIN_MS: Millis = 5_000;
/** QEMU handles a button press immediately unless it is hung. */
const PRESS_MS: Millis = 20_000;
/** A guest gets this much time from its first press, even if its dependents have used up the limit of a cluster shutdown. */
const LEAST_SHUTDOWN_MS: Millis = 15_000;
const FIRST_POLL_MS: Millis = 50;
const LONGEST_POLL_MS: Millis = 1_000;

const CHECK_LOG = 'Check its log in /var/log/libvirt';
const HUNG = `QEMU did not respond. ${CHECK_LOG}`;
const STUCK = `its libvirt job did not finish. ${CHECK_LOG}`;
const OUTDATED = 'its node is recorded as off, so it may have run twice. Check its file systems';

interface PowerButton {
  /**
   * Presses the button if a press is due, and waits briefly. Call this only for a guest that is running or shutting
   * down. Returns false once the shutdown timeout has expired or QEMU is hung. The timeout excludes time in which
   * libvirt accepted no press.
   */
  press(running: boolean): Promise<boolean>;
  /** Why `press` has returned false, with the remedy. */
  failure(): string;
}

/** `resident` means that the guest was seen running here, and Picket has not migrated it. */
export async function stopGuest(operation: Operation, resident = false): Promise<OperationResult> {
  const guest = await openGuest(operation);
  const settings = guestSettings(operation.resource.attributes);
  const force = settings.noKill ? undefined : operation.force;
  // A save or a request to the guest agent can take minutes, so `force` interrupts them.
  const graceful =
    force === undefined
      ? guest
      : await openGuest({ ...operation, cancel: AbortSignal.any([operation.cancel, force]) });
  const isForced = (): boolean => force?.aborted === true;
  const isOutdated = (): boolean => operation.isOutdated?.() === true;
  const button = createPowerButton(
    () => (isForced() ? guest : graceful),
    isForced,
    () => Math.min(settings.shutdownTimeout, timeBeforeDestroy(guest)),
  );
  const { clock } = operation.ports;
  const began = clock.now();
  await cancelBackup(operation, 'the guest is being stopped');
  const hasExited = await watchExit(guest);
  let observation = await guest.observe();
  await discardManagedSave(guest, observation);
  let seen = false;
  let ready = false;
  let unanswered = 0;
  let isReported = false;
  const report = (reason: string): void => {
    if (!isReported) operation.forcedOff?.(reason);
    isReported = true;
  };
  // After the deadline, the last known state is more informative than another query.
  for (; ; observation = guest.left() > 0 ? await guest.observe() : observation) {
    if (resident && isMovedExternally(observation))
      return { ok: false, reason: MOVED_EXTERNALLY, timedOut: false, movedAway: true };
    const over = await conclude(guest, observation);
    if (over?.ok === true && !seen && (await mayBegin(guest, observation))) {
      if (guest.left() > 0) continue;
      return timedOutResult('the guest is off, but libvirt did not confirm that no start is pending');
    }
    if (over !== undefined) return over;
    const kind = observation.kind === 'known' ? kindForStop(operation, observation.domain) : undefined;
    seen ||= kind !== undefined;
    if (kind === 'busy' && clock.now() - began >= JOB_TIMEOUT_MS) {
      await endJob(guest);
      if (observation.kind === 'known' && mayHaveRun(observation.domain)) report(STUCK);
      continue;
    }
    if (kind === undefined || kind === 'source' || kind === 'busy') {
      unanswered = 0;
      await guest.wait(POLL_MS);
      continue;
    }
    if (kind === 'running' && !ready && !isOutdated()) {
      const end = await endMigration(guest);
      ready = end === 'none';
      if (ready && !isForced() && !isOutdated()) await saveGuest(graceful, timeForSave(guest, settings));
      unanswered = typeof end === 'object' ? unanswered + 1 : 0;
      // If this fails twice while libvirt itself responds, an unanswered QEMU request is blocking it, so stop retrying.
      if (unanswered < 2) continue;
    }
    const orderly = !isOutdated() && ((kind === 'running' && ready) || kind === 'passing');
    if (orderly && (await button.press(kind === 'running'))) continue;
    // An incoming copy has never run, and a guest whose QEMU has exited has nothing left to lose.
    const isIdle = kind === 'copy' || (kind === 'passing' && (await hasExited()));
    const isGraceful = !isForced() && !isOutdated() && operation.isGraceful?.() === true;
    if (isGraceful && !isIdle && canContinue(operation, kind, observation)) {
      const reason = orderly ? button.failure() : whyNoShutdown(kind, observation);
      return { ok: false, reason, timedOut: false, leftRunning: true };
    }
    if (settings.noKill && !isIdle && !isOutdated()) return failed(noKillMessage(observation, settings));
    if (orderly && !isIdle) operation.log.warn({}, 'the guest did not shut down in time; destroying it');
    const answer = await guest.call(['destroy', guest.name], DESTROY_MS);
    // A guest may have finished its shutdown at the last moment.
    const isHarmless = isIdle || (answer.kind === 'refused' && (isOff(answer) || isAbsent(answer)));
    if (isHarmless) continue;
    // A destroy that fails or times out is reported too, because it may still take effect.
    if (isOutdated()) report(OUTDATED);
    else report(orderly ? button.failure() : whyNoShutdown(kind, observation));
  }
}

/**
 * Returns a check of whether the guest's current QEMU has stopped executing. libvirt waits only 40 s for QEMU to free
 * its memory (virProcessKillPainfullyDelay), and can then leave the guest `in shutdown` until it is destroyed.
 */
async function watchExit({ uri, name, operation }: Guest): Promise<() => Promise<boolean>> {
  const { files } = operation.ports;
  const qemu = isLocalQemu(uri) ? await qemuOf(files, name) : undefined;
  return async () => qemu !== undefined && isExiting(files, qemu);
}

/** During a Xen job, libvirt reports an incoming copy, which has never run, as off. */
function mayHaveRun({ state, reason }: GuestState): boolean {
  return kindOf({ state, reason }) !== 'off';
}

/** Whether the guest can still write what it has in memory. During a migration, a `held` guest may be a stale copy. */
function canContinue({ migrationEnded }: Operation, kind: DomainKind, observation: Observation): boolean {
  if (kind === 'held') return migrationEnded === true;
  return kind !== 'halted' || hasIoError(observation);
}

function whyNoShutdown(kind: DomainKind, observation: Observation): string {
  if (kind === 'running' || observation.kind !== 'known') return HUNG;
  const remedy = kind === 'halted' ? CHECK_LOG : 'Resume a guest before you stop it';
  return `it was ${stateText(observation.domain)} and could not shut down. ${remedy}`;
}

/**
 * The guest may run on another node after this stop, and a later `virsh start` here would resume the outdated image.
 * Picket's own starts discard the image too, so a failure does not fail the stop.
 */
async function discardManagedSave(guest: Guest, observation: Observation): Promise<void> {
  if (observation.kind === 'known' && observation.domain.reason === 'saved')
    await guest.call(['managedsave-remove', guest.name]);
}

/**
 * A guest whose post-copy source is gone cannot shut down, because the rest of its memory never arrives. libvirt reports
 * it as running until the connection times out.
 */
function kindForStop({ migrationEnded }: Operation, domain: GuestState): DomainKind {
  const isStranded = migrationEnded === true && domain.state === 'running' && domain.reason === 'post-copy';
  return isStranded ? 'halted' : kindOf(domain);
}

/** Time available for a clean shutdown. With a short configured timeout, less is reserved for the destroy. */
function timeBeforeDestroy(guest: Guest): Millis {
  return Math.max(guest.left() - DESTROY_MS, guest.left() / 2);
}

/** Leaves time to shut down after a failed save. With a short configured timeout, less is reserved for that. */
function timeForSave(guest: Guest, settings: GuestSettings): Millis {
  const spare = timeBeforeDestroy(guest) - settings.shutdownTimeout;
  return Math.max(spare - pagingTime(settings), Math.min(spare, transferTime(settings)), guest.left() / 3);
}

/**
 * Whether a guest that is off may still start. libvirt may have queued an abandoned start request behind other jobs,
 * where it is not visible. A power button press waits in the same queue, so after two presses no such request is left.
 */
async function mayBegin(guest: Guest, observation: Observation): Promise<boolean> {
  if (observation.kind !== 'known') return false;
  for (const _press of [1, 2]) {
    const answer = await guest.call(['shutdown', guest.name], JOB_LOCK_MS);
    if (answer.kind !== 'refused') return true;
    // Any request queued before the press has also timed out by now.
    if (isJobLockTimeout(answer)) return false;
    if (!isOff(answer) && !isAbsent(answer)) return true;
  }
  return false;
}

async function conclude(guest: Guest, observation: Observation): Promise<OperationResult | undefined> {
  switch (observation.kind) {
    case 'absent':
      return stopped(guest);
    case 'known': {
      if (kindOf(observation.domain) === 'off') return stopped(guest);
      const state = stateText(observation.domain);
      const description =
        kindOf(observation.domain) === 'source'
          ? judgeState(observation.domain, guest.name).reason
          : `the guest is still ${state}`;
      if (guest.cancelled()) return failed(`canceled; ${description}`);
      return guest.left() <= 0 ? timedOutResult(description) : undefined;
    }
    case 'silent': {
      if (isLocalQemu(guest.uri) && (await findQemu(guest.operation.ports, guest.name)).kind === 'gone')
        return { ok: true };
      if (guest.cancelled()) return failed(`canceled; ${observation.message}`);
      if (observation.missing) return failed(observation.message);
      return guest.left() <= 0
        ? timedOutResult(`cannot determine whether the guest has stopped: ${observation.message}`)
        : undefined;
    }
  }
}

function noKillMessage(observation: Observation, { shutdownTimeout }: GuestSettings): string {
  const description = observation.kind === 'known' ? stateText(observation.domain) : '';
  return `the guest is ${description} after ${durationText(shutdownTimeout)}, and no_kill prevents destroying it`;
}

async function stopped(guest: Guest): Promise<OperationResult> {
  const stray = await strayGuest(guest);
  return stray === undefined ? { ok: true } : failed(stray);
}

/**
 * Presses the power button repeatedly until the guest shuts down or its time expires. The timeout callback is evaluated
 * at the first press.
 */
function createPowerButton(
  currentGuest: () => Guest,
  isForced: () => boolean,
  shutdownLimit: () => Millis,
): PowerButton {
  const { clock } = currentGuest().operation.ports;
  let period: { readonly began: Millis; readonly limit: Millis } | undefined;
  let next = 0;
  let presses = 0;
  let pause = FIRST_POLL_MS;
  let hangs = false;

  /**
   * Presses the button once. From the third press on, the guest agent is used too. libvirt waits up to a minute for the
   * agent, so those presses cannot detect a hang. During a libvirt job, such as a snapshot or a stuck migration, the
   * press must be sent directly to QEMU.
   */
  async function pressNow(left: Millis): Promise<void> {
    const guest = currentGuest();
    const { hasMonitor } = guest.driver;
    const busy = hasMonitor && Boolean(await busyWith(guest));
    const plain = hasMonitor && presses < 2;
    const press = ['shutdown', guest.name, ...(plain ? ['--mode', 'acpi'] : [])];
    const answer = await guest.call(
      busy ? ['qemu-monitor-command', guest.name, '{"execute":"system_powerdown"}'] : press,
      plain || busy ? Math.min(PRESS_MS, left) : left,
    );
    next = clock.now() + PRESS_AGAIN_MS;
    if (answer.kind !== 'silent') presses += 1;
    if (answer.kind !== 'silent' || guest.cancelled()) return;
    const answers = (await guest.observe()).kind !== 'silent';
    hangs = plain && !busy && answer.late && answers;
    if (hangs) guest.operation.log.warn({}, 'QEMU is hung and did not accept the power button press');
    if (!answers && presses === 0) period = undefined;
  }

  return {
    async press(running) {
      period ??= { began: clock.now(), limit: shutdownLimit() };
      const left =
        period.began + Math.min(period.limit, isForced() ? LEAST_SHUTDOWN_MS : Infinity) - clock.now();
      if (hangs || left <= 0) return false;
      if (running && clock.now() >= next) await pressNow(left);
      if (hangs) return false;
      await currentGuest().wait(Math.min(pause, left));
      pause = Math.min(2 * pause, LONGEST_POLL_MS);
      return true;
    },
    failure() {
      if (hangs) return HUNG;
      const limit = isForced() ? '--within' : 'shutdown_timeout';
      return `it did not shut down in time. Verify that it handles the power button or runs the guest agent, or increase ${limit}`;
    },
  };
}
