/** Runs `virsh migrate`. Reports progress, switches to post-copy, and aborts the job on timeout or cancellation. */
import { durationText } from '#src/config/elapsed-time.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { type Answer, callVirsh } from '#src/libvirt/virsh.ts';
import type { MigrationProgress } from '../agent.ts';
import { endMigration, isInPostCopy, type MigrationEnd, uncancelled } from './end-migration.ts';
import type { Guest } from './guest.ts';
import { jobText, percentOf } from './job-info.ts';
import { migrateArguments, type Route } from './migrate-command.ts';
import type { MigrationSettings } from './settings.ts';

/** Time reserved at the end of the operation for canceling the migration. */
export const ABORT_MS: Millis = 60_000;
const REPORT_MS: Millis = 2_000;
/** If no memory has been sent after this time, the target is checked for reachability. */
const QUIET_MS: Millis = 10_000;
/** libvirt has taken several seconds to respond on loaded hosts. */
const ANSWER_MS: Millis = 10_000;
/** Time for virsh to exit after its job has ended. */
const EXIT_WAIT_MS: Millis = 2_000;
/** Time for the switch to post-copy, which includes starting QEMU on the target. */
const SWITCH_MS: Millis = 30_000;
const SWITCH_RETRY_MS: Millis = 200;

export interface JobEnd {
  readonly answer: Answer;
  /** Why Picket aborted the migration; undefined if it did not. */
  readonly ended: string | undefined;
  /** Why the migration may still be in progress, although Picket no longer waits for it. */
  readonly goesOn: string | undefined;
  /** Whether any memory was sent to the target. */
  readonly hasSent: boolean;
  /** The migration was canceled because it reached its time limit. */
  readonly tooSlow?: boolean;
}

/** With `settings.postcopy`, switches to post-copy as early as possible. */
export async function runMigration(
  guest: Guest,
  route: Route,
  settings: MigrationSettings,
  progress: (progress: MigrationProgress) => void,
): Promise<JobEnd> {
  const { cancel, ports } = guest.operation;
  const { clock } = ports;
  const begun = clock.now();
  const limit = Math.min(
    settings.postcopy ? SWITCH_MS : settings.timeout,
    Math.max(guest.left() - ABORT_MS, guest.left() / 2),
  );
  const steady = await uncancelled(guest);
  const giveUp = new AbortController();
  const over = new AbortController();
  const args = migrateArguments(guest.name, route, settings);
  const job = callVirsh(steady.operation, guest.uri, args, guest.left(), giveUp.signal);
  void job.then(() => over.abort());
  const watch = watchJob(steady, route, over.signal);
  /** The guest runs on the target, so the migration cannot be undone. */
  let switched = false;

  function reasonToEnd(): string | undefined {
    // With such a driver, only the exit of virsh or the operation's deadline ends the wait.
    if (!guest.driver.cancels) return undefined;
    if (cancel.aborted) return 'the migration was canceled';
    if (switched) return undefined;
    if (watch.silence() !== undefined) return watch.silence();
    if (clock.now() - begun < limit) return undefined;
    if (settings.postcopy) return `the migration did not switch to post-copy within ${durationText(limit)}`;
    return `the migration timed out after ${durationText(limit)}; the guest may be changing its memory faster than it can be transferred`;
  }

  while (!over.signal.aborted) {
    if (settings.postcopy && !switched && !cancel.aborted) switched = await switchOver(steady);
    const ended = over.signal.aborted ? undefined : reasonToEnd();
    if (ended !== undefined) {
      const how: MigrationEnd = switched ? 'post-copy' : await endMigration(steady);
      // An operator or another program may have switched the migration to post-copy.
      switched = how === 'post-copy';
      if (!switched || cancel.aborted) {
        if (how === 'none') await pause(clock, EXIT_WAIT_MS, over.signal);
        giveUp.abort();
        const tooSlow = !cancel.aborted && watch.silence() === undefined;
        return { answer: await job, ended, goesOn: describeEnd(how), hasSent: watch.hasSent(), tooSlow };
      }
    }
    const { percent, words: message } = watch.progress();
    progress({
      percent,
      words: switched ? `running on the target, transferring memory: ${message}` : message,
    });
    // A cancellation that cannot take effect must not turn this into a busy loop.
    const wakes = guest.driver.cancels ? [over.signal, cancel] : [over.signal];
    await pause(clock, settings.postcopy && !switched ? SWITCH_RETRY_MS : REPORT_MS, AbortSignal.any(wakes));
  }
  const answer = await job;
  const follows = switched && answer.kind === 'silent';
  const goesOn = follows ? describeEnd('post-copy') : undefined;
  return { answer, ended: undefined, goesOn, hasSent: watch.hasSent() };
}

/**
 * Requests post-copy, and returns whether the guest's state confirms the switch. The reply proves nothing: after a
 * canceled migration, QEMU accepts a request that comes too early and then forgets it.
 */
async function switchOver(guest: Guest): Promise<boolean> {
  await guest.call(['migrate-postcopy', guest.name]);
  return isInPostCopy(await guest.observe());
}

function describeEnd(end: MigrationEnd): string | undefined {
  if (end === 'none') return undefined;
  return end === 'post-copy'
    ? 'the guest is running on the target, and its memory is still being transferred'
    : end.why;
}

/** Whether the target's libvirt responds on the URI that the migration uses. */
export async function answers(guest: Guest, { uri }: Route, cancel?: AbortSignal): Promise<boolean> {
  return (await callVirsh(guest.operation, uri, ['uri'], ANSWER_MS, cancel)).kind !== 'silent';
}

interface JobWatch {
  /** Progress as last reported by libvirt. */
  progress(): MigrationProgress;
  hasSent(): boolean;
  /** Why the target is considered lost, or undefined. A hung libvirt still accepts connections. */
  silence(): string | undefined;
}

function watchJob(guest: Guest, route: Route, over: AbortSignal): JobWatch {
  const { clock } = guest.operation.ports;
  let progress: MigrationProgress = { percent: undefined, words: 'starting' };
  let sent = 0;
  let silence: string | undefined;

  async function pollProgress(): Promise<void> {
    while (!over.aborted) {
      await pause(clock, REPORT_MS, over);
      const answer = await callVirsh(guest.operation, guest.uri, ['domjobinfo', guest.name], ANSWER_MS, over);
      if (answer.kind !== 'done' || answer.job === undefined) continue;
      const info = answer.job;
      sent = Math.max(sent, info.processed);
      if (info.type !== 'None') progress = { percent: percentOf(info), words: jobText(info) };
    }
  }

  async function checkTarget(): Promise<void> {
    while (!over.aborted && sent === 0 && silence === undefined) {
      await pause(clock, QUIET_MS, over);
      if (over.aborted || sent > 0) return;
      if (!(await answers(guest, route, over)) && !over.aborted)
        silence = `libvirt on the target does not respond (${route.uri})`;
    }
  }

  void pollProgress();
  void checkTarget();
  return {
    progress: () => progress,
    hasSent: () => sent > 0,
    silence: () => (sent === 0 ? silence : undefined),
  };
}
