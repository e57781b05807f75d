/** Derives the backups in the status, and their warnings, from the records. Every member derives the same. */
import type { BackupScheduleStatus, BackupsStatus, GuestBackupStatus } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { type Backups, type GuestBackups, isSnapshot, type Schedule } from './records.ts';
import { type Activity, isMissed, isOverdue, type Services, withoutRemovedGuests } from './rules.ts';

interface Input extends Pick<NodeContext, 'nodeName'> {
  readonly services: Services;
  readonly omitted: readonly string[];
  readonly now: Millis;
  percentOf(activity: Activity): number | undefined;
}

export function backupsStatus(backups: Backups, input: Input): BackupsStatus | undefined {
  const { services, omitted, nodeName, percentOf } = input;
  const { guests, schedules } = withoutRemovedGuests(backups, services);
  if (schedules.size === 0 && !guests.values().some(hasBackups)) return undefined;
  const named = <T extends { readonly node: number }>(one: T) => ({ ...one, node: nodeName(one.node) });
  return {
    guests: [...services].map(([guest, service]): GuestBackupStatus => {
      const { running: runs, good, failure, damaged } = guests.get(guest) ?? {};
      const run = runs?.find((one) => !isSnapshot(one));
      const running = run && {
        node: nodeName(run.node),
        pid: run.pid,
        since: run.since,
        target: run.target,
        percent: percentOf({ run, guest }) ?? null,
      };
      const [lastGood, lastFailure] = [good ? named(good) : null, failure ? named(failure) : null];
      const noGoodReason = damaged ? 'damaged' : omitted.includes(guest) ? 'omitted' : undefined;
      return {
        guest,
        service,
        running: running ?? null,
        lastGood,
        ...(!good && noGoodReason && { noGoodReason }),
        lastFailure,
      };
    }),
    schedules: [...schedules.values()]
      .map((schedule) => scheduleStatus(schedule, input))
      .sort((a, b) => (a.target < b.target ? -1 : 1)),
  };
}

function hasBackups({ running, good, failure, damaged }: GuestBackups): boolean {
  return (good ?? failure ?? damaged) !== undefined || !running.every(isSnapshot);
}

export function snapshotConditions(
  backups: Backups,
  { services, nodeName, percentOf }: Input,
): readonly Condition[] {
  return [...withoutRemovedGuests(backups, services).guests].flatMap(
    ([guest, { running, snapshotError }]) => {
      if (snapshotError !== undefined)
        return condition('snapshot.failed', { resource: guest, error: snapshotError });
      return running.filter(isSnapshot).map((run) => {
        const facts = { resource: guest, lastNode: nodeName(run.node), since: run.since };
        return condition('snapshot.copying', { ...facts, percent: percentOf({ run, guest }) });
      });
    },
  );
}

function scheduleStatus(schedule: Schedule, { now, nodeName }: Input): BackupScheduleStatus {
  const { run, isRunning, next } = schedule;
  const guests = Object.entries(schedule.guests);
  const failed = guests.filter(([, { error }]) => error !== undefined);
  const onlyDamage =
    schedule.error === undefined && failed.length > 0 && failed.every(([, one]) => one.isDamaged);
  return {
    target: run.target,
    node: nodeName(run.node),
    lastRun: run.since,
    running: isRunning,
    next,
    guests: guests.map(([guest]) => guest),
    failed: failed.map(([guest]) => guest),
    error: failed[0]?.[1].error ?? schedule.error ?? null,
    ...(onlyDamage && { onlyDamage }),
    overdue: guests.flatMap(([guest, entry]) =>
      isMissed(schedule, now) || isOverdue(entry, schedule, now) ? guest : [],
    ),
  };
}

/** A schedule has at most two warnings, regardless of its number of guests. */
export function backupWarnings(status: BackupsStatus | undefined, now: Millis): readonly Condition[] {
  return (status?.schedules ?? []).flatMap((schedule) => {
    const {
      target: resource,
      node: lastNode,
      failed,
      error,
      overdue,
      running,
      onlyDamage = false,
    } = schedule;
    const isSilent = !running && now > schedule.next;
    const age = now - schedule.lastRun;
    return [
      ...(error === null
        ? []
        : [condition('backup.failed', { resource, lastNode, guests: failed, error, onlyDamage })]),
      ...(overdue.length === 0
        ? []
        : [condition('backup.overdue', { resource, lastNode, guests: overdue, age, running, isSilent })]),
    ];
  });
}
