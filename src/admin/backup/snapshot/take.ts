/**
 * `picket guest snapshot`: creates the disks, and starts a background copy on each guest's node. Whatever is likely to
 * fail precedes the point in time, because the operator relies on the snapshot from then on.
 */

import { choosePool, type Inventory, takeInventory } from '#src/admin/storage/inventory.ts';
import { type Cluster, fail, namesOf } from '#src/admin/storage/node.ts';
import { execute, type Plan, type Report, runAll, type Step, success } from '#src/admin/storage/plan.ts';
import { isBeingCopied, permitCopy } from '#src/admin/storage/snapshot-lock.ts';
import { deletionAdvice, type SnapshotRecord, storeSnapshot } from '#src/admin/storage/snapshot-record.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import { errorMessage } from '#src/base/ports.ts';
import { forEachLimited } from '#src/base/queue.ts';
import { readTree, textAt } from '#src/base/xml/tree.ts';
import { upgradeRefusal } from '#src/conditions/upgrade.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { PresentGuest } from '../restore/rollback.ts';
import type { Export } from '../source/protocol.ts';
import { leastScratch } from '../source/scratch.ts';
import type { CopyOrder, PointInTime } from './copy.ts';
import { clearWarning, planDeletion } from './delete.ts';
import { idleResources, idleSteps } from './idle-service.ts';
import { type Preparation, planPreparation, type SnapshotPlacement, sizeOf } from './prepare.ts';
import { currentRecord, disksOf, findGuest, recordSteps, requireNotHeld } from './sets.ts';

type Preview = Pick<Export, 'disks' | 'warnings'> & { readonly node: string };

export interface Copier {
  preview(guest: string): Promise<Preview>;
  /** Resolves at the point in time. The copy then continues without this command. */
  start(order: CopyOrder, node: string): Promise<PointInTime>;
}

interface Planned {
  readonly present: PresentGuest;
  readonly preview: Preview;
  preparation: Preparation;
}

/** The progress of one guest. A failure ends it, and leaves the other guests unaffected. */
interface Job {
  readonly name: string;
  planned?: Planned;
  /** Completes what an interrupted command has left undone for an existing snapshot. */
  repairs?: readonly Step[];
  point?: PointInTime;
  error?: string;
}

/** sshd refuses some logins if more than ten are pending. */
const CONCURRENT = 4;

/** Without `names`, all guests are selected. */
export async function planSnapshot(
  cluster: Cluster,
  names: readonly string[] | undefined,
  copier: Copier,
  request: SnapshotPlacement,
): Promise<Plan> {
  const refusal = upgradeRefusal('Taking a snapshot', (await cluster.client.status()).nodesToUpgrade);
  if (refusal !== undefined) fail(refusal);
  const inventory = await takeInventory(cluster);
  const jobs = [...new Set(names ?? guestsOf(inventory.config).keys())].map((name): Job => ({ name }));
  if (jobs.length === 0) fail('the cluster has no guests');
  await forEachLimited(jobs, CONCURRENT, (job) =>
    planJob(inventory, job, copier, request).catch((error: unknown) => {
      if (jobs.length === 1) throw error;
      job.error = errorMessage(error);
    }),
  );
  const planned = jobs.flatMap((job) => (job.planned === undefined ? [] : [{ job, ...job.planned }]));
  const allowances = shareRoom(inventory, planned, request);

  async function attempt(
    job: Job,
    signal: AbortSignal | undefined,
    work: () => Promise<void>,
  ): Promise<void> {
    try {
      signal?.throwIfAborted();
      if (job.error === undefined) await work();
    } catch (error) {
      signal?.throwIfAborted();
      job.error = errorMessage(error);
    }
  }

  const creations = planned.map(({ job, preparation: { disks } }, index) => ({
    text: `Create ${namesOf(disks)} (${sizeText(sizeOf(disks))}) for the snapshot of ${job.name}`,
    run: (report: Report, signal?: AbortSignal) =>
      attempt(job, signal, () =>
        createDisks(inventory, job, index === 0 ? undefined : request, report, signal),
      ),
  }));
  const start: Step = {
    text: `Take the point in time of ${namesOf(planned.map(({ job }) => job))}, and start the copy in the background`,
    async run(report, signal) {
      await forEachLimited(planned, CONCURRENT, ({ job }) =>
        attempt(job, signal, () => startCopy(inventory, job, allowances.get(job.name), copier, report)),
      );
      for (const { job } of planned)
        if (job.error !== undefined)
          await discard(inventory, job.name).catch((error: unknown) => {
            job.error += `\nThe rollback also failed: ${errorMessage(error)}`;
          });
    },
  };
  return {
    steps: [
      ...jobs.flatMap(({ repairs = [] }) => repairs),
      ...creations,
      ...(planned.length > 0 ? [start] : []),
    ],
    warnings: jobs.flatMap(({ name, planned, error }) => {
      if (jobs.length === 1) return planned?.preview.warnings ?? [];
      return (planned?.preview.warnings ?? [`no new snapshot is taken: ${error}`]).map(
        (text) => `${name}: ${text}`,
      );
    }),
    result: () => resultOf(jobs),
  };
}

async function planJob(
  inventory: Inventory,
  job: Job,
  copier: Copier,
  request: SnapshotPlacement,
): Promise<void> {
  const { name } = job;
  const present =
    (await findGuest(inventory, name)) ?? fail(`there is no guest ${name}; see picket guest list`);
  requireNotHeld(present);
  const earlier = currentRecord(inventory, name, present);
  // An existing snapshot is a failure, because a script would otherwise continue with an outdated one.
  if (earlier?.state === 'ready') {
    job.error = `${name} already has a snapshot of ${earlier.time}${earlier.isReverted ? ', and was reverted to it' : ''}, so no new one was taken. ${deletionAdvice(name)}`;
    job.repairs = await repairSteps(inventory, present, earlier);
  } else if (await isBeingCopied(inventory, name, earlier))
    job.error = `${name} already has a snapshot that is being copied, so no new one was taken. picket status shows its progress. To delete it, run: picket guest snapshot ${name} --delete`;
  else {
    const preview = await copier.preview(name);
    job.planned = {
      present,
      preview,
      preparation: await planPreparation(inventory, present, preview.disks, request),
    };
  }
}

async function repairSteps(
  inventory: Inventory,
  { name, service }: PresentGuest,
  record: SnapshotRecord,
): Promise<readonly Step[]> {
  return [
    ...recordSteps(inventory, name, record, 'Save the existing snapshot on all nodes'),
    ...idleSteps(inventory, name, idleResources(disksOf(inventory, record.inactive)), service),
    ...(await clearWarning(inventory, name)),
  ];
}

/**
 * A pool checks only the disks of one guest. All exports are open at the same time, so the guests of a node also divide the
 * rest of a local pool for their scratch volumes. Returns the limit for each guest that must share.
 */
function shareRoom(
  inventory: Inventory,
  planned: readonly Planned[],
  { scratch }: SnapshotPlacement,
): ReadonlyMap<string, number> {
  const allowances = new Map<string, number>();
  for (const [pool, all] of Map.groupBy(planned, ({ preparation }) => preparation.pool)) {
    if (all.length === 1) continue;
    const { free, design } = choosePool(inventory, pool);
    const copies = all.reduce((sum, { preparation }) => sum + preparation.needed, 0);
    let needed = copies;
    const sharing = design === 'drbd' && scratch === undefined ? all : [];
    for (const guests of Map.groupBy(sharing, ({ preview }) => preview.node).values()) {
      // One share remains for other disks and backups.
      const shares = guests.length + 1;
      for (const { present, preparation } of guests) {
        allowances.set(present.name, (free - copies) / shares);
        needed = Math.max(needed, copies + shares * leastScratch(sizeOf(preparation.disks)));
      }
    }
    if (needed > free)
      fail(
        `${pool} has ${sizeText(free)} free, but the snapshots require ${sizeText(needed)}${needed > copies ? ', including their scratch space' : ''}. Select fewer guests, or remove unused disks`,
      );
  }
  return allowances;
}

/** With `request`, the disks are planned again, because their names, minors and ports depend on those of the previous guests. */
async function createDisks(
  inventory: Inventory,
  { planned }: Job,
  request: SnapshotPlacement | undefined,
  report: Report,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (planned === undefined) return;
  if (request !== undefined) {
    const current = await takeInventory(inventory, inventory.guests);
    planned.preparation = await planPreparation(current, planned.present, planned.preview.disks, request);
  }
  await execute({ steps: planned.preparation.steps, result: success('') }, report, undefined, signal);
}

async function startCopy(
  inventory: Inventory,
  job: Job,
  allowance: number | undefined,
  copier: Copier,
  report: Report,
): Promise<void> {
  const { name: guest, planned } = job;
  if (planned === undefined) return;
  const { node, disks, warnings } = planned.preview;
  const id = Buffer.from(inventory.random.bytes(8)).toString('hex');
  // In this order, the permit of an earlier copy never matches this record.
  await permitCopy(inventory, guest, node, id);
  await storeSnapshot(inventory, guest, { ...planned.preparation.record, copiedBy: node });
  job.point = await copier.start({ guest, id, disks, allowance }, node);
  for (const warning of job.point.warnings)
    if (!warnings.includes(warning)) report(`Warning: ${guest}: ${warning}`);
}

async function discard(inventory: Inventory, name: string): Promise<void> {
  await runAll((await planDeletion(await takeInventory(inventory, inventory.guests), name, false)).steps);
}

function endsOnReboot(guest: PresentGuest | undefined): boolean {
  const root = readTree(guest?.stored ?? '');
  return root !== undefined && textAt(root, 'on_reboot') === 'destroy';
}

function resultOf(jobs: readonly Job[]): ReturnType<Plan['result']> {
  const guests = jobs.map(({ name: guest, planned, point, error }) =>
    point === undefined || planned === undefined
      ? { guest, ok: false as const, error }
      : {
          guest,
          ok: true as const,
          time: point.time,
          consistency: point.consistency,
          disks: planned.preparation.disks.map(({ name }) => name),
        },
  );
  const [first] = guests;
  const only = guests.length === 1 ? first : undefined;
  const lines = guests.map((one) => {
    if (!one.ok) return only === undefined ? `No new snapshot of ${one.guest}: ${one.error}` : one.error;
    return `The snapshot of ${one.guest} has the state of ${one.time} (${one.consistency}), on ${one.disks.join(', ')}`;
  });
  const advice = [
    'You can upgrade the guest now. Do not power it off until picket disk list shows its snapshot as ready.',
    ...jobs
      .filter(({ point, planned }) => point !== undefined && endsOnReboot(planned?.present))
      .map(({ name }) => `Do not reboot ${name} until then either, because its <on_reboot> powers it off.`),
    `To return to a snapshot, run: picket guest revert ${only?.guest ?? 'NAME'}`,
    `To delete it, run: picket guest snapshot ${only?.guest ?? 'NAME'} --delete`,
  ];
  const message = [...lines, ...(guests.some(({ ok }) => ok) ? advice : [])].join('\n');
  const result = { ...only, ok: guests.every(({ ok }) => ok), message, guests };
  return result;
}
