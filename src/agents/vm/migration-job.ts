/** Runs a `virsh migrate`: reports progress, switches to post-copy, ends it when it takes too long or is cancelled. */
import { type Millis, pause } from '#src/host/ports.ts';
import { type Answer, callVirsh } from '#src/libvirt/virsh.ts';
import type { MigrationProgress } from '../agent.ts';
import { durationText } from '../attributes.ts';
import { endMigration, isFollowed, type MigrationEnd, uncancelled } from './end-migration.ts';
import type { Guest } from './guest.ts';
import { jobText, percentOf } from './job-info.ts';
import { migrateArguments, type Route } from './migrate-command.ts';
import type { MigrationSettings } from './settings.ts';

/** Time kept at the end of the operation for cancelling the migration. */
export const ABORT_MS: Millis = 60_000;
const TELL_MS: Millis = 2_000;
/** Time without any memory sent, after which the target is asked whether it is there at all. */
const QUIET_MS: Millis = 10_000;
/** Deadline for an answer of libvirt: hosts under load have taken seconds. */
const ANSWER_MS: Millis = 10_000;
/** Time from the end of a job to virsh's answer. */
const LAST_WORD_MS: Millis = 2_000;
/** Time for the switch to post-copy, which includes starting QEMU on the target. */
const SWITCH_MS: Millis = 30_000;
const SWITCH_RETRY_MS: Millis = 200;

export interface JobEnd {
  readonly answer: Answer;
  /** Why the migration was ended, in words; undefined when it came to its end by itself. */
  readonly ended: string | undefined;
  /** Why the migration may go on although nobody waits for it any more. */
  readonly goesOn: string | undefined;
  /** Whether memory has gone to the target. */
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
  /** The guest executes on the target: there is no way back. */
  let switched = false;

  function reasonToEnd(): string | undefined {
    // Only virsh's own answer, or the end of the operation's time, ends the wait then.
    if (!guest.driver.cancels) return undefined;
    if (cancel.aborted) return 'it was cancelled';
    if (switched) return undefined;
    if (watch.silence() !== undefined) return watch.silence();
    if (clock.now() - begun < limit) return undefined;
    if (settings.postcopy) return `it did not switch to post-copy within ${durationText(limit)}`;
    return `it was not finished within ${durationText(limit)}: the guest may change its memory faster than it can be sent`;
  }

  while (!over.signal.aborted) {
    if (settings.postcopy && !switched && !cancel.aborted) switched = await switchOver(steady);
    const ended = over.signal.aborted ? undefined : reasonToEnd();
    if (ended !== undefined) {
      const how: MigrationEnd = switched ? 'post-copy' : await endMigration(steady);
      // Somebody else may have switched the migration to post-copy.
      switched = how === 'post-copy';
      if (!switched || cancel.aborted) {
        if (how === 'none') await pause(clock, LAST_WORD_MS, over.signal);
        giveUp.abort();
        const tooSlow = !cancel.aborted && watch.silence() === undefined;
        return { answer: await job, ended, goesOn: wordsOf(how), hasSent: watch.hasSent(), tooSlow };
      }
    }
    const { percent, words } = watch.progress();
    progress({ percent, words: switched ? `goes on at the target, its memory follows: ${words}` : words });
    // A cancellation that can't be carried out is no reason to look all the time.
    const wakes = guest.driver.cancels ? [over.signal, cancel] : [over.signal];
    await pause(clock, settings.postcopy && !switched ? SWITCH_RETRY_MS : TELL_MS, AbortSignal.any(wakes));
  }
  const answer = await job;
  const follows = switched && answer.kind === 'silent';
  const goesOn = follows ? wordsOf('post-copy') : undefined;
  return { answer, ended: undefined, goesOn, hasSent: watch.hasSent() };
}

/**
 * Requests post-copy, and returns whether the guest's state confirms the switch. The reply proves nothing: after a canceled
 * migration, QEMU accepts a request that comes too early and then forgets it.
 */
async function switchOver(guest: Guest): Promise<boolean> {
  await guest.call(['migrate-postcopy', guest.name]);
  return isFollowed(await guest.look());
}

function wordsOf(end: MigrationEnd): string | undefined {
  if (end === 'none') return undefined;
  return end === 'post-copy' ? 'the guest goes on at the target, and its memory follows' : end.why;
}

/** Whether the target's libvirt answers, asked as the libvirt of this host would reach it. */
export async function answers(guest: Guest, { uri }: Route, cancel?: AbortSignal): Promise<boolean> {
  return (await callVirsh(guest.operation, uri, ['uri'], ANSWER_MS, cancel)).kind !== 'silent';
}

interface JobWatch {
  /** Progress as last reported by libvirt. */
  progress(): MigrationProgress;
  hasSent(): boolean;
  /** Why the target counts as lost; undefined while it answers. A libvirt that hangs still accepts the connection. */
  silence(): string | undefined;
}

function watchJob(guest: Guest, route: Route, over: AbortSignal): JobWatch {
  const { clock } = guest.operation.ports;
  let progress: MigrationProgress = { percent: undefined, words: 'begins' };
  let sent = 0;
  let silence: string | undefined;

  async function look(): Promise<void> {
    while (!over.aborted) {
      await pause(clock, TELL_MS, over);
      const answer = await callVirsh(guest.operation, guest.uri, ['domjobinfo', guest.name], ANSWER_MS, over);
      if (answer.kind !== 'done' || answer.job === undefined) continue;
      const info = answer.job;
      sent = Math.max(sent, info.processed);
      if (info.type !== 'None') progress = { percent: percentOf(info), words: jobText(info) };
    }
  }

  async function listen(): Promise<void> {
    while (!over.aborted && sent === 0 && silence === undefined) {
      await pause(clock, QUIET_MS, over);
      if (over.aborted || sent > 0) return;
      if (!(await answers(guest, route, over)) && !over.aborted)
        silence = `libvirt on the target does not answer (${route.uri})`;
    }
  }

  void look();
  void listen();
  return {
    progress: () => progress,
    hasSent: () => sent > 0,
    silence: () => (sent === 0 ? silence : undefined),
  };
}
