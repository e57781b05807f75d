/** `picket guest snapshot --delete`: deletes the set of disks that the guest does not use. */

import { type Disk, hasTag, isIncomplete, OWNED } from '#src/admin/storage/designs/design.ts';
import { deletion, deletionWarning } from '#src/admin/storage/disk-remove.ts';
import {
  type Inventory,
  requireAllPools,
  requireUnused,
  takeInventory,
} from '#src/admin/storage/inventory.ts';
import { type Cluster, fail, namesOf } from '#src/admin/storage/node.ts';
import { applicable, type Plan, type Step, success } from '#src/admin/storage/plan.ts';
import { stopCopy } from '#src/admin/storage/snapshot-lock.ts';
import { diskId, type SnapshotRecord, storeSnapshot } from '#src/admin/storage/snapshot-record.ts';
import { retryTemporary } from '#src/api/client-error.ts';
import { SNAPSHOT_TARGET } from '#src/api/types/backups.ts';
import { listed } from '#src/conditions/format.ts';
import { idleService, idleSteps } from './idle-service.ts';
import { currentRecord, disksOf, findGuest, recordSteps, requireNotHeld, snapshotTag } from './sets.ts';

export function deletableDisks(
  inventory: Inventory,
  guest: string,
  { state, inactive }: SnapshotRecord,
): readonly Disk[] {
  return disksOf(inventory, inactive).filter((disk) =>
    hasTag(disk, state === 'ready' ? OWNED : snapshotTag(guest)),
  );
}

/** Throws if anything but the snapshot uses the disk. */
export function requireIdle(inventory: Inventory, guest: string, disk: Disk): void {
  const service = idleService(guest);
  requireUnused({ ...inventory, snapshots: inventory.snapshots.filter((one) => one.guest !== guest) }, disk, {
    service,
  });
  if (disk.openOn !== undefined && !isIncomplete(disk))
    fail(
      `disk ${disk.name} is in use on ${disk.openOn}. Stop using it${disk.design === 'drbd' ? `, and run: picket disable ${service}` : ''}`,
    );
}

/** Ends the status of a copy that has failed or was stopped. */
export async function clearWarning(
  { client, clock }: Cluster,
  guest: string,
  codes = ['snapshot.copying', 'snapshot.failed'],
): Promise<readonly Step[]> {
  const { conditions = [] } = await client.status();
  if (!conditions.some(({ code, resource }) => codes.includes(code) && resource === guest)) return [];
  const report = { guest, target: SNAPSHOT_TARGET, state: 'done', pid: 0, startTicks: 0, since: 0 } as const;
  const run = () => retryTemporary(clock, () => client.backups.report(report));
  return [{ text: `Remove the snapshot of ${guest} from the status`, run }];
}

/** Without `names`, all guests that have a snapshot are selected. */
export async function planSnapshotDelete(
  cluster: Cluster,
  names: readonly string[] | undefined,
  keepDisks = false,
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const plans: Plan[] = [];
  for (const name of new Set(names ?? inventory.snapshots.map(({ guest }) => guest)))
    plans.push(await planDeletion(inventory, name, keepDisks));
  const [first, second] = plans;
  if (second === undefined) return first ?? { steps: [], result: success('There are no snapshots') };
  const results = () =>
    plans.map((plan) => plan.result() as ReturnType<Plan['result']> & { deletedDisks?: string[] });
  return {
    steps: plans.flatMap(({ steps }) => steps),
    warnings: plans.flatMap(({ warnings = [] }) => warnings),
    ...(plans.some(({ destroys }) => destroys !== undefined) && { destroys: 'delete' }),
    result: () => ({
      ok: results().every(({ ok }) => ok),
      message: results()
        .map(({ message }) => message)
        .join('\n'),
      deletedDisks: results().flatMap(({ deletedDisks = [] }) => deletedDisks),
    }),
  };
}

/** While a node is down, a copy would wait for it, and hold up the commands for its guest. */
async function planStop(
  inventory: Inventory,
  name: string,
  record: SnapshotRecord | undefined,
): Promise<Plan> {
  const remedy = `When ${namesOf(inventory.absent ?? [])} is online, run: picket guest snapshot ${name} --delete`;
  const clearing = await clearWarning(inventory, name, ['snapshot.copying']);
  // In its last step, the record no longer names the node of the copy.
  const nodes = inventory.nodes.filter((node) =>
    record?.copiedBy === undefined ? clearing.length > 0 : record.copiedBy === node.name,
  );
  if (record === undefined || nodes.length === 0)
    return { steps: [], result: () => ({ ok: false, message: `Nothing was deleted. ${remedy}` }) };
  return {
    steps: [
      ...nodes.flatMap((node) => stopCopy(inventory, name, { ...record, copiedBy: node.name })),
      ...clearing,
    ],
    result: () => ({ ok: false, message: `The copy has stopped, but its disks remain. ${remedy}` }),
  };
}

export async function planDeletion(inventory: Inventory, name: string, wouldKeep: boolean): Promise<Plan> {
  const present = await findGuest(inventory, name);
  requireNotHeld(present);
  const record = currentRecord(inventory, name, present);
  if (record === undefined && present === undefined) fail(`there is no guest ${name}; see picket guest list`);
  if (inventory.absent?.length) return planStop(inventory, name, record);
  const clearing = await clearWarning(inventory, name);
  if (record === undefined)
    return {
      steps: [...clearing, ...idleSteps(inventory, name, [])],
      result: success(`${name} has no snapshot`),
    };
  const { state, isReverted, inactive, time } = record;
  // An unfinished copy has nothing to keep.
  const keepDisks = wouldKeep && state !== 'copying';
  if (!keepDisks && disksOf(inventory, inactive).length < inactive.disks.length) requireAllPools(inventory);
  const doomed = keepDisks ? [] : deletableDisks(inventory, name, record);
  const deletions: Step[] = [];
  for (const disk of doomed) {
    requireIdle(inventory, name, disk);
    deletions.push(...(await deletion(disk)));
  }
  const kept =
    state === 'ready'
      ? inactive.disks.map(({ id }) => id).filter((id) => !doomed.map(diskId).includes(id))
      : [];
  const tag = snapshotTag(name);
  return {
    steps: [
      ...stopCopy(inventory, name, record),
      ...clearing,
      ...doomed
        .filter((disk) => !hasTag(disk, tag))
        .map((disk) => ({
          text: `Tag the disk ${disk.name} as a part of the snapshot`,
          run: () => disk.setTag(tag, true),
        })),
      ...(doomed.length === 0
        ? []
        : recordSteps(inventory, name, { ...record, state: 'deleting' }, 'Mark the snapshot as unusable')),
      ...idleSteps(inventory, name, []),
      ...deletions,
      {
        text: 'Remove the saved definition and firmware state',
        run: () => storeSnapshot(inventory, name, undefined),
      },
    ],
    warnings: applicable([
      ...doomed.map(deletionWarning),
      inactive.wasUsed &&
        doomed.length > 0 &&
        `The ${doomed.length === 1 ? 'disk' : 'disks'} ${namesOf(doomed)} ${doomed.length === 1 ? 'has' : 'have'} the only copy of what the guest ${name} wrote ${isReverted ? `between ${time} and its revert` : 'while it was reverted'}.`,
    ]),
    ...(doomed.length > 0 && { destroys: name }),
    result: () => ({
      ok: true,
      message: `${name} keeps its present disks, and no longer has a snapshot${kept.length === 0 ? '' : `. These unused disks remain: ${listed(kept)}`}`,
      deletedDisks: doomed.map((disk) => disk.name),
    }),
  };
}
