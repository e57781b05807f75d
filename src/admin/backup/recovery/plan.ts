/** `picket guest restore --all`. Each guest is one step, whose failure does not end the plan. */
import { requireStillAbsent } from '#src/admin/storage/copies/guest-copy.ts';
import { STARTING, tagsWith } from '#src/admin/storage/designs/design.ts';
import { choosePool, type Inventory, takeInventory } from '#src/admin/storage/inventory.ts';
import { type Cluster, fail } from '#src/admin/storage/node.ts';
import { applicable, execute, type Plan, type Step, success } from '#src/admin/storage/plan.ts';
import { applyEdit, type Edit } from '#src/admin/storage/services.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import { errorMessage } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { editCluster, insertion } from '#src/base/xml/edit.ts';
import { listed } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { diskOptions } from '../restore/given-paths.ts';
import type { RestoreRequest } from '../restore/guest-restore.ts';
import { type Tagged, taggedPaths } from '../restore/path-markers.ts';
import { isRepeatedRecovery, restoreCommand } from '../restore/repetition.ts';
import type { Backup, BackupStore } from '../store.ts';
import { additionsOf, missingParts, readingCommand } from './cluster-settings.ts';
import { adaptedGuest, inRecoveryOrder, type RecoveredGuest } from './guest-settings.ts';
import { withSurvivingDisks } from './newer-disks.ts';
import { finishingSteps, type Job, preview, restoreSteps, withActiveConfig } from './one-guest.ts';
import { guestNames, parseConfig, type Roster, readRoster, type SavedConfig } from './roster.ts';

export interface RecoveryRequest
  extends Omit<RestoreRequest, 'as' | 'connect' | 'definition' | 'disk' | 'disksOnly'> {
  /** The name or ID of the cluster that made the backups. */
  readonly cluster?: string;
  readonly except?: readonly string[];
  readonly disk?: readonly { readonly guest?: string; readonly target: string; readonly path: string }[];
}

interface Outcome {
  readonly state: 'restored' | 'present' | 'skipped' | 'failed';
  readonly message: string;
}

type Outcomes = Map<string, Outcome>;

/** The target is read only once, so that a backup that finishes during the prompt does not replace one that was shown. */
export function recoveryPlanner(
  store: Pick<BackupStore, 'list' | 'location'>,
  request: RecoveryRequest,
): (cluster: Cluster) => Promise<Plan> {
  let roster: Roster | undefined;
  return async (cluster) => {
    const isShown = roster === undefined;
    roster ??= await readRoster(store, request.cluster);
    await requireApplicable(cluster, roster, request);
    return planRecovery(cluster, roster, request, isShown);
  };
}

async function requireApplicable(
  { client }: Cluster,
  roster: Roster,
  request: RecoveryRequest,
): Promise<void> {
  const { guests, removed, clusterId } = roster;
  const { except = [], disk = [] } = request;
  const unknown = [...except, ...disk.map(({ guest = '' }) => guest)].find(
    (name) => !guests.has(name) && !removed.has(name),
  );
  if (unknown !== undefined)
    fail(`the backups have no guest ${unknown}. Their guests are ${listed([...guests.keys()])}`);
  const twice = disk.find((one) => disk.some((other) => other !== one && other.path === one.path));
  if (twice !== undefined) fail(`${twice.path} is specified for two disks. Specify another path`);
  if (
    request.cluster === undefined &&
    clusterId !== undefined &&
    clusterId === (await client.status()).clusterId
  )
    fail(
      `this cluster has made these backups, so any guest that it lacks has been removed. To restore such guests, specify --cluster ${clusterId}`,
    );
}

async function planRecovery(
  cluster: Cluster,
  roster: Roster,
  request: RecoveryRequest,
  isShown: boolean,
): Promise<Plan> {
  const { saved } = roster;
  const inventory = await takeInventory(cluster);
  const settings = await planSettings(cluster, saved);
  const present = guestNames(settings.text, settings.config);
  const outcomes: Outcomes = new Map();
  for (const [name, backup] of roster.guests) {
    const outcome = present.includes(name)
      ? await outcomeOfPresent(inventory, name, backup)
      : await obstacleOf(inventory, name, backup, request);
    if (outcome !== undefined) outcomes.set(name, outcome);
  }
  for (const name of request.except ?? [])
    outcomes.set(name, { state: 'skipped', message: 'it is listed in --except' });
  for (const [name, message] of roster.removed)
    if (!present.includes(name)) outcomes.set(name, { state: 'skipped', message });

  const wanted = [...roster.guests].filter(([name]) => outcomes.get(name)?.state !== 'skipped');
  const expected = [...present, ...wanted.map(([name]) => name)];
  const guests = wanted.flatMap(([, backup]) =>
    typeof backup === 'string' ? [] : adaptedGuest(backup, saved, settings.config, expected),
  );
  const pending = jobsOf(guests, request).filter(({ name }) => !outcomes.has(name));
  const jobs = await withSurvivingDisks(inventory, pending, [...roster.guests.keys()], request);
  const copied = jobs.filter(({ name }) => !present.includes(name));
  const remaining = [
    ...missingParts(saved, settings.text, settings.config),
    ...guests.flatMap(({ omitted }) => omitted),
    'the backup schedule, with: picket guest schedule',
  ];
  const warnings = [
    ...roster.warnings,
    ...settings.warnings,
    ...[...outcomes].flatMap(([name, { state, message }]) =>
      state === 'present' ? [] : `${name} is not restored: ${message}`,
    ),
    ...copied.flatMap(({ omitted }) => omitted.map((setting) => `The setting ${setting} is not restored.`)),
    ...spaceWarnings(inventory, copied, request),
    ...(isShown ? await previewAll(cluster, copied) : []),
  ];
  return {
    steps: [
      ...(copied.length > 0 ? settings.steps : []),
      ...jobs.map((job) => stepOf(cluster, inventory, job, outcomes)),
    ],
    warnings,
    ...(request.overwrite === true && { destroys: 'overwrite' }),
    result: () => resultOf(outcomes, remaining, saved),
  };
}

/** `text` and `config` are those after the steps. */
async function planSettings(cluster: Cluster, saved: SavedConfig | undefined) {
  const { text, config } = await withActiveConfig(cluster);
  const additions = saved && (await additionsOf(cluster, saved));
  if (additions === undefined || additions.lines.length === 0)
    return { text, config, steps: [], warnings: [] };
  const edit: Edit = (active) =>
    editCluster(active, (body, places) =>
      [insertion(body, places, 'rm', ['failoverdomains'], additions.lines) ?? []].flat(),
    );
  const next = edit(text);
  if ('problem' in next) fail(`cannot edit cluster.xml: ${next.problem}`);
  const step: Step = {
    text: `Add ${additions.summary} to cluster.xml`,
    run: () => applyEdit(cluster, 'settings restored from a backup', edit),
  };
  return { text: next.text, config: parseConfig(next.text), steps: [step], warnings: additions.warnings };
}

async function recoveredDisks(
  inventory: Inventory,
  backup: Backup,
  given: RecoveryRequest['disk'] = [],
): Promise<readonly Tagged[]> {
  const paths = await taggedPaths(inventory, backup.manifest.guest, given);
  return [...inventory.disks, ...paths].filter((disk) => isRepeatedRecovery(backup, disk));
}

const isUnfinished = (disk: Tagged): boolean => tagsWith(disk, STARTING).length > 0;

/** Returns undefined if the guest's restore was interrupted at its start. */
async function outcomeOfPresent(
  inventory: Inventory,
  name: string,
  backup: Backup | string,
): Promise<Outcome | undefined> {
  const unchanged: Outcome = {
    state: 'present',
    message: 'it is already in cluster.xml, and was not changed',
  };
  if (typeof backup === 'string' || !guestsOf(inventory.config).has(name)) return unchanged;
  if (
    inventory.guests.some((one) => one.name === name && parseDomain(one.xml)?.uuid !== backup.manifest.uuid)
  )
    return {
      state: 'failed',
      message: `cluster.xml has another guest with this name. Specify --except ${name}, and run: ${restoreCommand([backup.source, '--as', 'NAME'])}`,
    };
  return (await recoveredDisks(inventory, backup)).some(isUnfinished) ? undefined : unchanged;
}

async function obstacleOf(
  inventory: Inventory,
  name: string,
  backup: Backup | string,
  { disk = [] }: RecoveryRequest,
): Promise<Outcome | undefined> {
  if (typeof backup === 'string') return { state: 'failed', message: backup };
  const own = disk.filter(({ guest }) => guest === name);
  const earlier = await recoveredDisks(inventory, backup, own);
  if (earlier.length > 0 && !earlier.some(isUnfinished))
    return {
      state: 'skipped',
      message: `it was removed after its recovery. To restore it, run: ${restoreCommand([backup.source])}${own.length === 0 ? '' : ` ${diskOptions(own)}, with unused paths`}`,
    };
  const targets = backup.manifest.disks.map(({ target }) => target);
  const given = own.map(({ target }) => target);
  if (given.length === 0 ? inventory.pools.length > 0 : given.sort().join() === targets.toSorted().join())
    return undefined;
  const options = diskOptions(targets.map((target) => ({ target: `${name}:${target}` })));
  const cause =
    given.length === 0
      ? 'the cluster has no pool. Run picket disk init, or specify'
      : 'each of its disks requires exactly one path. Specify';
  return { state: 'failed', message: `${cause}: ${options}` };
}

function jobsOf(
  guests: readonly RecoveredGuest[],
  { disk = [], useDisk: _useDisk, rollback: _rollback, ...common }: RecoveryRequest,
): readonly Job[] {
  const jobs: Job[] = [];
  for (const guest of inRecoveryOrder(guests)) {
    const own = disk.filter((one) => one.guest === guest.name);
    const depend = guest.service.attributes['depend']?.split(' ') ?? [];
    const staysStopped =
      guest.backup.manifest.consistency === 'stopped' ||
      jobs.some((other) => other.staysStopped && depend.includes(`vm:${other.name}`));
    jobs.push({ ...guest, staysStopped, request: { ...common, ...(own.length > 0 && { disk: own }) } });
  }
  return jobs;
}

function sizeOf(jobs: readonly Job[]): number {
  return jobs
    .flatMap(({ backup }) => backup.manifest.disks)
    .reduce((sum, { virtualSize }) => sum + virtualSize, 0);
}

/** This is no error, because an interrupted run may have allocated some of the disks. */
function spaceWarnings(
  inventory: Inventory,
  jobs: readonly Job[],
  { pool }: RecoveryRequest,
): readonly string[] {
  const size = sizeOf(jobs.filter(({ request }) => (request.disk ?? request.useDisk) === undefined));
  if (size === 0) return [];
  const { name, free } = choosePool(inventory, pool);
  return size > free
    ? [`The guests require ${sizeText(size)}, but only ${sizeText(free)} is free in ${name}.`]
    : [];
}

/** A warning that several guests have in common is shown once. */
async function previewAll(cluster: Cluster, jobs: readonly Job[]): Promise<readonly string[]> {
  const found: { readonly name: string; readonly text: string }[] = [];
  for (const job of jobs)
    for (const text of await preview(cluster, job)) found.push({ name: job.name, text });
  return [...Map.groupBy(found, ({ text }) => text)].map(
    ([text, same]) => `${listed(same.map(({ name }) => name))}: ${text}`,
  );
}

function stepOf(cluster: Cluster, inventory: Inventory, job: Job, outcomes: Outcomes): Step {
  const { name, backup, staysStopped, request } = job;
  const isAdded = guestsOf(cluster.config).has(name);
  const destination = (): string =>
    request.disk === undefined
      ? `the pool ${choosePool(inventory, request.pool).name}`
      : listed(request.disk.map(({ path }) => path));
  const what = (): string =>
    request.useDisk === undefined
      ? `Restore ${name} (${sizeText(sizeOf([job]))}) from ${backup.source} to ${destination()}`
      : `Define ${name} from ${backup.source} with the existing ${listed(request.useDisk)}`;
  return {
    text: isAdded
      ? `Finish the interrupted restore of ${name}, without changing its disks`
      : `${what()}, and ${staysStopped ? 'leave it stopped' : 'start it'}`,
    async run(report, signal) {
      // Otherwise, every remaining guest would fail only after its copy.
      await requireStillAbsent(cluster);
      try {
        const steps = await (isAdded
          ? finishingSteps(cluster, job, await recoveredDisks(inventory, backup))
          : restoreSteps(cluster, job));
        await execute({ steps, result: success('') }, report, undefined, signal);
        const start = staysStopped ? `. It was not started. To start it, run: picket enable ${name}` : '';
        const kept =
          request.useDisk === undefined
            ? ''
            : `on the existing ${listed(request.useDisk)}, with the definition `;
        outcomes.set(name, { state: 'restored', message: `${kept}from ${backup.source}${start}` });
      } catch (error) {
        signal?.throwIfAborted();
        report(`${name} failed: ${errorMessage(error)}`);
        outcomes.set(name, { state: 'failed', message: errorMessage(error) });
      }
    },
  };
}

function resultOf(outcomes: Outcomes, remaining: readonly string[], saved: SavedConfig | undefined) {
  const guests = [...outcomes].map(([guest, outcome]) => ({ guest, ...outcome }));
  const failed = guests.filter(({ state }) => state === 'failed').map(({ guest }) => guest);
  const lines = applicable([
    ...guests.flatMap(({ guest, state, message }) =>
      `${state.padEnd(8)}  ${guest}: ${message}`.replaceAll('\n', '\n          ').split('\n'),
    ),
    '',
    'Set these up again, unless you already have:',
    ...remaining.map((part) => `  - ${part}`),
    saved !== undefined &&
      `To read the saved cluster.xml, which has no secrets, run: ${readingCommand(saved)}`,
    ...(failed.length === 0
      ? []
      : ['', `The restore of ${listed(failed)} failed. Correct the causes, and run the same command again.`]),
  ]);
  return { ok: failed.length === 0, message: lines.map(oneLine).join('\n'), guests, remaining };
}
