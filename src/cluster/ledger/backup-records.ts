/**
 * The ledger records of backups: one for each guest, and one for the schedule of each target. Earlier releases pass them
 * on unchanged. An empty record replaces a removed one while a node is absent, so that the node cannot bring it back.
 */
import { flag, type Infer, list, number, object, optional, record, text } from '#src/api/types/schema.ts';
import { BackupRun } from '#src/cluster/base/backup-update.ts';
import { conforms } from '#src/cluster/base/validation.ts';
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
});

export type ScheduledGuest = Infer<typeof ScheduledGuest>;
const ScheduledGuest = object({
  /** When the guest becomes overdue. */
  deadline: number(),
  /** The start of the last period in which the guest was backed up. */
  goodFor: optional(number()),
  error: optional(text()),
});

export type Schedule = Infer<typeof Schedule>;
const Schedule = object({
  start: number(),
  next: number(),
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

const GUEST = 'backup:';
const SCHEDULE = 'backup-schedule:';

/** The random ID distinguishes this cluster's backups. Names are not unique, and keys and nodes can be replaced. */
export const CLUSTER_ID = 'cluster-id';
const ClusterId = object({ id: text() });

export function readClusterId(ledger: Ledger): string | undefined {
  const value = ledger.get(CLUSTER_ID)?.value;
  return conforms(ClusterId, value) ? value.id : undefined;
}

export function isBackupKey(key: string): boolean {
  return key.startsWith(GUEST) || key.startsWith(SCHEDULE);
}

export function readBackups(ledger: Ledger): Backups {
  const guests = new Map<string, GuestBackups>();
  const schedules = new Map<string, Schedule>();
  for (const { key, value } of ledger.values()) {
    if (key.startsWith(GUEST) && conforms(GuestBackups, value)) guests.set(key.slice(GUEST.length), value);
    if (key.startsWith(SCHEDULE) && conforms(Schedule, value))
      schedules.set(key.slice(SCHEDULE.length), value);
  }
  return { guests, schedules };
}

export function backupValues({ guests, schedules }: Backups): ReadonlyMap<string, unknown> {
  return new Map<string, unknown>([
    ...[...guests].map(([guest, value]) => [GUEST + guest, value] as const),
    ...[...schedules].map(([target, value]) => [SCHEDULE + target, value] as const),
  ]);
}
