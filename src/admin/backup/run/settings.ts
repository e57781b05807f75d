/** Combines the options of `picket guest backup` with the stored settings, and validates them. */
import { resolve } from 'node:path';
import { openStore } from '#src/admin/backup/open.ts';
import { RESTIC_PREFIX } from '#src/admin/backup/restic/location.ts';
import { parsePolicy } from '#src/admin/backup/retention/policy.ts';
import { NO_TARGET, parseIncremental, parseRate } from '#src/admin/backup/settings.ts';
import { CliError } from '#src/base/cli-error.ts';
import type { Variables } from '#src/base/environment-file.ts';
import { listed } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { WorkerSettings } from './protocol.ts';

export interface SettingOptions {
  readonly to?: string;
  readonly scratch?: string;
  readonly rate?: string;
  readonly incremental?: string;
  readonly schedule?: string;
  readonly keep?: string;
  readonly after?: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

/** A command with `--to` makes independent full backups by default, because its user may delete them with a script. */
export function runSettings(options: SettingOptions, stored: Variables): WorkerSettings {
  const { TARGET, RATE = '', INCREMENTAL = '' }: Variables = options.to === undefined ? stored : {};
  const {
    to = TARGET,
    rate = RATE,
    incremental = INCREMENTAL,
    scratch = stored['SCRATCH'],
    keep = '',
    dryRun = false,
  } = options;
  if (to === undefined)
    throw new CliError(`${NO_TARGET}. Specify --to, or run: picket guest schedule --to TARGET`, 2);
  return {
    to,
    location: openStore(to).location,
    scratch: scratch ? resolve(scratch) : undefined,
    rate: parseRate(rate),
    incremental: to.startsWith(RESTIC_PREFIX) ? 0 : parseIncremental(incremental, options.after),
    keep: parsePolicy(keep) === undefined ? '' : keep,
    dryRun,
  };
}

/** No names select all guests. */
export function selectGuests(config: ClusterConfig, names: readonly string[]): readonly string[] {
  const all = [...guestsOf(config).keys()];
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined)
    throw new CliError(
      `there is no guest ${unknown} in cluster.xml${all.length === 0 ? '' : `. Its guests are ${listed(all)}`}`,
      2,
    );
  return names.length === 0 ? all : [...new Set(names)];
}
