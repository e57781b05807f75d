/** Derives `<backup>` and the omitted guests from the options of `picket guest schedule`. */
import { resolve } from 'node:path';
import { fail, type Node, readAll } from '#src/admin/storage/node.ts';
import { CliError } from '#src/base/cli-error.ts';
import { listed } from '#src/conditions/format.ts';
import { isSecretVariable } from '#src/config/backup.ts';
import { BACKUP_DEFAULTS, KEEP_ALL } from '#src/config/grammar/backup.ts';
import type { BackupConfig, BackupVariable, ClusterConfig } from '#src/config/model.ts';
import { publicTarget } from '#src/config/secrets/backup-credentials.ts';
import type { Environment } from './programs.ts';
import { RESTIC_PREFIX } from './restic/location.ts';
import { type SettingOptions, selectGuests } from './run/settings.ts';
import { overriding, PASSWORDS } from './settings.ts';

export interface ScheduleOptions extends SettingOptions {
  readonly all?: boolean;
  readonly except?: readonly string[];
  readonly at?: string;
  readonly off?: boolean;
  readonly yes?: boolean;
}

/** The variables of restic and of its storage clients. */
const RESTIC_VARIABLE = /^(?:(?:RESTIC|RCLONE|AWS|AZURE|B2|GOOGLE|OS|ST)_\w+|(?:HTTPS?|NO)_PROXY)$/i;
/** Those that name a file with a secret. */
const SECRET_FILES: readonly string[] = [
  'RESTIC_PASSWORD_FILE',
  'RESTIC_REPOSITORY_FILE',
  'RESTIC_TLS_CLIENT_CERT',
  'AWS_SHARED_CREDENTIALS_FILE',
  'GOOGLE_APPLICATION_CREDENTIALS',
];
/** Any other variable is treated as a secret. */
const PUBLIC_VARIABLE = /^(?:RESTIC_(?:REPOSITORY|COMPRESSION)|PATH|HOME|\w+(?:_REGION|_PROFILE|_FILE|DIR))$/;
const USUAL_PASSWORD_FILE = '/etc/picket/restic-password';

/** A setting without an option is kept. `timezone` is that of a new schedule. */
export function changedSettings(
  present: BackupConfig | undefined,
  { to, at, keep, after, rate, scratch, incremental, off }: ScheduleOptions,
  environment: Environment,
  timezone: string,
): BackupConfig {
  const target = to ? (to.startsWith(RESTIC_PREFIX) ? to : resolve(to)) : present?.to;
  if (target === undefined)
    throw new CliError('the cluster has no schedule yet. Specify its target with --to', 2);
  const isRestic = target.startsWith(RESTIC_PREFIX);
  if (isRestic && Number(incremental) > 0)
    throw new CliError('--incremental requires a directory, because restic does its own deduplication', 2);
  const base = present ?? { ...BACKUP_DEFAULTS, timezone, variables: [] };
  const changed = (given: string | undefined, earlier: string, empty = ''): string =>
    given === undefined ? earlier : given.trim() || empty;
  return {
    to: target,
    enabled: off !== true,
    at: changed(at, base.at, BACKUP_DEFAULTS.at),
    timezone: base.timezone,
    keep: changed(keep, base.keep, KEEP_ALL),
    incremental: changed(incremental, base.incremental, '0'),
    rate: changed(rate, base.rate),
    scratch: changed(scratch && resolve(scratch), base.scratch),
    mountpoint: target === present?.to ? base.mountpoint : '',
    after: changed(after, base.after),
    variables: isRestic && to ? withResticVariables(base.variables, environment) : base.variables,
  };
}

function withResticVariables(
  present: readonly BackupVariable[],
  environment: Environment,
): readonly BackupVariable[] {
  const own = Object.entries(environment).filter(([name]) => RESTIC_VARIABLE.test(name));
  const all = new Map(present.map((one) => [one.name, one]));
  for (const [name, text] of Object.entries(overriding(Object.fromEntries(own))))
    if (text)
      all.set(name, { name, kind: 'value', text: SECRET_FILES.includes(name) ? resolve(text) : text });
    else all.delete(name);
  const usual = { name: 'RESTIC_PASSWORD_FILE', kind: 'value', text: USUAL_PASSWORD_FILE } as const;
  return [...all.values(), ...(PASSWORDS.some((name) => all.has(name)) ? [] : [usual])];
}

/**
 * Marks the secrets among the variables that cluster.xml does not have yet, and replaces the paths of secret files with
 * their contents, so that a new host needs no files.
 */
export async function withSecrets(
  backup: BackupConfig,
  { backup: stored }: Pick<ClusterConfig, 'backup'>,
  nodes: readonly Node[],
): Promise<BackupConfig> {
  const variables: BackupVariable[] = [];
  for (const variable of backup.variables) {
    const { name, text } = variable;
    if (stored?.variables.includes(variable)) variables.push(variable);
    else if (SECRET_FILES.includes(name) && !(await isInMemory(nodes, text))) {
      let content: Buffer | undefined;
      for (const node of nodes) content ??= await readAll(node, text);
      if (content !== undefined)
        variables.push({ name, kind: 'secret_content', text: content.toString('base64') });
      // The template of backup.env named a password file for every target.
      else if (backup.to.startsWith(RESTIC_PREFIX))
        fail(
          `${text} does not exist on any node. Create it as described under "Back up to restic" in docs/backup.md`,
        );
    } else {
      const isPublic = PUBLIC_VARIABLE.test(name) && !isSecretVariable(name) && publicTarget(text) === text;
      variables.push({ name, kind: isPublic ? 'value' : 'secret', text });
    }
  }
  return { ...backup, variables };
}

/** systemd decrypts a unit's credentials to /run, so that they are on no disk. cluster.xml keeps only the path of such a file. */
async function isInMemory(nodes: readonly Node[], path: string): Promise<boolean> {
  for (const node of nodes)
    if ((await node.run(['realpath', '-m', '--', path])).startsWith('/run/')) return true;
  return false;
}

/** Names never omit a guest, because an operator may expect them to add a second schedule. */
export function guestsToOmit(
  config: ClusterConfig,
  present: readonly string[],
  names: readonly string[],
  { all, except }: ScheduleOptions,
): readonly string[] {
  if (except !== undefined) return selectGuests(config, except);
  if (names.length === 0) return all === true ? [] : present;
  const named = selectGuests(config, names);
  const others = selectGuests(config, []).filter((guest) => !named.includes(guest));
  const dropped = others.filter((guest) => !present.includes(guest));
  if (dropped.length > 0)
    throw new CliError(
      `the cluster has one schedule, so this would end the backups of ${listed(dropped)}. To change it for all guests, omit the names. To omit guests, replace the names with: ${others.map((guest) => `--except ${guest}`).join(' ')}`,
      2,
    );
  return others;
}
