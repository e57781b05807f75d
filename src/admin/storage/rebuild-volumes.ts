/** Plans the new backing volumes of one DRBD resource on a node that is being rebuilt. An existing volume is never written. */

import type { Clock } from '#src/base/ports.ts';
import { NO_DISK } from '#src/drbd/condition.ts';
import { blockSizeOf } from '#src/drbd/options.ts';
import { isScanned } from '#src/preflight/drbd/lvm-settings.ts';
import { INCOMPLETE, OWNED } from './designs/design.ts';
import type { Copy, Replicated } from './designs/replicas.ts';
import { PENDING, SINGLE } from './designs/single-copy.ts';
import { fail, realPaths } from './node.ts';
import { onEach, type Step } from './plan.ts';
import { lvmSettingsOf, requireEmptyDevice } from './prepare-hosts.ts';
import { requireSameSectors, type SectorSize, sectorSizeOf } from './sector-sizes.ts';
import { physicalDisksOf } from './tools/block-devices.ts';
import { createMetadata, forgetMetadata } from './tools/drbd.ts';
import { createVolume, groupOn, removeVolume, requireSpace } from './tools/lvm.ts';
import { MIB, sizeText } from './values.ts';
import { zeroVolume } from './zeroing.ts';

/** The tag of a new volume until it has DRBD metadata. */
const REBUILDING = 'picket_rebuilding';

interface Need {
  readonly group: string;
  readonly size: number;
  /** Throws unless these disks can replicate the source's volume. */
  requireSectors(...disks: readonly SectorSize[]): void;
}

export interface VolumePlan {
  readonly steps: readonly Step[];
  /** The space that the steps need. */
  readonly needs: readonly Need[];
  /** The size of the resource's volumes. */
  readonly size: number;
}

type Part = Copy['parts'][number];

export function isUnfinished({ volume }: Part): boolean {
  return volume?.tags.includes(REBUILDING) === true;
}

/** `devices` are the empty devices that the operator has named. */
export async function planVolumes(
  clock: Clock,
  { name, definition }: Replicated,
  source: Copy,
  target: Copy,
  devices: readonly string[],
): Promise<VolumePlan> {
  const steps: Step[] = [];
  const needs: Need[] = [];
  let total = 0;
  for (const [index, part] of target.parts.entries()) {
    const original =
      source.parts[index] ?? fail(`its definitions on ${source.name} and ${target.name} differ`);
    const size =
      original.volume?.size ?? Number(await source.run(['blockdev', '--getsize64', original.disk]));
    total += size;
    const sectors = await sectorSizeOf(source, original.disk);
    const requireSectors: Need['requireSectors'] = (...disks) =>
      requireSameSectors([sectors, ...disks], blockSizeOf(definition));
    if (part.volume?.isActive === true) requireSectors(await sectorSizeOf(target, part.disk));
    const isAttached = !NO_DISK.has(target.status?.disks[index] ?? 'Diskless');
    if (!isUnfinished(part) && (isAttached || (await isAttachable(name, target, part)))) continue;
    if (part.hasExternalMetadata)
      fail(
        `it has external metadata. Create its volumes on ${target.name} manually, and run there: drbdadm create-md ${name}`,
      );
    const [, group, volume] = volumeOf(part.disk);
    if (group === undefined || volume === undefined) {
      await requireRawDevice(target, part.disk, size, devices);
      requireSectors(await sectorSizeOf(target, part.disk));
    } else if (!isUnfinished(part)) {
      const creation = planVolume(clock, target, group, volume, size, part.minor);
      steps.push(...creation.steps);
      needs.push({ group, size: creation.space, requireSectors });
    }
    const tags =
      original.volume?.tags.filter(
        (tag) => tag.startsWith(OWNED) && ![INCOMPLETE, REBUILDING, SINGLE, PENDING].includes(tag),
      ) ?? [];
    const tagging = ['--deltag', REBUILDING, ...tags.flatMap((tag) => ['--addtag', tag])];
    const hardware = group === undefined ? await physicalDisksOf(target, part.disk) : [];
    const place = hardware.length === 0 ? part.disk : `${part.disk} (${hardware.join(', ')})`;
    steps.push(
      ...onEach([target], `Write the DRBD metadata to ${place}`, async () => {
        // picketd attaches a volume as soon as it has metadata.
        if (!(await hasMetadata(target, part)))
          await createMetadata(target, `minor-${part.minor}`, part.minor);
        if (group !== undefined) await target.run(['lvm', 'lvchange', ...tagging, `${group}/${volume}`]);
      }),
    );
  }
  return { steps, needs, size: total };
}

async function hasMetadata(target: Copy, { minor }: Part): Promise<boolean> {
  return (await target.attempt(['drbdadm', 'get-gi', `minor-${minor}`])).code === 0;
}

/** Returns false if the backing device must be created. Throws if a volume exists that DRBD cannot use. */
async function isAttachable(name: string, target: Copy, part: Part): Promise<boolean> {
  const { volume } = part;
  const isDefined = target.definitions.some((one) => one.name === name);
  if (volume === undefined) return isDefined && volumeOf(part.disk).length === 0 && hasMetadata(target, part);
  if (!isDefined || (await hasMetadata(target, part))) return true;
  requireSpace(target, groupOn(target, volume.group));
  if (!volume.isActive)
    fail(`${volume.id} is not active on ${target.name}. Run there: lvchange --activate y ${volume.id}`);
  return fail(
    `${volume.id} exists on ${target.name}, but has no readable DRBD metadata. Rename it there with lvrename, or remove it if its data is not needed`,
  );
}

async function requireRawDevice(
  target: Copy,
  device: string,
  size: number,
  devices: readonly string[],
): Promise<void> {
  if (!devices.includes(device))
    fail(`it uses ${device} directly. If that is the new disk of ${target.name}, specify --device ${device}`);
  if ((await requireEmptyDevice(target, device)) < size)
    fail(`${device} on ${target.name} is smaller than ${sizeText(size)}`);
  if ((await target.runIfInstalled(['lvm', 'version'])) === undefined) return;
  const settings = await lvmSettingsOf(target);
  const [actual = device] = await realPaths(target, [device]);
  if (
    settings.devicesFile === undefined ? isScanned([device, actual], settings) !== false : settings.searches
  )
    fail(
      `LVM on ${target.name} would find the replicated data on ${device}, and bypass DRBD. Exclude the device first; see "LVM devices" in docs/shared-storage.md`,
    );
}

/** Returns the path, the group and the name of a logical volume, or nothing for any other device. */
function volumeOf(path: string): readonly (string | undefined)[] {
  const mapped = /^\/dev\/mapper\/((?:[\w.+]|--)+)-((?:[\w.+]|--)+)$/
    .exec(path)
    ?.map((part) => part.replaceAll('--', '-'));
  return mapped ?? /^\/dev\/(?!(?:mapper|md|cciss)\/)(\w[\w.+-]*)\/(\w[\w.+-]*)$/.exec(path) ?? [];
}

/**
 * The extents may still hold the metadata of a previous volume, which DRBD would accept as a valid copy. The volume
 * therefore gets its name only after that area has been zeroed.
 */
function planVolume(
  clock: Clock,
  target: Copy,
  group: string,
  name: string,
  size: number,
  minor: number,
): { readonly steps: readonly Step[]; readonly space: number } {
  const draft = `${name}.rebuilding`;
  const leftover = target.volumes.find(({ id }) => id === `${group}/${draft}`);
  if (leftover?.tags.includes(REBUILDING) === false)
    fail(`${leftover.id} already exists on ${target.name}. Rename it`);
  const steps = onEach([target], `Create the volume ${group}/${name} (${sizeText(size)})`, async () => {
    if (leftover !== undefined) await removeVolume(target, leftover.id);
    await createVolume(target, group, draft, size, [REBUILDING]);
    await zeroVolume(clock, target, `${group}/${draft}`, { start: size - MIB });
    await forgetMetadata(target, minor);
    await target.run(['lvm', 'lvrename', group, draft, name]);
  });
  return { steps, space: size - (leftover?.size ?? 0) };
}
