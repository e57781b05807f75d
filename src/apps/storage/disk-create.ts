/** `picket disk create`. A disk is tagged as incomplete until it has its content, and an incomplete disk is created again. */
import {
  type Disk,
  type DiskHandle,
  hasTag,
  INCOMPLETE,
  type NewDisk,
  OWNED,
  type Pool,
} from './designs/design.ts';
import {
  choosePool,
  findDisk,
  type Inventory,
  isIncomplete,
  nodesOfDomain,
  requireUnused,
  takeInventory,
} from './inventory.ts';
import { type Cluster, fail } from './node.ts';
import { type Plan, runAll, type Step, success } from './plan.ts';

export interface Placement {
  readonly pool?: string;
  readonly domain?: string;
  readonly link?: string;
}

export type PlannedDisk = DiskHandle & { readonly steps: readonly Step[] };

export async function planDiskCreate(
  cluster: Cluster,
  name: string,
  { size, pool, domain, link }: Placement & { readonly size: number },
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const existing = findDisk(inventory, name);
  const isHalfCommitted = existing !== undefined && !isIncomplete(existing) && isPartlyTagged(existing);
  const { steps, path } = isHalfCommitted
    ? existingDisk(existing)
    : await newDisk(inventory, choosePool(inventory, pool), {
        name,
        size,
        link,
        tags: [],
        nodes: nodesOfDomain(inventory, domain),
      });
  return { steps, result: success(`Disk ${name} is available as ${path}`) };
}

export async function newDisk(inventory: Inventory, pool: Pool, disk: NewDisk): Promise<PlannedDisk> {
  const { name } = disk;
  const cleanup = await leftoverRemoval(inventory, name);
  const created = await pool.create({ ...disk, tags: [OWNED, INCOMPLETE, ...disk.tags] });
  const undo = async (): Promise<void> => runAll(await leftoverRemoval(await takeInventory(inventory), name));
  const steps = [
    ...(cleanup.length === 0
      ? []
      : [
          {
            text: `Delete the incomplete disk ${name}, which an interrupted command left behind`,
            run: () => runAll(cleanup),
          },
        ]),
    ...created.steps.map((step, index) => (index === 0 ? { ...step, undo } : step)),
    commit(name, created),
  ];
  return { ...created, steps };
}

/** Prepares a disk for use without changing its content. */
export function existingDisk(disk: Disk): PlannedDisk {
  if (isIncomplete(disk))
    fail(
      `disk ${disk.name} is incomplete. Repeat the interrupted command, or run: picket disk remove ${disk.name}`,
    );
  return { ...disk, steps: [...(isPartlyTagged(disk) ? [commit(disk.name, disk)] : []), ...disk.activation] };
}

function isPartlyTagged(disk: Disk): boolean {
  return hasTag(disk, OWNED) && disk.tags.flat().includes(INCOMPLETE);
}

function commit(name: string, disk: DiskHandle): Step {
  return {
    text: `Mark the disk ${name} as complete`,
    run: () => disk.setTag(INCOMPLETE, false),
    commits: true,
  };
}

async function leftoverRemoval(inventory: Inventory, name: string): Promise<readonly Step[]> {
  const disk = findDisk(inventory, name);
  if (disk === undefined) return [];
  if (!isIncomplete(disk)) fail(`disk ${name} already exists. Choose another name; see picket disk list`);
  requireUnused(inventory, disk);
  return disk.removal();
}
