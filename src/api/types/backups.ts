/** Backups run outside the daemon. These are the reports that it receives about them, and what the status shows. */
import * as v from 'valibot';
import {
  count,
  described,
  duration,
  type Fields,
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

export const scheduleName = described(
  v.message(
    v.pipe(v.string(), v.regex(/^\w[\w.-]{0,63}$/)),
    'must be a schedule name of 1 to 64 letters, digits, underscores, dots and hyphens',
  ),
  'Name of the schedule',
);

const command = {
  target: text('Where the backups are stored; credentials are removed before it is recorded'),
  pid: count('The process on this node that performs the backup'),
  startTicks: count('Its start time (field 22 of /proc/PID/stat)'),
};

export type BackupClaim = Fields<typeof backupClaimFields>;
export const backupClaimFields = {
  schedule: scheduleName,
  every: described(
    v.message(v.pipe(v.number(), v.integer(), v.minValue(60_000)), 'must be at least 60000 (one minute)'),
    'The longest interval between two runs, in ms',
  ),
  due: optional(count('When this run became due, in ms since 1970; by default, half an interval ago')),
  guests: list(shortText(), 'The guests that the run backs up'),
  ...command,
};

export type BackupTurn = Infer<typeof BackupTurn>;
export const BackupTurn = object({
  turn: oneOf(
    ['granted', 'taken', 'unrecorded'],
    '`taken`: skip this run. `unrecorded`: the cluster cannot record the claim now, so run the backup anyway.',
  ),
  message: text(),
});

export type BackupReport = Fields<typeof backupReportFields>;
export const backupReportFields = {
  guest: optional(shortText('Name of the guest; absent for the result of a whole scheduled run')),
  schedule: optional(scheduleName),
  state: oneOf(['running', 'done', 'failed']),
  ...command,
  percent: optional(count('With `running`: the progress', 100)),
  consistency: optional(shortText('With `done`: frozen, crash-consistent or stopped')),
  error: optional(text('With `failed`: the cause; credentials in URLs are removed')),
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
      schedule: optional(text('Absent for a manual backup')),
      percent: nullable(number('0 to 100; null while unknown')),
    }),
  ),
  lastGood: nullable(
    object({
      at: time('When the backup started, which is the age of its data'),
      took: duration(),
      target: text(),
      consistency: optional(text('frozen, crash-consistent or stopped')),
    }),
  ),
  lastFailure: nullable(
    object(
      { at: time(), target: text(), schedule: optional(text('Absent for a manual backup')), error: text() },
      'The result of the last backup, if it failed',
    ),
  ),
});

export type BackupScheduleStatus = Infer<typeof BackupScheduleStatus>;
export const BackupScheduleStatus = object({
  name: text(),
  every: duration('The longest interval between two runs'),
  target: text(),
  node: text('The node of the last run'),
  lastRun: time('When the last run started'),
  guests: list(text()),
  failed: list(text(), 'The guests whose last backup by this schedule failed'),
  overdue: list(text(), 'The guests that have had no good backup on this target for 1.5 intervals'),
});

export type BackupsStatus = Infer<typeof BackupsStatus>;
export const BackupsStatus = object({
  guests: list(GuestBackupStatus, 'All guests in cluster.xml'),
  schedules: list(BackupScheduleStatus),
});
