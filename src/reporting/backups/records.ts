/**
 * The ledger records of backups: one for each guest, and one for the schedule of each target. Earlier releases pass them
 * on unchanged. An empty record replaces a removed one while a node is absent, so that the node cannot bring it back.
 */
import { SNAPSHOT_TARGET } from '#src/api/types/backups.ts';
import { flag, type Infer, list, number, object, optional, record, text } from '#src/api/types/schema.ts';
import { BackupRun } from '#src/cluster/base/backup-update.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { BACKUP_SCHEDULE, GUEST_BACKUPS } from '#src/cluster/ledger/reporting-keys.ts';
import type { Ledger } from '#src/membership/types.ts';

export type GuestBackups = Infer<typeof GuestBackups>;
const GuestBackups = object({
  service: text(),
  running: list(BackupRun),
  /** `at` is the start of the backup. */
  good: optional(
    object({ at: number(), took: number(), node: number(), target: text(), consistency: optional(text()) }),
  ),
  /** Removed by the next good backup. */
  failure: optional(object({ at: number(), node: number(), target: text(), error: text() })),
  /** Why the copy of the guest's snapshot has failed. Removed with the snapshot, or by the next one. */
  snapshotError: optional(text()),
  /** The IDs of the damaged backups that have been reported, with the most recent report last. */
  damaged: optional(list(text())),
});

export type ScheduledGuest = Infer<typeof ScheduledGuest>;
const ScheduledGuest = object({
  /** When the guest becomes overdue. */
  deadline: number(),
  /** The start of the last period in which the guest was backed up. */
  goodFor: optional(number()),
  error: optional(text()),
  /** The error is only that of a stored backup, so any new backup in the target clears it. */
  isDamaged: optional(flag()),
});

export type Schedule = Infer<typeof Schedule>;
const Schedule = object({
  start: number(),
  next: number(),
  /** The time from `next` until a timer should start the run, if that is known. */
  delay: optional(number()),
  /** The last run. */
  run: BackupRun,
  isRunning: flag(),
  /** Why the last completed run failed. It is kept during a retry, so that the warning does not flap. */
  error: optional(text()),
  guests: record(ScheduledGuest),
});

/** The records by guest and by target. */
export interface Backups {
  readonly guests: ReadonlyMap<string, GuestBackups>;
  readonly schedules: ReadonlyMap<string, Schedule>;
}

export function readBackups(ledger: Ledger): Backups {
  const guests = new Map<string, GuestBackups>();
  const schedules = new Map<string, Schedule>();
  for (const { key, value } of ledger.values()) {
    if (key.startsWith(GUEST_BACKUPS) && conforms(GuestBackups, value))
      guests.set(key.slice(GUEST_BACKUPS.length), value);
    if (key.startsWith(BACKUP_SCHEDULE) && conforms(Schedule, value))
      schedules.set(key.slice(BACKUP_SCHEDULE.length), value);
  }
  return { guests, schedules };
}

export function isSnapshot({ target }: BackupRun): boolean {
  return target === SNAPSHOT_TARGET;
}

export function backupValues({ guests, schedules }: Backups): ReadonlyMap<string, unknown> {
  return new Map<string, unknown>([
    ...[...guests].map(([guest, value]) => [GUEST_BACKUPS + guest, value] as const),
    ...[...schedules].map(([target, value]) => [BACKUP_SCHEDULE + target, value] as const),
  ]);
}
