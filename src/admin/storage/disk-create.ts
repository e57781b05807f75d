/** `picket disk create`. A disk is tagged as incomplete until it has its content, and an incomplete disk is created again. */
import { withAbsentNodes } from './absent-nodes.ts';
import {
  awaitsCopy,
  type Disk,
  type DiskHandle,
  INCOMPLETE,
  isIncomplete,
  type NewDisk,
  OWNED,
  type Pool,
} from './designs/design.ts';
import { deletion } from './disk-remove.ts';
import {
  choosePool,
  findDisk,
  type Inventory,
  requireAllPools,
  requireUnused,
  takeInventory,
} from './inventory.ts';
import { type Cluster, fail } from './node.ts';
import { applicable, type IfNeeded, type Plan, runAll, type Step, success } from './plan.ts';
import { nodesIn, type Placement, placed } from './scope.ts';
import { MIB, sizeText } from './values.ts';

export type PlannedDisk = DiskHandle & { readonly steps: readonly Step[] };

export async function planDiskCreate(
  cluster: Cluster,
  name: string,
  request: Placement & IfNeeded & { readonly size: number },
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const existing = request.ifNeeded === true ? findDisk(inventory, name) : undefined;
  if (request.ifNeeded === true && existing === undefined) requireAllPools(inventory);
  if (existing !== undefined && !isIncomplete(existing)) {
    if (!hasSize(existing, request.size) || (request.pool ?? existing.pool) !== existing.pool)
      fail(
        `disk ${name} already exists with ${sizeText(existing.size)} in ${existing.pool}. To enlarge it, use: picket disk grow`,
      );
    const ignored = (['domain', 'peer', 'link'] as const).filter((option) => request[option] !== undefined);
    const warnings = ignored.map((option) => `--${option} is not applied to an existing disk.`);
    return { steps: [], warnings, result: success(`Disk ${name} is available as ${existing.path}`) };
  }
  const { size, pool, link, ...scope } = placed(inventory, request);
  const nodes = nodesIn(inventory, scope);
  const { steps, path } = await newDisk(inventory, choosePool(inventory, pool), {
    name,
    size,
    link,
    nodes,
    scope,
    tags: [],
  });
  const result = success(`Disk ${name} is available as ${path}`);
  return withAbsentNodes(cluster, scope, `the disk ${name}`, { steps, result });
}

/** A disk is slightly larger than requested, because volumes consist of whole extents. */
export function hasSize(disk: Disk, size: number): boolean {
  return Math.abs(disk.size - size) <= size * 0.001 + 8 * MIB;
}

export async function newDisk(inventory: Inventory, pool: Pool, disk: NewDisk): Promise<PlannedDisk> {
  const { name } = disk;
  const cleanup = await leftoverRemoval(inventory, name);
  const created = await pool.create({ ...disk, tags: [OWNED, INCOMPLETE, ...disk.tags] });
  const undo = async (): Promise<void> => runAll(await leftoverRemoval(await takeInventory(inventory), name));
  const steps: Step[] = applicable([
    cleanup.length > 0 && {
      text: `Delete the incomplete disk ${name}, which an interrupted command left behind`,
      run: () => runAll(cleanup),
    },
    ...created.steps.map((step, index) => (index === 0 ? { ...step, undo } : step)),
    disk.overwritten === undefined && {
      text: `Mark the disk ${name} as complete`,
      run: () => created.setTag(INCOMPLETE, false),
      commits: true,
    },
  ]);
  return { ...created, steps };
}

/** Prepares a disk for use without changing its content. */
export function existingDisk(disk: Disk): PlannedDisk {
  requireComplete(disk);
  return { ...disk, steps: disk.activation };
}

export function requireComplete(disk: Disk): void {
  if (awaitsCopy(disk))
    fail(`disk ${disk.name} is incomplete, and belongs to a snapshot; see picket disk list`);
  if (isIncomplete(disk))
    fail(
      `disk ${disk.name} is incomplete. Repeat the interrupted command, or run: picket disk remove ${disk.name}`,
    );
}

async function leftoverRemoval(inventory: Inventory, name: string): Promise<readonly Step[]> {
  const disk = findDisk(inventory, name);
  if (disk === undefined) return [];
  if (!isIncomplete(disk)) fail(`disk ${name} already exists. Choose another name; see picket disk list`);
  requireUnused(inventory, disk);
  return deletion(disk);
}
