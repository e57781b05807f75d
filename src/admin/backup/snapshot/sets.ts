/** Reads and converts the two sets of disks that a guest with a snapshot has. */
import type { FirmwareFiles } from '#src/admin/storage/copies/firmware-files.ts';
import { type Disk, SNAPSHOT } from '#src/admin/storage/designs/design.ts';
import { digestOf } from '#src/admin/storage/guest-disks.ts';
import type { Inventory } from '#src/admin/storage/inventory.ts';
import { fail } from '#src/admin/storage/node.ts';
import type { Step } from '#src/admin/storage/plan.ts';
import {
  type DiskSet,
  diskId,
  type SnapshotRecord,
  storeSnapshot,
} from '#src/admin/storage/snapshot-record.ts';
import { sameJson } from '#src/base/json.ts';
import { dataDisks } from '../restore/present-disks.ts';
import { restoreCommand } from '../restore/repetition.ts';
import { findPresent, type PresentGuest } from '../restore/rollback.ts';

/** An unfinished snapshot or deletion owns only the disks with this tag, because another disk may have taken a name. */
export function snapshotTag(guest: string): string {
  return `${SNAPSHOT}${digestOf([guest])}`;
}

/** After a switch, the cluster may not have stored the definition yet. The switch has defined the guest on every node. */
export async function findGuest(inventory: Inventory, name: string): Promise<PresentGuest | undefined> {
  const present = await findPresent(inventory, name);
  if (present === undefined || present.isHeld || present.stored !== undefined) return present;
  const [stored, other] = new Set(inventory.guests.filter((one) => one.name === name).map(({ xml }) => xml));
  return other === undefined ? { ...present, stored } : present;
}

export function disksOf({ disks }: Inventory, set: Pick<DiskSet, 'disks'>): readonly Disk[] {
  return disks.filter((disk) => set.disks.some(({ id }) => id === diskId(disk)));
}

export function sourcesOf({ definition, disks }: DiskSet): readonly string[] {
  return dataDisks(definition)
    .filter((drive) => disks.some(({ target }) => target === drive.target))
    .map(({ source }) => source);
}

/** The result has `leaving` only while the guest is out of cluster.xml. Otherwise, its definition shows how a switch has ended. */
export function currentRecord(
  { snapshots }: Inventory,
  guest: string,
  present: PresentGuest | undefined,
): SnapshotRecord | undefined {
  const found = snapshots.find((one) => one.guest === guest);
  if (found === undefined) return undefined;
  const { leaving, ...record } =
    found.record ??
    fail(
      `${found.location} is damaged, or is from a later version of Picket. To give up the snapshot and keep its disks as ordinary ones, remove that file on all nodes, and any service snapshot-of-${guest}`,
    );
  if (present?.isHeld) return found.record;
  const sources = sourcesOf(record.inactive);
  const hasArrived = dataDisks(present?.stored ?? '').some(({ source }) => sources.includes(source));
  if (leaving !== undefined && present !== undefined && present.stored === undefined)
    fail(`the definition of ${guest} is not available; see picket why ${present.service.id}`);
  return leaving !== undefined && hasArrived
    ? { ...record, isReverted: !record.isReverted, inactive: leaving }
    : record;
}

export function requireNotHeld(present: PresentGuest | undefined): void {
  if (present?.isHeld)
    fail(
      `a rollback of ${present.name} was interrupted. To finish it, run: ${restoreCommand(present.holder?.args ?? [])}`,
    );
}

/** Returns no step if all nodes have this record. */
export function recordSteps(
  inventory: Inventory,
  guest: string,
  record: SnapshotRecord,
  text: string,
): readonly Step[] {
  const found = inventory.snapshots.find((one) => one.guest === guest);
  return found?.isEverywhere && sameJson(found.record, record)
    ? []
    : [{ text, run: () => storeSnapshot(inventory, guest, record) }];
}

export function encodeFirmware({ nvram, tpm }: FirmwareFiles): Pick<DiskSet, 'nvram' | 'tpm'> {
  const encode = (data: Uint8Array): string => Buffer.from(data).toString('base64');
  return {
    nvram: nvram && encode(nvram),
    tpm: Object.fromEntries([...tpm].map(([name, data]) => [name, encode(data)])),
  };
}

export function decodeFirmware({ nvram, tpm }: DiskSet): FirmwareFiles {
  return {
    nvram: nvram === undefined ? undefined : Buffer.from(nvram, 'base64'),
    tpm: new Map(Object.entries(tpm).map(([name, data]) => [name, Buffer.from(data, 'base64')])),
  };
}
