/** The settings in /etc/picket/backup.env, which the schedule and the manual commands share. */
import { readFileSync } from 'node:fs';
import { BACKUP_SETTINGS, isUnsafeRetention } from '#src/config/backup-recipes.ts';
import { parseVariables, type Variables } from '#src/config/environment-file.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { errorMessage } from '#src/host/ports.ts';
import { fail } from '../storage/node.ts';
import { parseSize } from '../storage/values.ts';
import type { Environment } from './programs.ts';

export const TIMER = 'picket-backup.timer';
export const SERVICE = 'picket-backup.service';
export const NO_TARGET: string = `no backup target is specified, and ${BACKUP_SETTINGS} has none on this node`;
/** restic accepts only one variable of each group. */
export const PASSWORDS: readonly string[] = [
  'RESTIC_PASSWORD_FILE',
  'RESTIC_PASSWORD_COMMAND',
  'RESTIC_PASSWORD',
];
const REPOSITORIES = ['RESTIC_REPOSITORY', 'RESTIC_REPOSITORY_FILE'];
const LONGEST_CHAIN = 100;

/** A missing file has no settings. */
export function readSettings(): Variables {
  try {
    return parseVariables(readFileSync(BACKUP_SETTINGS, 'utf8'));
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return {};
    throw hostError(error, `read ${BACKUP_SETTINGS}`);
  }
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
    return fail(`"${text}" is not a valid value for --rate (RATE). ${errorMessage(error)}`);
  }
}

/** `after` is the command that follows the backups. */
export function parseIncremental(text: string, after = ''): number {
  if (!/^\d*$/.test(text) || Number(text) > LONGEST_CHAIN)
    fail(
      `"${text}" is not a valid value for --incremental (INCREMENTAL). Specify the number of incremental backups after each full one, from 0 to ${LONGEST_CHAIN}`,
    );
  if (Number(text) > 0 && isUnsafeRetention(after))
    fail(
      'the command of --after (AFTER) deletes old backups, which incremental backups require. Replace it with --keep (KEEP)',
    );
  return Number(text);
}
