/**
 * Aborts an outgoing migration. With --p2p, the migration is a libvirt job that outlives both virsh and the daemon, so
 * a guest that runs here now could run elsewhere a moment later. A probe of the source is valid only after this step.
 */
import type { Millis } from '#src/base/ports.ts';
import { completeCancellation } from './compression.ts';
import { type Guest, type Observation, openGuest } from './guest.ts';
import { isBusy, isOutgoing } from './job-info.ts';

/**
 * A canceled migration is treated as finished after this long without progress. While libvirt is still connecting to a
 * hung target, it accepts the cancellation but defers it. Such a job never sends anything.
 */
const CALM_MS: Millis = 3_000;
const RETRY_MS: Millis = 250;
const JOB_POLL_MS: Millis = 1_000;

export type MigrationEnd =
  /** No outgoing migration is in progress. */
  | 'none'
  /** The guest already runs on the target and needs the memory on this host, which must not be touched. */
  | 'post-copy'
  /** The migration may still be in progress. With `migrating`, it cannot be canceled. */
  | { readonly why: string; readonly migrating?: true; readonly unresponsive?: true };

/** Resolves within seconds, or by the operation's deadline. Waits for a migration that cannot be canceled. */
export async function endMigration(guest: Guest): Promise<MigrationEnd> {
  if (!guest.driver.cancels) return waitForJob(guest);
  const { log, ports } = guest.operation;
  let accepted = false;
  let sent = -1;
  let calmSince = ports.clock.now();
  for (;;) {
    const answer = await guest.call(['domjobinfo', guest.name]);
    if (answer.kind === 'silent') return { why: answer.message, unresponsive: true };
    const job = answer.kind === 'done' ? answer.job : undefined;
    const isStuck = accepted && sent > 0 && ports.clock.now() - calmSince >= CALM_MS / 3;
    if (isStuck || job?.type === 'Failed') await completeCancellation(guest);
    if (job === undefined || !isOutgoing(job)) return 'none';
    if (job.processed !== sent) calmSince = ports.clock.now();
    sent = job.processed;
    if (accepted && ports.clock.now() - calmSince >= CALM_MS) {
      log.warn(
        {},
        'migration canceled, but libvirt keeps the job until the target responds; restart libvirtd (or virtqemud) to migrate the guest sooner',
      );
      return 'none';
    }
    const abort = await guest.call(['domjobabort', guest.name]);
    if (abort.kind === 'refused' && isInPostCopy(await guest.observe())) return 'post-copy';
    if (abort.kind === 'done' && !accepted) {
      accepted = true;
      calmSince = ports.clock.now();
      log.warn({}, 'canceled a migration of the guest that was in progress');
    }
    if (guest.cancelled() || guest.left() <= 0)
      return { why: 'a migration of the guest is still in progress' };
    await guest.wait(RETRY_MS);
  }
}

/** Waits for any libvirt job on the guest, because this driver does not report whether a job is a migration. */
async function waitForJob(guest: Guest): Promise<MigrationEnd> {
  for (let end: MigrationEnd | undefined; ; end = MAY_BE_MIGRATING) {
    const answer = await guest.call(['domjobinfo', guest.name]);
    // After a timeout, the previous result is more informative.
    if (answer.kind === 'silent') return end ?? { why: answer.message, unresponsive: true };
    if (answer.kind === 'refused' || answer.job === undefined || !isBusy(answer.job)) return 'none';
    if (guest.cancelled() || guest.left() <= 0) return MAY_BE_MIGRATING;
    await guest.wait(JOB_POLL_MS);
  }
}

const MAY_BE_MIGRATING: MigrationEnd = {
  why: 'the guest may be migrating to another host, which cannot be canceled',
  migrating: true,
};

/**
 * Whether the guest already runs on the target. libvirt uses one error code for all refusals to cancel a migration, so
 * only the guest's state identifies this case.
 */
export function isInPostCopy(observation: Observation): boolean {
  const domain = observation.kind === 'known' ? observation.domain : undefined;
  return domain?.state === 'paused' && domain.reason.startsWith('post-copy');
}

/** Reopens the guest for cleanup that must run even though the operation was canceled. */
export function uncancelled({ operation, left }: Guest): Promise<Guest> {
  return openGuest({ ...operation, cancel: new AbortController().signal, timeout: left() });
}
