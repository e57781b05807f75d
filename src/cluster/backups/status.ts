/** Derives the backups in the status, and their warnings, from the records. Every member derives the same. */
import type { BackupScheduleStatus, BackupsStatus, GuestBackupStatus } from '#src/api/types/backups.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Backups, GuestBackups, Schedule } from '#src/cluster/ledger/backup-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Millis } from '#src/host/ports.ts';
import { type Activity, type Situation, withoutRemovedGuests } from './rules.ts';

interface Input extends Situation, Pick<NodeContext, 'nodeName'> {
  /** Returns undefined if the activity is known to have ended. */
  progressOf(activity: Activity): { readonly percent?: number | undefined } | undefined;
}

export function backupsStatus(backups: Backups, input: Input): BackupsStatus | undefined {
  const { guests, schedules } = withoutRemovedGuests(backups, input);
  if (guests.size + schedules.size === 0) return undefined;
  return {
    guests: [...input.services].map(([guest, service]) => ({
      guest,
      service,
      ...guestStatus(guest, guests.get(guest), input),
    })),
    schedules: [...schedules.values()]
      .map((schedule) => scheduleStatus(schedule, input))
      .sort((a, b) => (a.target < b.target ? -1 : 1)),
  };
}

function guestStatus(
  guest: string,
  { running, good, failure }: Omit<GuestBackups, 'service'> = { running: [] },
  { nodeName, progressOf }: Input,
): Omit<GuestBackupStatus, 'guest' | 'service'> {
  const run = running.find((one) => progressOf({ run: one, guest }) !== undefined);
  return {
    running:
      run === undefined
        ? null
        : {
            node: nodeName(run.node),
            pid: run.pid,
            since: run.since,
            target: run.target,
            scheduled: run.period !== undefined,
            percent: progressOf({ run, guest })?.percent ?? null,
          },
    lastGood:
      good === undefined
        ? null
        : {
            at: good.at,
            took: good.took,
            target: good.target,
            ...(good.consistency && { consistency: good.consistency }),
          },
    lastFailure:
      failure === undefined
        ? null
        : { at: failure.at, target: failure.target, scheduled: failure.scheduled, error: failure.error },
  };
}

function scheduleStatus(schedule: Schedule, { now, nodeName, progressOf }: Input): BackupScheduleStatus {
  const { run, isRunning, next } = schedule;
  const guests = Object.entries(schedule.guests);
  const failed = guests.filter(([, { error }]) => error !== undefined);
  return {
    target: run.target,
    node: nodeName(run.node),
    lastRun: run.since,
    running: isRunning && progressOf({ run }) !== undefined,
    next,
    guests: guests.map(([guest]) => guest),
    failed: failed.map(([guest]) => guest),
    error: failed[0]?.[1].error ?? schedule.error ?? null,
    overdue: guests.flatMap(([guest, { deadline }]) => (now > deadline ? guest : [])),
  };
}

/** A schedule has at most two warnings, regardless of its number of guests. */
export function backupWarnings(status: BackupsStatus | undefined, now: Millis): readonly Condition[] {
  return (status?.schedules ?? []).flatMap((schedule) => {
    const { target: resource, node: lastNode, failed, error, overdue, running } = schedule;
    const isSilent = !running && now > schedule.next;
    const age = now - schedule.lastRun;
    return [
      ...(error === null ? [] : [condition('backup.failed', { resource, lastNode, guests: failed, error })]),
      ...(overdue.length === 0
        ? []
        : [condition('backup.overdue', { resource, lastNode, guests: overdue, age, running, isSilent })]),
    ];
  });
}
