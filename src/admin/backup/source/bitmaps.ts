/**
 * Records a running guest's changes between backups, in one transient dirty bitmap per disk. libvirt's checkpoints
 * require qcow2, so this uses QMP. libvirt ignores transient bitmaps, and they vanish with the QEMU process.
 *
 * The new bitmap starts before the backup job, and the previous one ends after the job has begun, so no write is missed.
 * Only a copy on the job's scratch node is exported, because QEMU aborts if it resizes a node with an exported bitmap.
 * libvirt removes that node and all exports with the job, so a killed helper leaves nothing to release.
 */
import { isDeepStrictEqual } from 'node:util';
import { fail } from '#src/admin/storage/node.ts';
import { parseJson } from '#src/base/json.ts';
import { errorMessage, readTextOrEmpty } from '#src/base/ports.ts';
import { readTree } from '#src/base/xml/tree.ts';
import { writableDisks } from './contents.ts';
import { type Context, run, virsh } from './context.ts';
import { type BlockNode, blockNodes, type DiskNode, diskNodes, qmp, scratchNodes } from './monitor.ts';
import { CHANGES_BITMAP, changesExport, type Tracking, type TrackingRequest } from './protocol.ts';

const PREFIX = 'picket-since-';
const GRANULARITY = 1 << 16;
const RESTARTED = 'the guest was restarted, or a migration has begun, since the previous backup';

/** The content of `paths.tracking`: the state of the guest when the bitmaps of the backup `id` were added. */
interface Tracked {
  readonly id: string;
  readonly domainId: string | undefined;
  readonly disks: readonly DiskNode[];
}

interface Observed extends Omit<Tracked, 'id'> {
  readonly nodes: readonly BlockNode[];
}

/** Call this before the job begins, and its result afterward. Neither rejects, because a backup is possible without a bitmap. */
export async function startTracking(
  context: Context,
  { id, since = '' }: TrackingRequest,
): Promise<() => Promise<Tracking>> {
  const previous = await readTracked(context);
  try {
    const { nodes, domainId, disks } = await observe(context);
    await removeBitmaps(context, nodes, since);
    await context.files.writeFile(context.paths.tracking, JSON.stringify({ id, domainId, disks }));
    for (const { node } of disks)
      await qmp(context, 'block-dirty-bitmap-add', { node, name: PREFIX + id, granularity: GRANULARITY });
  } catch (error) {
    return async () => ({ state: 'off', reason: `changes cannot be tracked: ${errorMessage(error)}` });
  }
  return async () => {
    try {
      // Only the job prevents further changes to the set of disks.
      const observed = await observe(context);
      const hasMigrated = (await readTracked(context)) === undefined;
      const reason = hasMigrated ? RESTARTED : doubt(since, previous, observed);
      if (reason === undefined) await exportChanges(context, observed.disks, since);
      await removeBitmaps(context, observed.nodes, id);
      return reason === undefined ? { state: 'continued' } : { state: 'started', reason };
    } catch (error) {
      return { state: 'started', reason: `the changes cannot be exported: ${errorMessage(error)}` };
    }
  };
}

async function readTracked({ files, paths }: Context): Promise<Tracked | undefined> {
  return parseJson<Tracked>(await readTextOrEmpty(files, paths.tracking));
}

/** Returns why the bitmaps may lack a change since that backup. */
function doubt(
  since: string,
  previous: Tracked | undefined,
  { domainId, disks, nodes }: Observed,
): string | undefined {
  if (previous === undefined || previous.domainId !== domainId) return RESTARTED;
  if (previous.id !== since)
    return 'the previous backup was interrupted, is missing or damaged, or was written to another target';
  if (!isDeepStrictEqual(previous.disks, disks))
    return 'a disk was added, removed, resized or switched to another image since the previous backup';
  const recording = nodes
    .filter((node) =>
      node['dirty-bitmaps']?.some((bitmap) => bitmap.name === PREFIX + since && bitmap.recording),
    )
    .map((node) => node['node-name']);
  const untracked = disks.find(({ node }) => !recording.includes(node));
  return untracked && `QEMU has not recorded the changes of ${untracked.target}`;
}

async function observe(context: Context): Promise<Observed> {
  const live = await run(context, virsh(context, 'dumpxml'));
  const lun = writableDisks(live).find(({ device }) => device === 'lun');
  if (lun !== undefined) fail(`${lun.target} is a LUN, whose SCSI commands bypass QEMU's bitmaps`);
  const nodes = await blockNodes(context);
  return { nodes, disks: diskNodes(live, nodes), domainId: readTree(live)?.attributes['id'] };
}

/** All nodes are searched, because a snapshot leaves a bitmap on the backing file. */
async function removeBitmaps(context: Context, nodes: readonly BlockNode[], keptId: string): Promise<void> {
  for (const { 'node-name': node, 'dirty-bitmaps': bitmaps = [] } of nodes)
    for (const { name } of bitmaps)
      if (name?.startsWith(PREFIX) && name !== PREFIX + keptId)
        await qmp(context, 'block-dirty-bitmap-remove', { node, name });
}

async function exportChanges(context: Context, disks: readonly DiskNode[], since: string): Promise<void> {
  const scratchOf = await scratchNodes(context);
  for (const { target, node } of disks) {
    const scratch = scratchOf(target);
    const copy = { node: scratch, name: CHANGES_BITMAP, granularity: GRANULARITY, disabled: true };
    await qmp(context, 'block-dirty-bitmap-add', copy);
    const bitmaps = [{ node, name: PREFIX + since }];
    await qmp(context, 'block-dirty-bitmap-merge', { node: scratch, target: CHANGES_BITMAP, bitmaps });
    const name = changesExport(target);
    await qmp(context, 'block-export-add', {
      type: 'nbd',
      id: name,
      name,
      'node-name': scratch,
      bitmaps: [CHANGES_BITMAP],
    });
  }
}
