/** Backups run outside the daemon. These are the reports that it receives about them, and what the status shows. */
import * as v from 'valibot';
import {
  count,
  described,
  duration,
  type Fields,
  flag,
  type Infer,
  integer,
  list,
  nullable,
  number,
  object,
  oneOf,
  optional,
  shortText,
  text,
  time,
} from './schema.ts';

/** A target has at most one schedule, so it also identifies the schedule. */
export const backupTarget = described(
  v.message(v.pipe(v.string(), v.maxLength(4_096)), 'must be a string of at most 4096 characters'),
  'Where the backups are stored; credentials are removed before it is recorded',
);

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

export type GuestBackupStatus = Infer<typeof GuestBackupStatus>;
export const GuestBackupStatus = object({
  guest: text(),
  service: text(),
  running: nullable(
    object({
      node: text('The node on which the command runs'),
      pid: integer(),
      since: time(),
      target: text(),
      percent: nullable(number('0 to 100; null while unknown')),
    }),
  ),
  lastGood: nullable(
    object({
      at: time('When the backup started, which is the age of its data'),
      took: duration(),
      node: text(),
      target: text(),
      consistency: optional(text('frozen, crash-consistent or stopped')),
    }),
  ),
  noGoodReason: optional(
    oneOf(['damaged', 'omitted'], 'Why `lastGood` is null, unless the guest has had no backup yet'),
  ),
  lastFailure: nullable(
    object(
      { at: time(), node: text(), target: text(), error: text() },
      'The result of the last backup, if it failed',
    ),
  ),
});

export type BackupScheduleStatus = Infer<typeof BackupScheduleStatus>;
export const BackupScheduleStatus = object({
  target: text(),
  node: text('The node of the last run'),
  lastRun: time('When the last run started'),
  running: flag('That run is still in progress'),
  next: time('The end of the last period in which a node checked the schedule'),
  guests: list(text()),
  failed: list(text(), 'The guests whose last scheduled backup failed'),
  error: nullable(text('Why the first of them failed, or else why the last run failed')),
  onlyDamage: optional(
    flag('No run has failed, but stored backups of the `failed` guests are damaged or missing'),
  ),
  overdue: list(text(), 'The guests whose scheduled backup is overdue'),
});

export type BackupsStatus = Infer<typeof BackupsStatus>;
export const BackupsStatus = object({
  guests: list(GuestBackupStatus, 'All guests in cluster.xml'),
  schedules: list(BackupScheduleStatus),
});
