/** Plans the disks of one guest's snapshot. They stay incomplete until copy.ts has overwritten them. */
import { parseDefinition } from '#src/admin/storage/copies/definition.ts';
import { type Disk, INCOMPLETE } from '#src/admin/storage/designs/design.ts';
import { stemOf } from '#src/admin/storage/disk-names.ts';
import { diskName, planDisks } from '#src/admin/storage/guest-disks.ts';
import { choosePool, type Inventory } from '#src/admin/storage/inventory.ts';
import { fail, namesOf } from '#src/admin/storage/node.ts';
import type { Step } from '#src/admin/storage/plan.ts';
import { localNodesIn, type Placement } from '#src/admin/storage/scope.ts';
import { stopCopy } from '#src/admin/storage/snapshot-lock.ts';
import { diskId, type SnapshotRecord, storeSnapshot } from '#src/admin/storage/snapshot-record.ts';
import { MIB } from '#src/admin/storage/values.ts';
import { dataDisks } from '../restore/present-disks.ts';
import { diskAt, type PresentGuest, poolOf, requirePlaceFor } from '../restore/rollback.ts';
import type { Export } from '../source/protocol.ts';
import { deletableDisks, requireIdle } from './delete.ts';
import { currentRecord, snapshotTag } from './sets.ts';

export type SnapshotPlacement = Pick<Placement, 'pool' | 'link'> & { readonly scratch?: string | undefined };

export interface Preparation {
  readonly pool: string;
  readonly disks: readonly { readonly name: string; readonly size: number }[];
  /** The space that the disks take from the pool. */
  readonly needed: number;
  readonly record: SnapshotRecord;
  readonly steps: readonly Step[];
}

export async function planPreparation(
  inventory: Inventory,
  present: PresentGuest,
  originals: Export['disks'],
  { scratch: _, ...request }: SnapshotPlacement,
): Promise<Preparation> {
  const { name, service } = present;
  const { stored = fail(`the cluster has no definition of ${name}. Start the guest once, and try again`) } =
    present;
  parseDefinition(Buffer.from(stored), `the definition of ${name}`);
  const nodes = localNodesIn(inventory, service);
  const earlier = currentRecord(inventory, name, present);
  const own = dataDisks(stored).flatMap((drive) => diskAt(inventory, drive.source)?.name ?? []);
  const pool = choosePool(inventory, request.pool ?? poolOf(inventory, own)).name;
  const leftovers = earlier === undefined ? [] : deletableDisks(inventory, name, earlier);
  const base = freeBase(inventory, name, leftovers);
  const wanted = originals.map(({ target, virtualSize }, index) => ({
    target,
    name: diskName(base, index),
    id: diskId({ pool, name: diskName(base, index) }),
    size: Math.ceil(virtualSize / MIB) * MIB,
    overwritten: Math.floor(virtualSize / MIB) * MIB,
    tag: snapshotTag(name),
  }));
  if (
    earlier?.state === 'deleting' ||
    leftovers.some((disk) => !wanted.some(({ id }) => id === diskId(disk)))
  )
    fail(
      `an interrupted command has left a part of a snapshot. To delete it, run: picket guest snapshot ${name} --delete`,
    );
  // The first steps mark the leftovers as incomplete, so they are created again.
  const marked = inventory.disks.map((disk) =>
    leftovers.includes(disk) ? { ...disk, tags: disk.tags.map((tags) => [...tags, INCOMPLETE]) } : disk,
  );
  for (const disk of leftovers) requireIdle(inventory, name, disk);
  const disks = await planDisks(
    { ...inventory, disks: marked, snapshots: inventory.snapshots.filter(({ guest }) => guest !== name) },
    nodes,
    wanted,
    { ...request, pool, domain: service.domain, nodes: service.nodes },
    false,
  );
  requirePlaceFor(service, disks.service);

  const record: SnapshotRecord = {
    format: 1,
    state: 'copying',
    time: '',
    consistency: '',
    isReverted: false,
    inactive: {
      definition: '',
      tpm: {},
      disks: wanted.map(({ target, id }) => ({ target, id, counterpart: '' })),
      wasUsed: false,
    },
  };
  const steps = [
    ...stopCopy(inventory, name, earlier),
    ...leftovers.map((disk) => ({
      text: `Discard the interrupted copy on ${disk.name}`,
      run: () => disk.setTag(INCOMPLETE, true),
    })),
    {
      text: `Reserve ${namesOf(wanted)} for the snapshot`,
      run: () => storeSnapshot(inventory, name, record),
    },
    ...disks.steps,
  ];
  return { pool, disks: wanted, needed: sizeOf(wanted) - sizeOf(leftovers), record, steps };
}

export function sizeOf(disks: readonly { readonly size: number }[]): number {
  return disks.reduce((sum, { size }) => sum + size, 0);
}

function freeBase({ disks, nodes }: Inventory, guest: string, leftovers: readonly Disk[]): string {
  const taken = [...disks, ...nodes.flatMap(({ volumes }) => volumes)]
    .filter(({ name }) => !leftovers.some((disk) => disk.name === name))
    .map(({ name }) => name.replace(/-disk\d+$/, ''));
  for (let number = 1; ; number++) {
    const base = `${stemOf(guest)}-s${number}`;
    if (!taken.includes(base)) return base;
  }
}
