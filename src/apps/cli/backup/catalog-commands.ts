/** `picket guest list-backups` and `verify-backups`. They also work without picketd. */
import { basename } from 'node:path';
import {
  byCluster,
  isShortSource,
  newestOfEach,
  openSource,
  targetOf,
  timeOf,
} from '#src/admin/backup/catalog.ts';
import { openStore } from '#src/admin/backup/open.ts';
import { refuseSecret } from '#src/admin/backup/restic/location.ts';
import { isFuture } from '#src/admin/backup/selection.ts';
import { configuredTarget } from '#src/admin/backup/settings.ts';
import type { Backup, ListedBackup } from '#src/admin/backup/store.ts';
import { reportDamage } from '#src/admin/backup/verification/damage.ts';
import { progressMeter } from '#src/admin/storage/progress.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import type { ControlClient } from '#src/api/client.ts';
import { errorMessage } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { publicTarget } from '#src/config/secrets/backup-credentials.ts';
import { createClock } from '#src/host/clock.ts';
import { CliError } from '../shared/run.ts';
import { print, printError, printJson, warn } from '../shared/terminal.ts';
import { table } from '../storage/list-command.ts';

export interface CatalogOptions {
  readonly from?: string;
  readonly all?: boolean;
  readonly json?: boolean;
}

interface Candidate extends Pick<ListedBackup, 'source' | 'open'> {
  /** Then `source` is the name of a guest without a backup. */
  readonly isMissing?: boolean;
}

type Failure = Candidate & { readonly error: string };

interface Verdict {
  readonly source: string;
  readonly ok: boolean;
  readonly error?: string;
}

/** No names select all guests. `missing` has a message for each named or, with `client`, scheduled guest without a backup. */
async function readCatalog(
  names: readonly string[],
  { from = configuredTarget() }: CatalogOptions,
  client?: ControlClient,
) {
  const store = openStore(from);
  const backups = (await store.list())
    .filter(({ guest }) => names.length === 0 || guest === '' || names.includes(guest))
    .toSorted((a, b) => a.guest.localeCompare(b.guest));
  const status = await client?.status().catch(() => undefined);
  const schedule = status?.backups?.schedules.find(({ target }) => target === publicTarget(store.location));
  const missing = (names.length > 0 ? names : (schedule?.guests ?? []))
    .filter((name) => !backups.some(({ guest }) => guest === name))
    .map((name) => ({ name, error: `${store.location} contains no backup of ${name}` }));
  return { store, target: store.location, backups, missing };
}

export async function listBackups(
  client: ControlClient,
  names: readonly string[],
  options: CatalogOptions,
): Promise<number> {
  if (names.some((name) => name.includes('/') || name.startsWith('restic:')))
    throw new CliError('the arguments must be names of guests. Specify the target with --from', 2);
  const { store, target, backups, missing } = await readCatalog(names, options);
  const ok = missing.length === 0;
  if (options.json === true) printJson({ ok, target, backups: backups.map(documentOf) });
  else if (backups.length > 0) print(tableOf(backups));
  else if (ok)
    print(`${target} contains no backups. If you expect some, verify that its file system is mounted`);
  for (const { error } of missing) printError(oneLine(error));
  // The command also works without picketd.
  if (backups.some(({ problem }) => problem !== undefined))
    await reportDamage(client, store, {}, warn).catch(() => {});
  return ok ? 0 : 1;
}

function documentOf({ guest, source, label, size, parent, isPinned, problem }: ListedBackup): object {
  const { time, cluster, clusterId, uuid } = label;
  return { guest, source, time, cluster, clusterId, uuid, size, parent, pinned: isPinned, problem };
}

function tableOf(backups: readonly ListedBackup[]): string {
  const isShared = byCluster(backups).length > 1;
  const rows = backups.map(({ guest, source, label, size, parent, isPinned, problem }) => [
    guest,
    ...(isShared ? [[label.cluster, label.clusterId].filter(Boolean).join(' ')] : []),
    size === undefined ? '' : sizeText(size),
    [parent && `incremental on ${basename(parent)}`, isPinned && 'pinned', problem && 'damaged']
      .filter(Boolean)
      .join(', '),
    source,
  ]);
  return [
    table(['GUEST', ...(isShared ? ['CLUSTER'] : []), 'SIZE', 'NOTES', 'SOURCE'], rows),
    ...new Set(
      backups.flatMap(({ problem }) => (problem === undefined ? [] : `Warning: ${oneLine(problem)}`)),
    ),
  ].join('\n');
}

export async function verifyBackups(
  client: ControlClient,
  args: readonly string[],
  options: CatalogOptions,
): Promise<number> {
  const verified = new Set<string>();
  const backups: Verdict[] = [];
  const failed: Failure[] = [];
  for (const candidate of await candidatesOf(client, args, options)) {
    const verdict = await verify(candidate, verified);
    const { source, error } = verdict;
    backups.push(verdict);
    if (error !== undefined) failed.push({ ...candidate, source, error });
    if (options.json !== true) print(oneLine(verdict.ok ? `OK      ${source}` : `FAILED  ${error}`));
  }
  // The command also works without picketd.
  await reportFailures(client, failed, () => options.from ?? configuredTarget()).catch(() => {});
  const intact = backups.filter(({ ok }) => ok).length;
  const ok = intact === backups.length;
  if (options.json === true) return printJson({ ok, backups }, ok);
  print(
    `${intact} intact, ${backups.length - intact} failed${ok ? '' : '. To replace a damaged or missing backup immediately, run: picket guest backup GUEST'}`,
  );
  return ok ? 0 : 1;
}

async function reportFailures(
  client: ControlClient,
  failed: readonly Failure[],
  target: () => string,
): Promise<void> {
  const placeOf = async ({ source, isMissing }: Failure) => (isMissing ? target() : targetOf(source, target));
  const places = await Promise.all(failed.map((one) => placeOf(one).catch(() => undefined)));
  for (const [place, all] of Map.groupBy(failed, (_, index) => places[index])) {
    const failures = new Map(all.map(({ source, error }) => [source, error]));
    const missing = all.flatMap(({ source, isMissing }) => (isMissing ? source : []));
    if (place !== undefined) await reportDamage(client, openStore(place), { failures, missing }, warn);
  }
}

/** The result is never empty. */
async function candidatesOf(
  client: ControlClient,
  args: readonly string[],
  options: CatalogOptions,
): Promise<readonly Candidate[]> {
  const names: string[] = [];
  const given: Candidate[] = [];
  for (const source of new Set(args)) {
    refuseSecret(source);
    if (
      !source.includes('/') &&
      !source.startsWith('restic:') &&
      (options.from !== undefined || (await isShortSource(source)))
    )
      names.push(source);
    else given.push({ source, open: () => openSource(source, () => options.from ?? configuredTarget()) });
  }
  if (given.length > 0 && options.all === true)
    throw new CliError('--all accepts only names of guests. Specify the target with --from', 2);
  if (given.length > 0 && names.length === 0) return given;
  const { target, backups, missing } = await readCatalog(names, options, client);
  if (backups.length === 0 && names.length === 0)
    throw new CliError(
      `nothing was verified, because ${target} contains no backups. Check the target, and mount its file system`,
    );
  const newest = [
    backups,
    ...byCluster(backups).map((one) => one.backups.filter(({ label }) => label.cluster !== undefined)),
  ].flatMap((all) => [all, all.filter((one) => !isFuture(Date.parse(timeOf(one))))].flatMap(newestOfEach));
  return [
    ...given,
    ...backups.filter((one) => options.all === true || newest.includes(one)),
    ...missing.map(({ name, error }) => ({
      source: name,
      isMissing: true,
      open: () => Promise.reject(new CliError(error)),
    })),
  ];
}

async function verify(candidate: Candidate, verified: Set<string>): Promise<Verdict> {
  let backup: Backup | undefined;
  try {
    backup = await candidate.open();
    const { guest, disks } = backup.manifest;
    const total = disks.reduce((sum, { virtualSize }) => sum + virtualSize, 0);
    const onProgress = progressMeter(createClock(), (line) => printError(`${guest}: ${line}`), total);
    await backup.verify({ onProgress }, verified);
    return { source: backup.source, ok: true };
  } catch (thrown) {
    const [{ source }, error] = [backup ?? candidate, errorMessage(thrown)];
    return { source, ok: false, error: error.includes(source) ? error : `${source}: ${error}` };
  }
}
