/** `picket guest backup`. The failure of one guest does not affect the others. */
import { runAfterCommand } from '#src/admin/backup/after-command.ts';
import type { Captured } from '#src/admin/backup/capture/capture.ts';
import { openWorker } from '#src/admin/backup/helper-login.ts';
import { createBackupReporter, reportMisconfigured } from '#src/admin/backup/reporter.ts';
import { restoreCommand } from '#src/admin/backup/restore/repetition.ts';
import { pruneOn, whenTargetHangs } from '#src/admin/backup/run/conclusion.ts';
import { distribute, type SaveGuest } from '#src/admin/backup/run/distribution.ts';
import { runSettings, type SettingOptions, selectGuests } from '#src/admin/backup/run/settings.ts';
import { isPackagedUnit, markReporting } from '#src/admin/backup/run/unit-result.ts';
import type { Listener, Worker } from '#src/admin/backup/run/worker.ts';
import { createWorkers } from '#src/admin/backup/run/workers.ts';
import { currentPeriod, timerDelay } from '#src/admin/backup/schedule.ts';
import { readSettings, SERVICE } from '#src/admin/backup/settings.ts';
import { createSourcePorts } from '#src/admin/backup/source/ports.ts';
import { removeOldScratch } from '#src/admin/backup/source/scratch.ts';
import { VERIFICATION_SHARE } from '#src/admin/backup/verification/rotation.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { fail } from '#src/admin/storage/node.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import type { ControlClient } from '#src/api/client.ts';
import { retryTemporary } from '#src/api/client-error.ts';
import { errorMessage } from '#src/base/ports.ts';
import { listed } from '#src/conditions/format.ts';
import { omittedGuests } from '#src/config/backup.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { guestsOf } from '#src/config/guests.ts';
import { createClock } from '#src/host/clock.ts';
import { errorCode } from '#src/host/host-error.ts';
import { CliError } from '../shared/run.ts';
import { socketPath } from '../shared/socket-path.ts';
import { print, printError, printJson, warn } from '../shared/terminal.ts';

export interface BackupOptions extends SettingOptions {
  readonly all?: boolean;
  readonly socket?: string;
  /** The run is that of `<backup>`, which omits the guests with `backup="no"`. */
  readonly isClusterSchedule?: boolean;
  /** A fault of the settings that does not prevent the run. */
  readonly problem?: string | undefined;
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
  const { schedule, after, isClusterSchedule, problem, dryRun = false, json = false } = options;
  const { text: configText } = await client.config.show();
  const config = good(configText);
  for (const { name, args } of heldGuests(configText))
    if ((names.length === 0 || names.includes(name)) && !guestsOf(config).has(name))
      warn(
        `${name} is not backed up, because its rollback has not finished. If that was interrupted, run: ${restoreCommand(args)}`,
      );
  const { period, settings } = await settingsOf(options).catch(async (error: unknown) => {
    if (schedule !== undefined && !dryRun) await reportMisconfigured(client, error);
    throw error;
  });
  const { location: target, keep } = settings;
  const reporter = createBackupReporter(client, { target, warn });
  const interrupted = interruption();
  const clock = createClock();
  const readStatus = () => retryTemporary(clock, () => client.status(), interrupted);
  const status = await readStatus();
  const isUnit = isPackagedUnit(process.env);
  using workers = createWorkers(async (name) => {
    const node = config.nodes.find((one) => one.name === name);
    const socket = socketPath(options.socket);
    const worker =
      node && (await openWorker(node, await readStatus(), settings, socket, config.replicationLink));
    if (worker === undefined)
      warn(
        `${name} has an older version of Picket, lacks this schedule, or depends on a drop-in of ${SERVICE}, so ${status.node} reads its guests over the network`,
      );
    return worker;
  }, interrupted);
  const localWorker = async (): Promise<Worker> =>
    (await workers.on(status.node)) ?? fail('the backup settings have changed. Run the command again');

  const saveHere: SaveGuest = (guest, line) => {
    const save = async (listener: Listener) =>
      (await localWorker()).call('save', { guest }, listener) as Promise<Captured>;
    return dryRun ? save({ line }) : reporter.guest(guest, (progress) => save({ line, progress }));
  };

  /** A stricter policy must be able to free a full target. It keeps the newest good backup of these guests. */
  const lackingSpace: string[] = [];

  async function backUp(guest: string, save: SaveGuest): Promise<Result> {
    const report = (line: string): void => printError(`${guest}: ${line}`);
    try {
      interrupted.throwIfAborted();
      const captured = await save(guest, report);
      for (const warning of captured.warnings) report(`warning: ${warning}`);
      if (!json) print(summary(guest, captured));
      return { guest, ok: true, ...captured };
    } catch (error) {
      if (errorCode(error) === 'ENOSPC') lackingSpace.push(guest);
      report(`backup failed: ${errorMessage(error)}`);
      return { guest, ok: false, error: errorMessage(error) };
    }
  }

  const results: Result[] = [];
  const failed = (): readonly string[] => results.filter(({ ok }) => !ok).map(({ guest }) => guest);
  const failures = (): string =>
    `${failed().length} of ${results.length} backups failed: ${listed(failed())}`;
  const removed: string[] = [];
  function onRemoved(source: string): void {
    removed.push(source);
    if (!json) print(`${dryRun ? 'Would remove' : 'Removed'} ${source}`);
  }

  const damage = new Set<string>();
  function verification(text: string, isDamage: boolean): void {
    if (isDamage) damage.add(text);
    printError(isDamage ? `Verification failed: ${text}` : text);
  }

  /** The local worker is first, because it has already read some backups. Earlier releases remove backups without reading any. */
  async function pruners(): Promise<readonly Worker[]> {
    const running = workers.running();
    const isUpgraded = (status.nodesToUpgrade ?? []).length === 0;
    // The target may hang on this node only.
    const local = await localWorker().catch((error: unknown) =>
      isUpgraded && running.length > 0 ? [] : Promise.reject(error),
    );
    return [...new Set([local, isUpgraded ? running : []].flat())];
  }

  async function finish(guests: readonly string[], isRetry = false): Promise<void> {
    // The guests that were not due are included, because their removal may have failed in the previous run.
    const notDue = guests.filter((guest) => !results.some((one) => one.guest === guest));
    const unsaved = [...notDue, ...lackingSpace].map((guest) => ({ guest }));
    const saved = [...results.filter((one) => one.ok), ...unsaved];
    try {
      if (interrupted.aborted) return;
      const errors: unknown[] = [];
      // The first run that saves a guest has the whole budget of the period.
      if (period !== undefined && !dryRun && !isRetry && results.some(({ ok }) => ok)) {
        const budget = (period.next - period.start) * VERIFICATION_SHARE;
        await localWorker()
          .then((worker) => worker.call('verify', budget, { line: warn, verification }))
          .catch((error: unknown) => errors.push(error));
      }
      // An operator may have changed the policy in cluster.xml during the run.
      const isOutdated = isClusterSchedule && readSettings()['KEEP'] !== keep;
      if (keep !== '' && saved.length > 0 && !isOutdated)
        await pruneOn(await pruners(), saved, warn, onRemoved, { verification });
      if (errors.length > 0) throw errors[0];
    } finally {
      if (after && !dryRun) {
        const hung = interrupted.aborted ? [] : [whenTargetHangs(await localWorker())];
        await runAfterCommand(after, results, AbortSignal.any([interrupted, ...hung]));
      }
    }
  }

  if (period === undefined || dryRun) {
    const guests = selectGuests(config, names);
    for (const guest of guests) results.push(await backUp(guest, saveHere));
    if (results.length === 0 && !json) print('The cluster has no guests');
    if (results.length > 1 && failed().length > 0 && !json) printError(failures());
    await finish([]);
  } else {
    const services = guestsOf(config);
    const omitted = isClusterSchedule ? omittedGuests(config) : [];
    const guests = [...services.keys()].filter(
      (guest) => !omitted.includes(guest) && (names.length === 0 || names.includes(guest)),
    );
    const serviceOf = (guest: string) => services.get(guest)?.service;
    const save = distribute({ clock, status, readStatus, serviceOf, workers, reporter, interrupted });
    const claim = {
      ...period,
      guests,
      ...(problem !== undefined && { problem }),
      ...(isUnit && { delay: timerDelay(period.next) }),
    };
    if (isUnit) markReporting();
    const { turn, message } = await reporter.scheduled(claim, async (due, isRetry) => {
      results.push(...(await Promise.all(due.map((guest) => backUp(guest, save)))));
      await finish(guests, isRetry);
      if (failed().length > 0) throw new CliError(failures());
      // The name of a removed guest is an error, but must not prevent the backups of the others.
      selectGuests(config, names);
    });
    if (turn === 'taken' && !json) print(`No backup is due: ${message}`);
    // After a crash, this node may have no guest whose backup would remove its scratch volume.
    (await removeOldScratch(createSourcePorts())).forEach(warn);
  }
  const ok = failed().length + damage.size === 0;
  if (!json) return ok ? 0 : 1;
  const details = { ...(keep !== '' && { removed }), ...(damage.size > 0 && { damage: [...damage] }) };
  return printJson({ ok, dryRun, target, guests: results, ...details }, ok);
}

async function settingsOf(options: BackupOptions) {
  const { schedule } = options;
  const period = schedule === undefined ? undefined : await currentPeriod(schedule, createClock().wall());
  return { period, settings: { ...runSettings(options, readSettings()), period: period?.start } };
}

/** The first signal lets the store remove the incomplete backup. A second one terminates the command. */
function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.once(signal, () => controller.abort(new CliError('the backup was interrupted')));
  return controller.signal;
}

function summary(
  guest: string,
  { source, node, consistency, disks, parent, bytesRead = 0, bytesChanged = bytesRead }: Captured,
): string {
  const changes = parent === undefined ? '' : `, incremental, ${sizeText(bytesChanged)} changed`;
  const sizes = listed(disks.map(({ target, virtualSize }) => `${target} (${sizeText(virtualSize)})`));
  return source === undefined
    ? `Would back up ${guest} from ${node} (${consistency}): ${sizes}`
    : `Backed up ${guest} (${consistency}${changes}) to ${source}`;
}
