/** Derives the text of backup.env from the options of `picket guest schedule`. */

import { dirname, resolve } from 'node:path';
import type { Environment } from '#src/apps/backup/programs.ts';
import { RESTIC_PREFIX } from '#src/apps/backup/restic/location.ts';
import { overriding } from '#src/apps/backup/settings.ts';
import { parseVariables, type Variables, withVariables } from '#src/config/environment-file.ts';
import { createFiles } from '#src/host/files.ts';
import { commandFile } from '#src/host/installation.ts';
import { readTextOrEmpty } from '#src/host/ports.ts';
import { CliError } from '../shared/run.ts';
import type { SettingOptions } from './run-settings.ts';

export interface ScheduleOptions extends SettingOptions {
  readonly all?: boolean;
  readonly at?: string;
  readonly off?: boolean;
  readonly yes?: boolean;
}

/** The variables of restic and of its storage clients. */
const RESTIC_VARIABLE = /^(?:(?:RESTIC|RCLONE|AWS|AZURE|B2|GOOGLE|OS|ST)_\w+|(?:HTTPS?|NO)_PROXY)$/i;
/** Those that name a file with a secret. */
export const SECRET_FILES: readonly string[] = [
  'RESTIC_PASSWORD_FILE',
  'RESTIC_REPOSITORY_FILE',
  'GOOGLE_APPLICATION_CREDENTIALS',
];
const TEMPLATE = `${dirname(commandFile('picket'))}/../packaging/backup.env`;
/** As in picket-backup.service. */
export const DEFAULT_SCHEDULE = '02:00';
const DEFAULT_INCREMENTAL = '14';

/** `present` is undefined if no node has the file. A setting without an option is kept. */
export async function settingsText(
  present: string | undefined,
  names: readonly string[],
  { to, all, at, keep, after, rate, scratch, incremental }: ScheduleOptions,
  environment: Environment,
): Promise<string> {
  if (present === undefined && !to)
    throw new CliError('the cluster has no schedule yet. Specify its target with --to', 2);
  const isRestic = (to ?? parseVariables(present ?? '')['TARGET'])?.startsWith(RESTIC_PREFIX) === true;
  if (isRestic && Number(incremental) > 0)
    throw new CliError('--incremental requires a directory, because restic does its own deduplication', 2);
  const changes = {
    TARGET: to && (isRestic ? to : resolve(to)),
    GUESTS: all === true ? '--all' : names.join(' ') || undefined,
    SCHEDULE: at === '' ? DEFAULT_SCHEDULE : at,
    KEEP: keep,
    AFTER: after,
    RATE: rate,
    SCRATCH: scratch && resolve(scratch),
    // An existing schedule keeps making full backups, which its operator may delete with a script.
    INCREMENTAL: incremental ?? (present === undefined && !isRestic ? DEFAULT_INCREMENTAL : undefined),
    ...(isRestic && to !== undefined && overriding(resticVariables(environment))),
  };
  return withVariables(
    present ?? (await readTextOrEmpty(createFiles(), TEMPLATE)),
    Object.fromEntries(Object.entries(changes).filter(([, value]) => value !== undefined)) as Variables,
  );
}

function resticVariables(environment: Environment): Environment {
  return Object.fromEntries(
    Object.entries(environment)
      .filter(([name]) => RESTIC_VARIABLE.test(name))
      .map(([name, value]) => [name, value && SECRET_FILES.includes(name) ? resolve(value) : value]),
  );
}
