/** Backups run outside the daemon. These are the reports that it receives about them, and what the status shows. */
import * as v from 'valibot';
import {
  count,
  described,
  type Fields,
  flag,
  type Infer,
  list,
  object,
  oneOf,
  optional,
  shortText,
  text,
} from './schema.ts';

/** A target has at most one schedule, so it also identifies the schedule. */
export const backupTarget = described(
  v.message(v.pipe(v.string(), v.maxLength(4_096)), 'must be a string of at most 4096 characters'),
  'Where the backups are stored; credentials are removed before it is recorded',
);

/** The copy of a snapshot is reported like a backup with this target. */
export const SNAPSHOT_TARGET = 'snapshot';

export const backupError = text('The cause of a failure; credentials in URLs are removed');

const command = {
  target: backupTarget,
  pid: count('The process on this node that performs the backup'),
  startTicks: count('Its start time (field 22 of /proc/PID/stat)'),
  since: count('When the backup or the scheduled run started, in ms since 1970'),
};

export type BackupClaim = Fields<typeof backupClaimFields>;
export const backupClaimFields = {
  ...command,
  start: count('The latest time at which the schedule was due, in ms since 1970'),
  next: count('The next time at which it is due'),
  delay: optional(
    count(
      'The ms from `next` until a timer starts the run. If set, a run that does not start is overdue within minutes',
    ),
  ),
  guests: list(shortText(), 'All guests that the schedule includes'),
  problem: optional(text('A fault of the settings that does not prevent the run, but causes a warning')),
};

export type BackupDamage = Infer<typeof BackupDamage>;
export const BackupDamage = object(
  {
    ids: list(shortText(), 'Identifies each damaged backup, so that it raises only one alert'),
    isNewest: flag('The newest backup of the guest in the target is damaged or missing'),
  },
  'With `failed`: the failure is that stored backups cannot be restored',
);

export type BackupReport = Fields<typeof backupReportFields>;
export const backupReportFields = {
  guest: optional(shortText('Name of the guest; absent for the result of a whole scheduled run')),
  state: oneOf(['running', 'done', 'failed']),
  ...command,
  percent: optional(count('With `running`: the progress', 100)),
  consistency: optional(shortText('With `done`: frozen, crash-consistent or stopped')),
  error: optional(backupError),
  damage: optional(BackupDamage),
};
