/** Keeps a recovery from starting a guest on its backup while the guest's own disks still exist. */
import { type Inventory, usersOf } from '#src/admin/storage/inventory.ts';
import { fail, namesOf } from '#src/admin/storage/node.ts';
import { applicable } from '#src/admin/storage/plan.ts';
import { listed } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import { definitionOf } from '../restore/guest-restore.ts';
import { onlyChoice, type Survivor, survivingDisks } from '../restore/surviving-disks.ts';
import type { Job } from './one-guest.ts';

/** Assigns the disks of `--use-disk` to their guests. Throws if any other guest has surviving disks, unless `rollback` is set. */
export async function withSurvivingDisks(
  inventory: Inventory,
  jobs: readonly Job[],
  guests: readonly string[],
  { useDisk = [], rollback = false }: Pick<Job['request'], 'useDisk' | 'rollback'>,
): Promise<readonly Job[]> {
  const found = new Map<Job, readonly Survivor[]>();
  for (const job of jobs) found.set(job, await survivorsOf(inventory, job, guests));
  // A repeated command still names the disks of the guests that it has already defined.
  const userOf = (name: string): string | undefined =>
    inventory.disks
      .filter((disk) => disk.name === name)
      .flatMap((disk) => usersOf(inventory, disk).guests)[0];
  const known = [...found.values()].flat().filter(({ isInPool }) => isInPool);
  const unknown = useDisk.find(
    (name) => userOf(name) === undefined && !known.some((one) => one.name === name),
  );
  if (unknown !== undefined) fail(`${unknown} is not a disk of a guest in the backups; see picket disk list`);

  const open = new Map<Job, readonly Survivor[]>();
  const assigned = [...found].map(([job, survivors]): Job => {
    const attached = useDisk.filter((name) => userOf(name) === job.name);
    const named = survivors.filter(({ name }) => useDisk.includes(name));
    const chosen = attached.length > 0 ? attached : onlyChoice(job.backup.manifest, named);
    if (chosen !== undefined) return { ...job, request: { ...job.request, useDisk: chosen } };
    if (named.length > 0 || (survivors.length > 0 && !rollback)) open.set(job, survivors);
    return job;
  });
  return open.size === 0 ? assigned : fail(refusal(open));
}

async function survivorsOf(
  inventory: Inventory,
  job: Job,
  guests: readonly string[],
): Promise<readonly Survivor[]> {
  // A definition that cannot be read fails only its own guest, later.
  const domain = await definitionOf(inventory, job.backup, undefined).catch(() => undefined);
  if (domain === undefined || guestsOf(inventory.config).has(job.name)) return [];
  const destinations = (job.request.disk ?? []).map(({ path }) => path);
  // A destination has its own check for data, and web-r2 may be the name of another guest.
  return (await survivingDisks(inventory, job.backup.manifest, domain)).filter(
    ({ name }) => !destinations.includes(name) && (name === job.name || !guests.includes(name)),
  );
}

function refusal(open: ReadonlyMap<Job, readonly Survivor[]>): string {
  const lines = [...open].map(([{ name, backup }, survivors]) => ({
    text: `  ${name}, backed up ${backup.manifest.time}: ${listed(survivors.map(({ description }) => description))}`,
    name,
    options: onlyChoice(backup.manifest, survivors)?.map((disk) => `--use-disk ${disk}`),
    isInPool: survivors.every(({ isInPool }) => isInPool),
  }));
  const clear = lines.filter(({ options }) => options !== undefined);
  const ambiguous = lines.filter(({ options, isInPool }) => options === undefined && isInPool);
  const outside = lines.filter(({ isInPool }) => !isInPool);
  return applicable([
    'these guests still have disks, which may be newer than their backups. Nothing was changed.',
    ...lines.map(({ text }) => text),
    clear.length > 0 &&
      `To start ${namesOf(clear)} on these disks, add: ${clear.flatMap(({ options = [] }) => options).join(' ')}`,
    ambiguous.length > 0 &&
      `For ${namesOf(ambiguous)}, select the current disks, and add --use-disk DISK for each disk of the backup`,
    outside.length > 0 &&
      `For ${namesOf(outside)}, add --except GUEST. Then define the backup's domain.xml with virsh define, and run: picket guest add GUEST`,
    'To restore the backups to new disks instead, and keep these unused, add: --rollback',
  ]).join('\n');
}
