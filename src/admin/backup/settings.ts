/** The settings that the schedule and the manual commands share, as the environment of a run. */
import { parseVariables, type Variables } from '#src/base/environment-file.ts';
import { errorMessage } from '#src/base/ports.ts';
import { BACKUP_SETTINGS, isUnsafeRetention } from '#src/config/backup-recipes.ts';
import { KEEP_ALL, LONGEST_CHAIN } from '#src/config/grammar/backup.ts';
import type { BackupConfig } from '#src/config/model.ts';
import { fail } from '../storage/node.ts';
import { parseSize } from '../storage/values.ts';
import type { Environment } from './programs.ts';
import { withTimeZone } from './schedule.ts';
import { readIfPresent, storedSchedule, temporaryCopy } from './stored-schedule.ts';

export const TIMER = 'picket-backup.timer';
export const SERVICE = 'picket-backup.service';
export const NO_TARGET = 'no backup target is specified, and the cluster has no schedule';
/** restic accepts only one variable of each group. */
export const PASSWORDS: readonly string[] = [
  'RESTIC_PASSWORD_FILE',
  'RESTIC_PASSWORD_COMMAND',
  'RESTIC_PASSWORD',
];
const REPOSITORIES = ['RESTIC_REPOSITORY', 'RESTIC_REPOSITORY_FILE'];

/** backup.env applies until its schedule has been moved to cluster.xml. */
export function readSettings(): Variables {
  const backup = storedSchedule();
  return backup === undefined ? parseVariables(readIfPresent(BACKUP_SETTINGS) ?? '') : environmentOf(backup);
}

/** The command of `after` may use any of these names. */
export function environmentOf(backup: BackupConfig): Variables {
  const variables = backup.variables.map(
    ({ name, kind, text }) => [name, kind === 'secret_content' ? temporaryCopy(text) : text] as const,
  );
  return {
    ...overriding(Object.fromEntries(variables)),
    TARGET: backup.to,
    SCHEDULE: withTimeZone(backup.at, backup.timezone),
    KEEP: backup.keep === KEEP_ALL ? '' : backup.keep,
    INCREMENTAL: backup.incremental,
    RATE: backup.rate,
    SCRATCH: backup.scratch,
    MOUNTPOINT: backup.mountpoint,
    AFTER: backup.after,
  };
}

export function configuredTarget(): string {
  return (
    readSettings()['TARGET'] || fail(`${NO_TARGET}. Specify one, or run: picket guest schedule --to TARGET`)
  );
}

/** Returns undefined for a restic repository on a server. */
export function localPath(location: string): string | undefined {
  return /^(?:restic:(?:local:)?)?(\/.*)/s.exec(location)?.[1];
}

export function configuredScratch(): string | undefined {
  return readSettings()['SCRATCH'] || undefined;
}

/** Adds empty values for the alternatives to the variables that are set, so that the result can override other settings. */
export function overriding<T extends Environment>(variables: T): T {
  const cleared = [PASSWORDS, REPOSITORIES].filter((group) => group.some((name) => variables[name])).flat();
  return { ...Object.fromEntries(cleared.map((name) => [name, ''])), ...variables };
}

/** The settings apply unless the operator has specified both a repository and its password. */
export function resticEnvironment(
  repository: string,
  environment: Environment,
  settings: () => Variables = readSettings,
): Environment {
  const has = (group: readonly string[]): boolean => group.some((name) => environment[name]);
  if (has(PASSWORDS) && (repository !== '' || has(REPOSITORIES))) return environment;
  return { ...settings(), ...overriding(environment) };
}

/** Returns bytes per second, or undefined for no limit. */
export function parseRate(text: string): number | undefined {
  if (text === '' || text === '0') return undefined;
  try {
    return parseSize(text.replace(/\/s$/, ''));
  } catch (error) {
    return fail(`"${text}" is not a valid value for --rate. ${errorMessage(error)}`);
  }
}

/** `after` is the command that follows the backups. */
export function parseIncremental(text: string, after = ''): number {
  if (!/^\d*$/.test(text) || Number(text) > LONGEST_CHAIN)
    fail(
      `"${text}" is not a valid value for --incremental. Specify the number of incremental backups after each full one, from 0 to ${LONGEST_CHAIN}`,
    );
  if (Number(text) > 0 && isUnsafeRetention(after))
    fail(
      'the command of --after deletes old backups, which incremental backups require. Replace it with --keep',
    );
  return Number(text);
}
