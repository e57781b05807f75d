/**
 * Extends a logical volume with extents that were zeroed in a temporary volume. They cannot be zeroed after the
 * extension, because a guest can use the added space as soon as it restarts or DRBD reconnects. Copies and parity of
 * zeros are also zeros, so it does not matter how LVM arranges these extents.
 */
import type { Clock } from '#src/base/ports.ts';
import { INCOMPLETE, OWNED, type SurveyedNode } from './designs/design.ts';
import { fail, type Node } from './node.ts';
import type { Report } from './plan.ts';
import {
  createVolume,
  groupOn,
  lvmReport,
  readVolumes,
  removeVolume,
  requireNoSnapshots,
  requireSpace,
  tagVolume,
  type Volume,
  withExtentLock,
} from './tools/lvm.ts';
import { layoutOf, segmentsOf } from './volume-layout.ts';
import { zeroVolume } from './zeroing.ts';

const GROWING = 'picket_growing';
const ZEROED = 'picket_zeroed';

export interface Extension {
  /** Absent for a thin or VDO volume, whose added space reads as zeros. */
  readonly zero?: (report: Report) => Promise<void>;
  /** In a shared volume group, `holder` is the node that has the volume's lock. */
  extend(holder?: Node): Promise<void>;
}

export function temporaryName({ name }: Volume): string {
  return `${name}.growing`;
}

/** Throws unless the volume can grow to that size. */
export async function planExtension(
  clock: Clock,
  node: SurveyedNode,
  volume: Volume,
  size: number,
): Promise<Extension> {
  const group = groupOn(node, volume.group);
  const name = temporaryName(volume);
  const id = `${volume.group}/${name}`;
  const leftover = node.volumes.find((one) => one.id === id);
  // After a migration, the lock is shared. LVM could refresh the other nodes only through dlm_controld.
  const locking = group?.isShared === true ? ['--lockopt', 'shupdate,norefresh'] : [];
  const lvextend = ['lvm', 'lvextend', ...locking, '--size', `${size}b`, volume.id];
  requireNoSnapshots(node, volume);
  if (leftover?.tags.includes(GROWING) === false) fail(`${id} already exists on ${node.name}. Rename it`);
  const layout = await layoutOf(node, volume.group, volume.name);
  if (layout === undefined) return { extend: async (holder = node) => void (await holder.run(lvextend)) };
  const { disks, stripes } = layout;
  const extent = group?.extent ?? 1;
  const perDisk = Math.ceil((size - volume.size) / extent / stripes) * extent;
  const needed = perDisk * disks.length;
  requireSpace(node, group, needed - (leftover?.size ?? 0));

  return {
    async zero(report) {
      if (leftover?.size === needed && leftover.tags.includes(ZEROED)) return;
      if (leftover !== undefined) await removeVolume(node, id);
      const rows = await lvmReport(node, 'pv', ['pv_name', 'pv_free']);
      // As with lvextend, the volume stays on its disks if they have room.
      const hasRoom = disks.every((disk) =>
        rows.some((row) => row.pv_name === disk && Number(row.pv_free) >= perDisk),
      );
      await createVolume(node, volume.group, name, needed, [OWNED, INCOMPLETE, GROWING], {
        stripes: disks.length,
        disks: hasRoom ? disks : [],
      });
      await zeroVolume(clock, node, id, { report });
      await tagVolume(node, id, ZEROED, true);
    },
    async extend(holder = node) {
      if ((await readVolumes(node)).find((one) => one.id === volume.id)?.size !== volume.size)
        fail(`${volume.id} was resized on ${node.name} while this command was running`);
      // Each node may have its own name for a shared disk.
      const ranges = (await segmentsOf(holder, id)).flatMap((segment) => segment.ranges);
      // The content of discarded extents is undefined.
      const remove = ['lvm', 'lvremove', '--yes', '--config', 'devices/issue_discards=0', id];
      const allocate = [...lvextend, '--alloc', 'normal', ...ranges];
      if (group?.isShared === true) {
        await node.run(remove);
        await holder.run(allocate);
      } else {
        // A backup could otherwise write its scratch data to these extents while they are free.
        await node.run(withExtentLock(remove, allocate));
      }
    },
  };
}
