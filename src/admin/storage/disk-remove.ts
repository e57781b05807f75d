/** `picket disk remove`. */
import { type Disk, hasTag, INCOMPLETE, isIncomplete, OWNED } from './designs/design.ts';
import {
  findDisk,
  requireAllPools,
  requireDisk,
  requireUnused,
  takeInventory,
  usageText,
} from './inventory.ts';
import { type Cluster, fail } from './node.ts';
import { type IfNeeded, type Plan, type Step, success } from './plan.ts';
import { sizeText } from './values.ts';

export async function planDiskRemove(
  cluster: Cluster,
  name: string,
  { ifNeeded = false }: IfNeeded = {},
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  if (ifNeeded && findDisk(inventory, name) === undefined) {
    requireAllPools(inventory);
    return { steps: [], result: success(`There is no disk ${name}`) };
  }
  const disk = requireDisk(inventory, name);
  requireUnused(inventory, disk);
  const steps = await deletion(disk);
  if (disk.openOn !== undefined && !isIncomplete(disk))
    fail(
      `disk ${name} is in use on ${disk.openOn}. Stop using it${disk.design === 'drbd' ? `, and run there: drbdadm secondary ${disk.name}` : ''}`,
    );
  return {
    steps,
    warnings: [deletionWarning(disk), usageText(inventory, disk)],
    destroys: disk.name,
    result: success(`Disk ${name} was deleted`),
  };
}

/** Throws if the disk must not be deleted even when it is unused. */
export async function deletion(disk: Disk): Promise<readonly Step[]> {
  if (!hasTag(disk, OWNED))
    fail(`Picket did not create the disk ${disk.name}, and therefore does not delete it. Remove it manually`);
  const mark = { text: `Mark the disk ${disk.name} for deletion`, run: () => disk.setTag(INCOMPLETE, true) };
  return [...(hasTag(disk, INCOMPLETE) ? [] : [mark]), ...(await disk.removal())];
}

export function deletionWarning({ name, size }: Disk): string {
  return `All data on the disk ${name} (${sizeText(size)}) will be lost.`;
}
