/** Starts a guest. The start succeeds only once libvirt reports the guest as running. */
import { agentEnvironment } from '#src/agents/environment.ts';
import { failed, timedOutResult } from '#src/agents/outcome-messages.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Operation, OperationResult } from '#src/config/agent.ts';
import { diskUsesAtBoot } from '#src/libvirt/disk-uses.ts';
import { lockKindOf } from '#src/libvirt/image-locks.ts';
import { withQemuOutput } from '#src/libvirt/qemu-log.ts';
import { isActive, isOtherCpu } from '#src/libvirt/refusal.ts';
import { type LockConflict, lockConflict } from '#src/libvirt/virsh-errors.ts';
import { announceGuest } from './announce.ts';
import { defineGuest, relaxCpu } from './definition.ts';
import { judgeState, kindOf, stateText } from './domain-state.ts';
import { endMigration } from './end-migration.ts';
import { type Guest, isRunning, type Observation, observedKind, openGuest, queryWithRetry } from './guest.ts';
import { removeHandoverNote } from './handover-note.ts';
import { restoreGuest } from './saved-guest.ts';
import { guestSettings } from './settings.ts';
import { runStatusProgram } from './status-program.ts';
import { strayGuest } from './stray-guest.ts';
import { endJob, JOB_TIMEOUT_MS } from './stuck-job.ts';
import { pagingTime } from './timing.ts';

/** How long to wait for libvirt, which may be restarting. */
const LIBVIRT_MS: Millis = 10_000;
/** Time for a guest that is shutting down to finish before it is destroyed. */
const ENDING_MS: Millis = 10_000;
const PROGRAM_PAUSE_MS: Millis = 5_000;
const POLL_MS: Millis = 200;

export async function startGuest(operation: Operation): Promise<OperationResult> {
  const guest = await openGuest(operation);
  const first = await afterMigration(guest, await queryWithRetry(guest, LIBVIRT_MS));
  const observation = typeof first === 'string' ? first : await clearObstacles(guest, first);
  if (typeof observation === 'string') return failed(observation);
  await removeHandoverNote(operation);
  if (!isRunning(observation)) {
    const launched = await launch(guest, observation.kind === 'known');
    if (typeof launched === 'string') return guest.left() <= 0 ? timedOutResult(launched) : failed(launched);
    if (launched !== true) return launched;
    const running = await untilRunning(guest);
    if (!running.ok) return running;
  }
  announceGuest(operation);
  return untilHealthy(guest);
}

/** True on success. Otherwise an error message, or the complete result if the cluster needs its details. */
type Launch = true | string | OperationResult;

async function launch(guest: Guest, isDefined: boolean): Promise<Launch> {
  return (
    (await strayGuest(guest)) ??
    (await defineGuest(guest, isDefined)) ??
    (await claimDisks(guest)) ??
    (guest.cancelled() ? 'canceled' : ((await restoreGuest(guest)) ?? (await boot(guest))))
  );
}

/** Claims the disks in libvirt's definition, which is the one that boots. Returns the failure, if any. */
async function claimDisks(guest: Guest): Promise<Launch | undefined> {
  const { claimDisks: claim } = guest.operation;
  if (claim === undefined) return undefined;
  const defined = await guest.call(['dumpxml', '--inactive', guest.name], guest.left());
  if (defined.kind !== 'done') return defined.message;
  const disks = await diskUsesAtBoot(guest.operation.ports.commands, defined.stdout, guest.left());
  if (disks instanceof Error) return `cannot read its disk images: ${disks.message}`;
  const result = await claim(disks);
  return result.ok ? undefined : result;
}

/** Returns the state after aborting any outgoing migration, or an error if the guest may be running elsewhere. */
async function afterMigration(guest: Guest, observation: Observation): Promise<Observation | string> {
  if (!isRunning(observation)) return observation;
  const end = await endMigration(guest);
  if (typeof end === 'object') return end.why;
  const now = await guest.observe();
  const gone = now.kind === 'known' && now.domain.reason === 'migrated' && !isRunning(now);
  return gone ? 'the guest has just migrated to another host' : now;
}

/** Removes obstacles to a start, so that the guest is either running or off. Returns an error message on failure. */
async function clearObstacles(guest: Guest, observation: Observation): Promise<Observation | string> {
  const { log, ports } = guest.operation;
  const began = ports.clock.now();
  const freeing = pagingTime(guestSettings(guest.operation.resource.attributes));
  for (let now = observation; ; now = await queryWithRetry(guest, freeing)) {
    if (now.kind === 'silent') return now.message;
    if (now.kind === 'absent') return now;
    const kind = kindOf(now.domain);
    if (kind === 'running' || kind === 'off') return now;
    if (guest.cancelled()) return 'canceled';
    if (kind === 'source') return judgeState(now.domain, guest.name).reason;
    const description = stateText(now.domain);
    if (guest.left() <= 0) return `the guest is ${description}`;
    const waited = ports.clock.now() - began;
    if ((kind === 'busy' && waited < JOB_TIMEOUT_MS) || (kind === 'passing' && waited < ENDING_MS)) {
      await guest.wait(POLL_MS);
    } else if (kind === 'busy') {
      await endJob(guest);
    } else {
      // A paused guest is never resumed here: the disks may have been written on another node since it was paused.
      log.warn({ state: description }, 'destroying a leftover instance of the guest before starting it');
      const answer = await guest.call(['destroy', guest.name], 30_000 + freeing);
      if (answer.kind === 'silent') return `the guest is ${description}; ${answer.message}`;
      await guest.wait(POLL_MS);
    }
  }
}

/** Boots the guest. Any managed save image is discarded, because the disk may have changed on another node. */
async function boot(guest: Guest): Promise<Launch> {
  const fresh = guest.driver.forcesBoot ? ['--force-boot'] : [];
  if (fresh.length === 0) {
    const removed = await guest.call(['managedsave-remove', guest.name]);
    if (removed.kind !== 'done')
      return `cannot discard the saved memory, which may be older than the disk: ${removed.message}`;
  }
  for (let attempt = 1; ; attempt += 1) {
    const started = await guest.call(['start', guest.name, ...fresh], guest.left());
    const answer = await withQemuOutput(guest.operation.ports.commands, guest.name, started);
    if (answer.kind === 'done') return true;
    if (answer.kind === 'silent') return answer.message;
    const conflict = lockConflict(answer.stderr);
    if (conflict !== undefined) return locked(guest.operation, conflict);
    if (isOtherCpu(answer) && attempt <= 2 && (await relaxCpu(guest, answer.message))) continue;
    if (!isActive(answer) || attempt > 2) return answer.message;
    // Either the guest was started concurrently, or a migration copy is in the way and could still disappear.
    const observation = await clearObstacles(guest, await guest.observe());
    if (typeof observation === 'string') return observation;
    if (isRunning(observation)) return true;
  }
}

async function locked(operation: Operation, { reason, image }: LockConflict): Promise<OperationResult> {
  const lock = await lockKindOf(operation.ports.commands, image, agentEnvironment(operation));
  return { ok: false, reason, timedOut: false, diskInUse: true, lock };
}

/** virsh returns once the guest's CPUs are started, but only the state that libvirt then reports confirms it. */
async function untilRunning(guest: Guest): Promise<OperationResult> {
  for (;;) {
    const observation = await guest.observe();
    if (isRunning(observation)) return { ok: true };
    const description = describeFailure(observation);
    if (guest.left() <= 0) return timedOutResult(description);
    if (guest.cancelled()) return failed('canceled');
    const kind = observedKind(observation);
    if (observation.kind === 'absent' || kind === 'off' || kind === 'halted') return failed(description);
    await guest.wait(POLL_MS);
  }
}

function describeFailure(observation: Observation): string {
  switch (observation.kind) {
    case 'known':
      return `the guest is not running after it was started: ${stateText(observation.domain)}`;
    case 'absent':
      return 'the guest disappeared after it was started';
    case 'silent':
      return `cannot determine whether the guest is running: ${observation.message}`;
  }
}

/** Waits until `status_program`, if configured, succeeds. */
async function untilHealthy(guest: Guest): Promise<OperationResult> {
  const { statusProgram } = guestSettings(guest.operation.resource.attributes);
  if (statusProgram === undefined) return { ok: true };
  for (;;) {
    const { status, reason: why } = await runStatusProgram(guest.operation, statusProgram, guest.left());
    if (status === 'running') return { ok: true };
    if (guest.cancelled()) return failed('canceled');
    if (guest.left() <= PROGRAM_PAUSE_MS)
      return timedOutResult(`the guest is running but not healthy: ${why}`);
    await guest.wait(PROGRAM_PAUSE_MS);
    const observation = await guest.observe();
    if (observation.kind !== 'silent' && !isRunning(observation)) return failed(describeFailure(observation));
  }
}
