/**
 * Ends a migration that leads away from here. With --p2p it is libvirt's own job: it outlives virsh and the daemon that
 * asked for it, and a guest that runs here now would execute elsewhere a moment later. So a look at a source counts
 * only after this.
 */
import type { Millis } from '#src/host/ports.ts';
import { type Guest, openGuest, type Sight } from './guest.ts';
import { isBusy, isOutgoing } from './job-info.ts';

/**
 * Time without progress after which a cancelled migration counts as over. While libvirt still opens the connection to a
 * target that hangs, it accepts the cancellation and carries it out only when that is over. Such a job sends nothing
 * any more.
 */
const CALM_MS: Millis = 3_000;
const AGAIN_MS: Millis = 250;
const OUTWAIT_MS: Millis = 1_000;

export type MigrationEnd =
  /** No migration leads away from here, or not any more. */
  | 'none'
  /** The guest executes on the target already, and needs what is left here: nothing may touch that. */
  | 'post-copy'
  /** The migration may still go on. `migrating`: it does, and can't be cancelled. */
  | { readonly why: string; readonly migrating?: true };

/** Resolves within seconds, or when the guest's operation is over. Where a migration can't be cancelled, it is waited for. */
export async function endMigration(guest: Guest): Promise<MigrationEnd> {
  if (!guest.driver.cancels) return outwaitJob(guest);
  const { log, ports } = guest.operation;
  let accepted = false;
  let sent = -1;
  let calmSince = ports.clock.now();
  for (;;) {
    const answer = await guest.call(['domjobinfo', guest.name]);
    if (answer.kind === 'silent') return { why: answer.words };
    const job = answer.kind === 'done' ? answer.job : undefined;
    if (job === undefined || !isOutgoing(job)) return 'none';
    if (job.processed !== sent) calmSince = ports.clock.now();
    sent = job.processed;
    if (accepted && ports.clock.now() - calmSince >= CALM_MS) {
      log.warn(
        {},
        'the migration is cancelled, but libvirt keeps it until its target answers; restart libvirtd if the guest is to migrate before',
      );
      return 'none';
    }
    const abort = await guest.call(['domjobabort', guest.name]);
    if (abort.kind === 'refused' && isFollowed(await guest.look())) return 'post-copy';
    if (abort.kind === 'done' && !accepted) {
      accepted = true;
      calmSince = ports.clock.now();
      log.warn({}, 'a migration of the guest was under way: it is cancelled');
    }
    if (guest.cancelled() || guest.left() <= 0) return { why: 'a migration of the guest is still under way' };
    await guest.wait(AGAIN_MS);
  }
}

/** Waits until libvirt has no job on the guest any more: such a driver does not say which job is a migration. */
async function outwaitJob(guest: Guest): Promise<MigrationEnd> {
  for (let end: MigrationEnd | undefined; ; end = ON_ITS_WAY) {
    const answer = await guest.call(['domjobinfo', guest.name]);
    // When the time is up, the last answer says more than none.
    if (answer.kind === 'silent') return end ?? { why: answer.words };
    if (answer.kind === 'refused' || answer.job === undefined || !isBusy(answer.job)) return 'none';
    if (guest.cancelled() || guest.left() <= 0) return ON_ITS_WAY;
    await guest.wait(OUTWAIT_MS);
  }
}

const ON_ITS_WAY: MigrationEnd = {
  why: 'the guest may be on its way to another host, which can not be cancelled',
  migrating: true,
};

/**
 * Whether the guest executes on the target already. libvirt refuses to cancel a migration for several reasons under one
 * number, but the guest's state tells this one.
 */
export function isFollowed(sight: Sight): boolean {
  return (
    sight.kind === 'known' && sight.domain.state === 'paused' && sight.domain.reason.startsWith('post-copy')
  );
}

/** The same guest, for what has to be done although its operation was cancelled. */
export function uncancelled({ operation, left }: Guest): Promise<Guest> {
  return openGuest({ ...operation, cancel: new AbortController().signal, timeout: left() });
}
