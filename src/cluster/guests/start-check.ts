/** Chooses the images that a guest starts from, and refuses the start when newer data may exist elsewhere. */
import type { Commands, Millis } from '#src/base/ports.ts';
import {
  guestRecord,
  imagesOfOthers,
  invalidGuestKey,
  type UsageRecord,
  usageRecord,
} from '#src/cluster/ledger/guest-records.ts';
import { type DiskImage, declaredBackings, diskImages, withImagesOf } from '#src/libvirt/disk-images.ts';
import { findNewerImage, findSkippedBacking, type ImageToStart } from '#src/libvirt/newer-images.ts';
import type { Ledger } from '#src/membership/types.ts';
import { supersededDisks } from './sync-rules.ts';

/**
 * Returns the content of the definition file with its outdated disk images replaced by the current ones. Returns
 * undefined if the file is up to date.
 */
export function correctedFile(
  file: string,
  definition: string,
  usage: UsageRecord | undefined,
): string | undefined {
  const targets = supersededDisks(diskImages(file), diskImages(definition), usage?.disks ?? []);
  return targets.length === 0 ? undefined : withImagesOf(definition, file, targets);
}

export interface StartCheck {
  readonly guest: string;
  readonly disks: readonly DiskImage[];
  readonly ledger: Ledger;
  readonly commands: Pick<Commands, 'run'>;
  readonly timeout: Millis;
}

/** Why the guest must not start from these disks; undefined when it may. Never rejects. */
export async function whyDisksOutdated({
  guest,
  disks,
  ledger,
  commands,
  timeout,
}: StartCheck): Promise<string | undefined> {
  const invalid = invalidGuestKey(ledger, guest);
  if (invalid !== undefined)
    return `cannot verify that its disk images are current: the ledger record ${invalid} is invalid`;
  const usage = usageRecord(ledger, guest);
  const used = usage?.disks ?? [];
  const edit = `picket guest edit ${guest}`;
  const job = used.find(({ mirror }) => mirror !== undefined);
  if (
    job !== undefined &&
    usage?.jobDefinition !== undefined &&
    usage.jobDefinition === guestRecord(ledger, guest)?.digest
  )
    return `a block job was switching disk ${job.target} from ${job.source} to ${job.mirror} when the guest last ran on ${usage.by}, and it may have completed. Select the right image with ${edit}. To keep the first one, make any other change there`;
  const found = await findNewerImage(commands, {
    images: disks.map((disk) => imageToStart(disk, usage)),
    related: used.flatMap(({ source, former }) => [source, ...former]),
    ignored: imagesOfOthers(ledger, guest),
    hasCrashed: usage !== undefined && usage.isStopped !== true && job === undefined,
    timeout,
  });
  if (found === undefined) return undefined;
  if (found instanceof Error) return `cannot verify that its disk images are current: ${found.message}`;
  const { kind, target, source, newer } = found;
  if (kind === 'copy')
    return `disk ${target} refers to ${source}, but its copy ${newer} was written later, so a block copy may have completed. If it did, switch the disk to the copy and its format with ${edit}, and remove any backingStore element of the disk. Otherwise move the copy to another directory`;
  return kind === 'overlay'
    ? `disk ${target} refers to ${source}, but its overlay ${newer} has newer data. Switch the disk to the overlay (format qcow2) with ${edit} and remove any backingStore element of the disk, or move the overlay to another directory to discard that data`
    : `disk ${target} refers to ${source}, but its backing image ${newer} was written later. If a block commit completed, disable the guest, switch the disk to that image and its format with ${edit}, and remove any backingStore element of the disk. Otherwise run: touch ${source}`;
}

/**
 * Returns why the guest must not start if a disk's backing chain skips an image. This happens when an operator switches
 * a disk to an overlay and leaves the previous `<backingStore>` in place. The guest would then run without the data in
 * the skipped images. Never rejects.
 */
export async function whyChainIncomplete(
  definition: string,
  { guest, ledger, commands, timeout }: Omit<StartCheck, 'disks'>,
): Promise<string | undefined> {
  const used = usageRecord(ledger, guest)?.disks ?? [];
  for (const { target, source, backing } of declaredBackings(definition)) {
    const last = used.find((disk) => disk.target === target);
    if (last === undefined || last.source === source) continue;
    // A backing file that the guest has never used is a deliberate override, for example after the images were moved.
    if (backing !== '' && !last.backing.includes(backing)) continue;
    const skipped = await findSkippedBacking(commands, source, backing, timeout);
    if (skipped instanceof Error)
      return `cannot verify the backing chain of disk ${target}: ${skipped.message}`;
    if (skipped !== undefined)
      return `the backingStore element of disk ${target} omits ${skipped}, which is the backing file of ${source}. Remove that element with picket guest edit ${guest}`;
  }
  return undefined;
}

function imageToStart({ target, source }: DiskImage, usage: UsageRecord | undefined): ImageToStart {
  const current = usage?.disks.find((disk) => disk.source === source);
  if (current !== undefined) return { target, source, backing: current.backing, usedAt: usage?.since };
  // If the image has since become a backing file of the guest's disk, any overlay of it has newer data.
  const isLeft = usage?.disks.some(({ backing }) => backing.includes(source)) === true;
  return { target, source, backing: [], usedAt: isLeft ? 0 : undefined };
}
