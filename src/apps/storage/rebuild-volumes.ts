/** Plans the new backing volumes of one DRBD resource on a node that is being rebuilt. An existing volume is never written. */

import { INCOMPLETE, OWNED } from './designs/design.ts';
import type { Copy } from './designs/replicas.ts';
import { fail } from './node.ts';
import { onEach, type Step } from './plan.ts';
import { requireEmptyDevice } from './prepare-hosts.ts';
import { createMetadata, forgetMetadata } from './tools/drbd.ts';
import { createVolume, zeroVolume } from './tools/lvm.ts';
import { MIB, sizeText } from './values.ts';

/** The tag of a new volume until it has DRBD metadata. */
const REBUILDING = 'picket_rebuilding';

export interface VolumePlan {
  readonly steps: readonly Step[];
  /** The space that the steps need. */
  readonly needs: readonly { readonly group: string; readonly size: number }[];
  /** The size of the resource's volumes. */
  readonly size: number;
}

/** `devices` are the empty devices that the operator has named. */
export async function planVolumes(
  name: string,
  source: Copy,
  target: Copy,
  devices: readonly string[],
): Promise<VolumePlan> {
  const plans: VolumePlan[] = [];
  for (const [index, part] of target.parts.entries()) {
    const { disk, minor, volume, hasExternalMetadata } = part;
    const original =
      source.parts[index] ??
      fail(`the definitions of DRBD ${name} on ${source.name} and ${target.name} differ`);
    const size =
      original.volume?.size ?? Number(await source.run(['blockdev', '--getsize64', original.disk]));
    const isAttached = !['Diskless', 'Failed', undefined].includes(target.status?.disks[index]);
    const isUnfinished = volume?.tags.includes(REBUILDING) === true;
    const device = `minor-${minor}`;
    // picketd attaches a volume as soon as it has metadata.
    const hasMetadata = async (): Promise<boolean> =>
      (await target.attempt(['drbdadm', 'get-gi', device])).code === 0;
    const initialize = async (): Promise<unknown> =>
      (await hasMetadata()) || createMetadata(target, device, minor);
    const [, group, volumeName] = volumeOf(disk);
    if (
      !isUnfinished &&
      (isAttached || volume !== undefined || (group === undefined && (await hasMetadata())))
    ) {
      plans.push({ steps: [], needs: [], size });
    } else if (hasExternalMetadata) {
      fail(
        `DRBD ${name} has external metadata. Create its volumes on ${target.name} manually, and run there: drbdadm create-md ${name}`,
      );
    } else if (group === undefined || volumeName === undefined) {
      if (!devices.includes(disk))
        fail(
          `DRBD ${name} uses ${disk} directly. If that is the new disk of ${target.name}, specify --device ${disk}`,
        );
      if ((await requireEmptyDevice(target, disk)) < size)
        fail(`${disk} on ${target.name} is smaller than the ${sizeText(size)} of ${source.name}`);
      plans.push({
        steps: onEach([target], `Write the DRBD metadata to ${disk}`, initialize),
        needs: [],
        size,
      });
    } else {
      const id = `${group}/${volumeName}`;
      const tags =
        original.volume?.tags.filter(
          (tag) => tag.startsWith(OWNED) && ![INCOMPLETE, REBUILDING].includes(tag),
        ) ?? [];
      const creation = isUnfinished
        ? { steps: [], needs: [] }
        : planVolume(target, group, volumeName, size, minor);
      const finish = onEach([target], `Write the DRBD metadata to ${id}`, async () => {
        await initialize();
        await target.run([
          'lvm',
          'lvchange',
          '--deltag',
          REBUILDING,
          ...tags.flatMap((tag) => ['--addtag', tag]),
          id,
        ]);
      });
      plans.push({ steps: [...creation.steps, ...finish], needs: creation.needs, size });
    }
  }
  return {
    steps: plans.flatMap(({ steps }) => steps),
    needs: plans.flatMap(({ needs }) => needs),
    size: plans.reduce((sum, { size }) => sum + size, 0),
  };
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
  target: Copy,
  group: string,
  name: string,
  size: number,
  minor: number,
): Omit<VolumePlan, 'size'> {
  const draft = `${name}.rebuilding`;
  const leftover = target.volumes.find(({ id }) => id === `${group}/${draft}`);
  if (leftover?.tags.includes(REBUILDING) === false)
    fail(`${leftover.id} already exists on ${target.name}. Rename it`);
  const steps = onEach([target], `Create the volume ${group}/${name} (${sizeText(size)})`, async () => {
    if (leftover !== undefined) await target.run(['lvm', 'lvremove', '--yes', leftover.id]);
    await createVolume(target, group, draft, size, [REBUILDING]);
    await zeroVolume(target, `${group}/${draft}`, size - MIB);
    await forgetMetadata(target, minor);
    await target.run(['lvm', 'lvrename', group, draft, name]);
  });
  return { steps, needs: [{ group, size: size - (leftover?.size ?? 0) }] };
}
