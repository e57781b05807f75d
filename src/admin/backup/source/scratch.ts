/** Chooses and watches the file system to which QEMU copies each block before the guest overwrites it. A failed copy pauses the guest. */
import { OWNED } from '#src/admin/storage/designs/design.ts';
import { fail } from '#src/admin/storage/node.ts';
import { type LvmHost, lvmReport } from '#src/admin/storage/tools/lvm.ts';
import { MIB, sizeText } from '#src/admin/storage/values.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import type { DomainDisk } from '#src/libvirt/domain-xml.ts';
import { writableDisks } from './contents.ts';
import { type Context, capacityOf, run, virsh } from './context.ts';
import type { SourceFiles, SourcePorts } from './ports.ts';
import type { ExportRequest } from './protocol.ts';
import { createScratchVolume, hasLvm, lvmHost, removeVolumes } from './scratch-volume.ts';

export interface LocalGroup {
  readonly name: string;
  readonly free: number;
}

export interface Scratch {
  readonly directory: string;
  readonly warnings: readonly string[];
  /** Throws if the backup must be aborted, because the space is about to run out. */
  requireSpace(): Promise<void>;
}

/** A guest on fast disks can write this much between two checks and during the abort. */
const LARGEST_RESERVE = 4096 * MIB;
/** A volume that can hold the whole disks never gets this full. */
const SMALLEST_RESERVE = 16 * MIB;
/** The rest of the group's free space remains for new disks and other backups. */
const SHARE = 1 / 4;
const SETUP_MS: Millis = 60_000;

/** Unless this is a dry run, the guard must be running, because it removes the volume. */
export async function openScratch(context: Context, request: ExportRequest): Promise<Scratch> {
  const { files } = context;
  const { scratch: directory, preferPool } = request;
  const plain = { directory, warnings: [], requireSpace: () => requireScratchSpace(files, directory) };
  if (preferPool !== true) {
    // This access triggers an automount.
    await plain.requireSpace();
    const missing = await context.missingMount(directory);
    if (missing !== undefined)
      fail(`cannot use the scratch directory ${directory}: ${missing.message}. Mount it first`);
  }
  if (preferPool !== true || !hasLvm(files)) return plain;
  try {
    return (await openInPool(context, request)) ?? plain;
  } catch (error) {
    const warning = `the scratch space is in ${directory} instead of the pool: ${errorMessage(error)}`;
    return { ...plain, warnings: [warning] };
  }
}

/** Removes the volumes of earlier backups, and returns a warning for each failure. */
export async function removeOldScratch(ports: SourcePorts): Promise<readonly string[]> {
  return hasLvm(ports.files) ? removeVolumes(ports.files, lvmHost(ports, SETUP_MS)) : [];
}

/** Returns undefined if the node has no pool. */
async function openInPool(
  context: Context,
  { scratch, dryRun, allowance }: ExportRequest,
): Promise<Scratch | undefined> {
  const { files } = context;
  const disks = writableDisks(await run(context, virsh(context, 'dumpxml')));
  const host = lvmHost(context, SETUP_MS);
  const warnings = dryRun ? [] : await removeVolumes(files, host);
  const group = await findGroup(host, disks);
  if (group === undefined) return undefined;
  let capacity = 0;
  for (const { target } of disks) capacity += await capacityOf(context, target);
  const { size, reserve } = planVolume(
    group,
    capacity,
    await freeSpace(files, scratch).catch(() => 0),
    allowance,
  );
  if (dryRun) return { directory: '', warnings, requireSpace: async () => {} };
  const directory = await createScratchVolume(context, host, group.name, size);
  return {
    directory,
    warnings,
    async requireSpace() {
      if ((await freeSpace(files, directory)) < reserve)
        fail(
          `the scratch volume of ${sizeText(size)} is almost full. Free some space in volume group ${group.name}, specify a directory with --scratch, or run the backup when the guest writes less`,
        );
    },
  };
}

/** The space for a copy of every block. The surplus covers the metadata of qcow2 and ext4. */
export function scratchSize(capacity: number): number {
  return Math.ceil((1.05 * capacity) / MIB + 64) * MIB;
}

export function leastScratch(capacity: number): number {
  return Math.min(scratchSize(capacity), 2 * LARGEST_RESERVE);
}

/** Throws if the group is too full. `elsewhere` is the free space of the directory that is used in that case. */
function planVolume(
  { name, free }: LocalGroup,
  capacity: number,
  elsewhere: number,
  allowance: number | undefined,
): { readonly size: number; readonly reserve: number } {
  const whole = scratchSize(capacity);
  const size = Math.floor(Math.min(free, allowance ?? SHARE * free) / MIB) * MIB;
  if (size >= whole) return { size: whole, reserve: SMALLEST_RESERVE };
  // A volume that is small for the disks must not abort a backup for which the directory has room.
  const least = Math.max(2 * LARGEST_RESERVE, Math.min(capacity / 10 + LARGEST_RESERVE, elsewhere));
  if (size < (allowance === undefined ? least : leastScratch(capacity)))
    fail(
      `volume group ${name} has ${sizeText(free)} free, but ${sizeText(Math.min(least, whole) / SHARE)} is required. Free some space, or specify a directory with --scratch`,
    );
  return { size, reserve: LARGEST_RESERVE };
}

async function freeSpace(files: SourceFiles, directory: string): Promise<number> {
  const { bavail, bsize } = await files.statfs(directory);
  return bavail * bsize;
}

export async function requireScratchSpace(files: SourceFiles, directory: string): Promise<void> {
  const { bavail, blocks, bsize } = await files
    .statfs(directory)
    .catch((error: unknown) =>
      fail(
        `cannot use the scratch directory ${directory}: ${errorMessage(error)}. Create it, or specify another one with --scratch`,
      ),
    );
  const reserve = Math.min(LARGEST_RESERVE, (blocks * bsize) / 10);
  if (bavail * bsize < reserve)
    fail(
      `the scratch directory ${directory} has less than ${sizeText(reserve)} free. Free some space, specify another directory with --scratch, or run the backup when the guest writes less`,
    );
}

/**
 * Finds the local volume group for a guest's scratch space. It is never replicated or shared, so it cannot block the
 * stop of shared storage. Prefers a group below the guest's DRBD devices, which is as fast as its disks, to another
 * group of `picket disk init`.
 */
async function findGroup(host: LvmHost, disks: readonly DomainDisk[]): Promise<LocalGroup | undefined> {
  const backing: (string | undefined)[] = [];
  for (const disk of disks) backing.push(await groupBelowDrbd(host, disk).catch(() => undefined));
  const rows = await lvmReport(host, 'vg', ['vg_name', 'vg_free', 'vg_tags', 'vg_shared']);
  const local = rows
    .filter((row) => row.vg_shared !== '1')
    .sort((a, b) => Number(b.vg_free) - Number(a.vg_free));
  const found =
    local.find((row) => backing.includes(row.vg_name)) ??
    local.find((row) => row.vg_tags.split(',').includes(OWNED));
  return found && { name: found.vg_name, free: Number(found.vg_free) };
}

/** Rejects if the disk is not on a block device, as with NFS. */
async function groupBelowDrbd({ run }: LvmHost, { kind, source }: DomainDisk): Promise<string | undefined> {
  const list = ['--noheadings', '--raw', '--output'];
  const device =
    kind === 'file' ? await run(['findmnt', '--nofsroot', ...list, 'SOURCE', '--target', source]) : source;
  const stack = await run(['lsblk', '--inverse', ...list, 'NAME,TYPE', '--', device.trim()]);
  // device-mapper joins the names of the group and the volume with a hyphen, and doubles their own hyphens.
  return /^drbd\d+ .*\n((?:[\w.+]|--)+)-\S+ lvm$/m.exec(stack)?.[1]?.replaceAll('--', '-');
}
