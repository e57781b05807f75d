/** `picket guest backup`: backs up guests one after another. A failure does not affect the remaining guests. */
import type { ControlClient } from '#src/api/client.ts';
import { retryTemporary } from '#src/api/client-error.ts';
import { runAfterCommand } from '#src/apps/backup/after-command.ts';
import {
  type CaptureDeps,
  type Captured,
  captureGuest,
  previewBackup,
} from '#src/apps/backup/capture/capture.ts';
import { openStore } from '#src/apps/backup/open.ts';
import { createBackupReporter, reportMisconfigured } from '#src/apps/backup/reporter.ts';
import { restoreCommand } from '#src/apps/backup/restore/repetition.ts';
import { applyRetention } from '#src/apps/backup/retention/apply.ts';
import { parsePolicy } from '#src/apps/backup/retention/policy.ts';
import { currentPeriod } from '#src/apps/backup/schedule.ts';
import { sizeText } from '#src/apps/storage/values.ts';
import { listed } from '#src/conditions/format.ts';
import { isUnsafeRetention } from '#src/config/backup-recipes.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { errorMessage } from '#src/host/ports.ts';
import { good } from '../setup/change.ts';
import { CliError } from '../shared/run.ts';
import { print, printError } from '../shared/terminal.ts';
import { connectTo } from './helper-login.ts';

export interface BackupOptions {
  readonly all?: boolean;
  readonly to: string;
  readonly scratch?: string;
  readonly rate?: number;
  readonly incremental?: number;
  readonly schedule?: string;
  readonly keep?: string;
  readonly after?: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

type Result = { readonly guest: string } & (
  | ({ readonly ok: true } & Captured)
  | { readonly ok: false; readonly error: string }
);

export async function backUpGuests(
  client: ControlClient,
  names: readonly string[],
  options: BackupOptions,
): Promise<number> {
  if (process.getuid?.() !== 0) throw new CliError('this command must be run as root');
  const { scratch, rate, incremental = 0, schedule, after, dryRun = false, json = false } = options;
  const readConfig: CaptureDeps['readConfig'] = async () => {
    const { text } = await client.config.show();
    return { text, config: good(text) };
  };
  const { config, text: configText } = await readConfig();
  for (const { name, args } of heldGuests(configText))
    if ((names.length === 0 || names.includes(name)) && !guestsOf(config).has(name))
      printError(
        `Warning: ${name} is not backed up, because its rollback has not finished. If that was interrupted, run: ${restoreCommand(args)}`,
      );
  const { period, store, policy } = await readSettings(options).catch(async (error: unknown) => {
    if (schedule !== undefined && !dryRun) await reportMisconfigured(client, error);
    throw error;
  });
  const warn = (text: string): void => printError(`Warning: ${text}`);
  if (isUnsafeRetention(after ?? ''))
    warn(
      'the command of --after also deletes the backups of any other cluster that uses this target. Replace it with --keep, or with KEEP in /etc/picket/backup.env',
    );
  const reporter = createBackupReporter(client, {
    target: store.location,
    warn,
  });
  const interrupted = interruption();

  async function backUp(guest: string): Promise<Result> {
    const report = (line: string): void => printError(`${guest}: ${line}`);
    const deps = {
      client,
      clock: createClock(),
      readConfig,
      connect: connectTo,
      scratch,
      rate,
      incremental,
      report,
      interrupted,
    };
    try {
      interrupted.throwIfAborted();
      const captured = await (dryRun
        ? previewBackup(deps, guest)
        : reporter.guest(guest, (progress) => captureGuest(deps, guest, store, progress)));
      for (const warning of captured.warnings) report(`warning: ${warning}`);
      if (!json) print(summary(guest, captured));
      return { guest, ok: true, ...captured };
    } catch (error) {
      report(`backup failed: ${errorMessage(error)}`);
      return { guest, ok: false, error: errorMessage(error) };
    }
  }

  const results: Result[] = [];
  const failed = (): readonly string[] => results.filter(({ ok }) => !ok).map(({ guest }) => guest);
  const failures = (): string =>
    `${failed().length} of ${results.length} backups failed: ${listed(failed())}`;
  let removed: readonly string[] = [];

  async function finish(guests: readonly string[]): Promise<void> {
    // A run without results repeats a removal that has failed.
    const saved = results.length === 0 ? guests.map((guest) => ({ guest })) : results.filter((one) => one.ok);
    try {
      if (policy === undefined || saved.length === 0 || interrupted.aborted) return;
      const status = await retryTemporary(createClock(), () => client.status(), interrupted);
      removed = await applyRetention(store, policy, saved, { status, dryRun, warn, signal: interrupted });
      for (const source of json ? [] : removed) print(`${dryRun ? 'Would remove' : 'Removed'} ${source}`);
    } finally {
      if (after && !dryRun) await runAfterCommand(after, results, interrupted);
    }
  }

  if (period === undefined || dryRun) {
    for (const guest of selectGuests(config, names)) results.push(await backUp(guest));
    if (results.length === 0 && !json) print('The cluster has no guests');
    if (results.length > 1 && failed().length > 0 && !json) printError(failures());
    await finish([]);
  } else {
    const guests = selectGuests(config, []).filter((guest) => names.length === 0 || names.includes(guest));
    const { turn, message } = await reporter.scheduled({ ...period, guests }, async (due) => {
      for (const guest of due) results.push(await backUp(guest));
      await finish(guests);
      if (failed().length > 0) throw new CliError(failures());
      // The name of a removed guest is an error, but must not prevent the backups of the others.
      selectGuests(config, names);
    });
    if (turn === 'taken' && !json) print(`No backup is due: ${message}`);
  }
  const ok = failed().length === 0;
  if (json)
    print(
      JSON.stringify({ ok, dryRun, target: store.location, guests: results, ...(policy && { removed }) }),
    );
  return ok ? 0 : 1;
}

async function readSettings({ schedule, to, keep = '' }: BackupOptions) {
  const period = schedule === undefined ? undefined : await currentPeriod(schedule, createClock().wall());
  return { period, store: openStore(to), policy: parsePolicy(keep) };
}

/** No names select all guests. */
function selectGuests(config: ClusterConfig, names: readonly string[]): readonly string[] {
  const all = [...guestsOf(config).keys()];
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined)
    throw new CliError(
      `there is no guest ${unknown} in cluster.xml${all.length === 0 ? '' : `. Its guests are ${listed(all)}`}`,
      2,
    );
  return names.length === 0 ? all : [...new Set(names)];
}

/** The first signal lets the store remove the incomplete backup. A second one terminates the command. */
function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.once(signal, () => controller.abort(new CliError('the backup was interrupted')));
  return controller.signal;
}

function summary(guest: string, { source, node, consistency, disks }: Captured): string {
  const sizes = listed(disks.map(({ target, virtualSize }) => `${target} (${sizeText(virtualSize)})`));
  return source === undefined
    ? `Would back up ${guest} from ${node} (${consistency}): ${sizes}`
    : `Backed up ${guest} (${consistency}) to ${source}`;
}
