/** Reads /etc/picket/backup.env, in which 0.3.0 kept the schedule of each node. */
import { existsSync, lstatSync, renameSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseVariables, type Variables } from '#src/base/environment-file.ts';
import { BACKUP_SETTINGS } from '#src/config/backup-recipes.ts';
import { BACKUP_DEFAULTS, KEEP_ALL } from '#src/config/grammar/backup.ts';
import type { BackupConfig } from '#src/config/model.ts';
import type { Environment } from './programs.ts';
import { RESTIC_PREFIX } from './restic/location.ts';
import { TIMER } from './settings.ts';
import { readIfPresent } from './stored-schedule.ts';

/** The link that `systemctl enable` has created. The timer runs without it, so it only marks an active schedule. */
export const TIMER_LINK: string = `/etc/systemd/system/timers.target.wants/${TIMER}`;
const UNIT_NAMES = [
  'TARGET',
  'GUESTS',
  'SCHEDULE',
  'KEEP',
  'INCREMENTAL',
  'RATE',
  'SCRATCH',
  'MOUNTPOINT',
  'AFTER',
];

export interface LegacySettings {
  /** All variables have the kind `value`, so they still name their files. */
  readonly backup: BackupConfig;
  /** Undefined for all guests. */
  readonly guests: readonly string[] | undefined;
}

/** The unit runs in the root directory. */
const absolute = (path: string): string => path && resolve('/', path);

/** A missing setting keeps its old meaning, so nothing is removed or made incremental unasked. */
export function legacySettings(all: Variables, timezone: string): LegacySettings {
  const {
    TARGET = '',
    GUESTS = '',
    SCHEDULE,
    KEEP,
    INCREMENTAL,
    RATE,
    SCRATCH,
    MOUNTPOINT,
    AFTER,
    ...rest
  } = all;
  const names: readonly string[] = GUESTS.match(/[^\s"']+/g) ?? [];
  return {
    backup: {
      to: TARGET.startsWith(RESTIC_PREFIX) ? TARGET : absolute(TARGET),
      enabled: true,
      at: SCHEDULE?.trim() || BACKUP_DEFAULTS.at,
      timezone,
      keep: KEEP?.match(/[^\s,]+/g)?.join() ?? KEEP_ALL,
      incremental: INCREMENTAL || '0',
      rate: RATE ?? '',
      scratch: absolute(SCRATCH ?? ''),
      mountpoint: MOUNTPOINT ?? '',
      after: AFTER?.trim() ?? '',
      variables: Object.entries(rest).flatMap(([name, text]) =>
        text === '' ? [] : { name, kind: 'value', text },
      ),
    },
    guests: names.length === 0 || names.join() === '--all' ? undefined : names,
  };
}

/** Returns undefined unless the schedule is active on this node. */
export function legacyVariables(environment: Environment): Variables | undefined {
  if (lstatSync(TIMER_LINK, { throwIfNoEntry: false }) === undefined) return undefined;
  return withDropIns(parseVariables(readIfPresent(BACKUP_SETTINGS) ?? ''), environment);
}

/** Applies the settings in the unit's environment. Any other variable from a drop-in stays there, because it may be a secret. */
export function withDropIns(own: Variables, unit: Environment): Variables {
  const unchanged = Object.entries(own).filter(([name, text]) => (unit[name] ?? text) === text);
  return Object.fromEntries([
    ...unchanged,
    ...UNIT_NAMES.map((name) => [name, unit[name] ?? own[name] ?? '']),
  ]);
}

/** An edit of a file that no longer has any effect would go unnoticed. Returns whether there was such a file. */
export function retireLegacyFiles(): boolean {
  rmSync(TIMER_LINK, { force: true });
  if (!existsSync(BACKUP_SETTINGS)) return false;
  renameSync(BACKUP_SETTINGS, `${BACKUP_SETTINGS}.migrated`);
  return true;
}
