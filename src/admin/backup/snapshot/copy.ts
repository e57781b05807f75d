/** The background part of a snapshot: copies one point in time to the new disks, and only then makes them usable. */

import { parseDefinition } from '#src/admin/storage/copies/definition.ts';
import { onNewDisks } from '#src/admin/storage/copies/guest-copy.ts';
import { type Disk, INCOMPLETE } from '#src/admin/storage/designs/design.ts';
import { convertImage } from '#src/admin/storage/images/convert.ts';
import { type Inventory, requireDisk, takeInventory } from '#src/admin/storage/inventory.ts';
import { type Cluster, fail, UNLIMITED } from '#src/admin/storage/node.ts';
import { runAll } from '#src/admin/storage/plan.ts';
import { copyPermit } from '#src/admin/storage/snapshot-lock.ts';
import { type SnapshotRecord, storeSnapshot } from '#src/admin/storage/snapshot-record.ts';
import { sameJson } from '#src/base/json.ts';
import { errorMessage } from '#src/base/ports.ts';
import { renderTree } from '#src/base/xml/tree.ts';
import { guestsOf } from '#src/config/guests.ts';
import { dataDisks } from '../restore/present-disks.ts';
import { savedFirmware } from '../restore/saved-firmware.ts';
import type { Export, ExportedFile } from '../source/protocol.ts';
import { idleResources, idleSteps } from './idle-service.ts';
import { encodeFirmware } from './sets.ts';

export interface CopyOrder {
  readonly guest: string;
  /** The content of the permit; see snapshot-lock.ts. */
  readonly id: string;
  /** The guest's disks when the plan was made, in the order of the record. */
  readonly disks: Export['disks'];
  /** See ExportRequest. */
  readonly allowance?: number | undefined;
}

export type PointInTime = Pick<Export, 'time' | 'consistency' | 'warnings'>;

export interface CopyPorts {
  /** Resolves only if `work` has read one point in time. */
  read(work: (exported: Export, socket: string) => Promise<void>): Promise<Export>;
  /** Each node copies one guest at a time, so that the guests keep a share of the disks and of the replication link. */
  inTurn(work: () => Promise<void>): Promise<void>;
  /** Runs `work` once all nodes are online, and repeats it after a failure. `isExclusive` excludes the storage commands. */
  patiently(work: (cluster: Cluster) => Promise<void>, isExclusive: boolean): Promise<void>;
  started(point: PointInTime): void;
  /** The first call follows the point in time. */
  progress(fraction: number): void;
}

/** A volume still has the data of removed ones, and a file on GFS2 is not allocated yet. */
const ZEROS = { drbd: [], clvm: [], gfs2: ['-S', '0'], directory: ['--target-is-zero'] } as const;

const quiet = (): void => {};

/** The caller must hold the copy's lock. */
export async function copySnapshot(cluster: Cluster, order: CopyOrder, ports: CopyPorts): Promise<void> {
  const { copies } = await findCopies(cluster, order);
  let exported: Export;
  try {
    for (const { disk } of copies) await disk.setWritable?.(true);
    exported = await ports.read(async (point, socket) => {
      const sizes = (all: Export['disks']): unknown =>
        all.map(({ target, virtualSize }) => [target, virtualSize]);
      if (!sameJson(sizes(point.disks), sizes(order.disks)))
        fail(`the disks of ${order.guest} have changed since the plan was made`);
      ports.started(point);
      ports.progress(0);
      await ports.inTurn(() => copyDisks(cluster, copies, socket, ports.progress));
    });
  } catch (error) {
    // An active volume would prevent the stop of its shared group.
    for (const { disk } of copies) await disk.setWritable?.(false).catch(quiet);
    throw error;
  }
  if (copies.some(({ disk }) => disk.setWritable !== undefined))
    await ports.patiently((current) => replicate(current, order), false);
  await ports.patiently(async (current) => {
    const { inventory, disks } = await complete(current, order, exported);
    const service = current.config.services.find(
      ({ id }) => id === guestsOf(current.config).get(order.guest)?.service,
    );
    try {
      await runAll(idleSteps(inventory, order.guest, idleResources(disks), service));
    } catch (error) {
      fail(`it is usable, but will not be replicated after a reboot: ${errorMessage(error)}`);
    }
  }, true);
}

interface Copy {
  readonly target: string;
  readonly virtualSize: number;
  readonly disk: Disk;
}

async function findCopies(
  cluster: Cluster,
  { guest, id, disks }: CopyOrder,
): Promise<{
  readonly inventory: Inventory;
  readonly record: SnapshotRecord;
  readonly copies: readonly Copy[];
}> {
  const isPermitted = (await cluster.local.text(copyPermit(guest))) === id;
  const inventory = await takeInventory(cluster, []);
  const record = inventory.snapshots.find((one) => one.guest === guest)?.record;
  const isOwn =
    record?.state === 'ready' || (record?.state === 'copying' && record.copiedBy === cluster.local.name);
  if (!isPermitted || !isOwn) fail(`the snapshot of ${guest} was deleted`);
  const copies = disks.map((one, index) => ({
    ...one,
    disk: requireDisk(inventory, record.inactive.disks[index]?.id ?? ''),
  }));
  return { inventory, record, copies };
}

async function copyDisks(
  { clock, local }: Cluster,
  copies: readonly Copy[],
  socket: string,
  progress: CopyPorts['progress'],
): Promise<void> {
  const total = copies.reduce((sum, { virtualSize }) => sum + virtualSize, 0);
  let done = 0;
  for (const { target, virtualSize: size, disk } of copies) {
    const conversion = {
      source: `nbd+unix:///${target}?socket=${socket}`,
      target: disk.path,
      format: 'raw',
      size,
    };
    await convertImage(clock, local, conversion, quiet, {
      zeros: ZEROS[disk.design],
      onProgress: (fraction) => progress((done + fraction * size) / total),
    });
    await local.run(['sync', '--data', disk.path], UNLIMITED);
    done += size;
  }
}

async function replicate(cluster: Cluster, order: CopyOrder): Promise<void> {
  for (const { disk } of (await findCopies(cluster, order)).copies) {
    // The peer may have rebooted during the copy.
    await runAll(disk.activation);
    await disk.setWritable?.(false, quiet);
  }
}

async function complete(
  cluster: Cluster,
  order: CopyOrder,
  exported: Export,
): Promise<{ readonly inventory: Inventory; readonly disks: readonly Disk[] }> {
  const { inventory, record, copies } = await findCopies(cluster, order);
  const disks = copies.map(({ disk }) => disk);
  // After a failed attempt, another command may already have used the snapshot.
  if (record.state === 'copying') {
    const ready = await completed(inventory, record, exported);
    for (const disk of disks) await disk.setTag(INCOMPLETE, false);
    await storeSnapshot(inventory, order.guest, ready);
  }
  return { inventory, disks };
}

async function completed(
  inventory: Inventory,
  { copiedBy: _, ...record }: SnapshotRecord,
  { files, time, consistency }: Export,
): Promise<SnapshotRecord> {
  const read = (file: ExportedFile | undefined): Buffer => Buffer.from(file?.base64 ?? '', 'base64');
  const definition = read(files.find(({ role }) => role === 'definition'));
  const originals = dataDisks(String(definition));
  const { disks } = record.inactive;
  const paths = new Map(disks.map(({ target, id }) => [target, requireDisk(inventory, id).path]));
  const inactive = {
    definition: renderTree(onNewDisks(inventory, parseDefinition(definition, 'the export'), paths, quiet)),
    ...encodeFirmware(await savedFirmware(files, read, 'the export')),
    disks: disks.map((disk) => ({
      ...disk,
      counterpart: originals.find(({ target }) => target === disk.target)?.source ?? '',
    })),
    wasUsed: false,
  };
  return { ...record, state: 'ready', time, consistency, inactive };
}
