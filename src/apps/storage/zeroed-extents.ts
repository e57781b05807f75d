/**
 * Extends a logical volume with extents that were zeroed in a temporary volume. They cannot be zeroed after the
 * extension, because DRBD starts to use the added space whenever it reconnects.
 */
import type { Clock } from '#src/host/ports.ts';
import { INCOMPLETE, OWNED, type SurveyedNode } from './designs/design.ts';
import { fail } from './node.ts';
import type { Report } from './plan.ts';
import {
  createVolume,
  groupOn,
  lvmReport,
  removeVolume,
  requireNoSnapshots,
  requireSpace,
  tagVolume,
  type Volume,
  volumeSize,
} from './tools/lvm.ts';
import { zeroVolume } from './zeroing.ts';

const GROWING = 'picket_growing';
const ZEROED = 'picket_zeroed';

export interface Extension {
  /** Absent for a thin, striped, cached or RAID volume, whose extents only LVM can arrange. */
  readonly zero?: (report: Report) => Promise<void>;
  extend(): Promise<void>;
}

/** Throws unless the volume can grow to that size. */
export async function planExtension(
  clock: Clock,
  node: SurveyedNode,
  volume: Volume,
  size: number,
): Promise<Extension> {
  const group = groupOn(node, volume.group);
  const name = `${volume.name}.growing`;
  const id = `${volume.group}/${name}`;
  const leftover = node.volumes.find((one) => one.id === id);
  const lvextend = ['lvm', 'lvextend', '--size', `${size}b`, volume.id];
  requireNoSnapshots(node, volume);
  if (leftover?.tags.includes(GROWING) === false) fail(`${id} already exists on ${node.name}. Rename it`);
  requireSpace(node, group, size - volume.size - (leftover?.size ?? 0));
  const segments = await segmentsOf(node, volume.id);
  if (segments.some(({ type }) => type !== 'linear'))
    return { extend: async () => void (await node.run(lvextend)) };
  const extent = group?.extent ?? 1;
  const added = Math.ceil(size / extent) * extent - volume.size;

  return {
    async zero(report) {
      if (leftover?.size === added && leftover.tags.includes(ZEROED)) return;
      if (leftover !== undefined) await removeVolume(node, id);
      // As with lvextend, the volume stays on its disk if that has room.
      const disk = (await lvmReport(node, 'pv', ['pv_name', 'pv_free'])).find(
        (row) => segments.at(-1)?.range.startsWith(`${row.pv_name}:`) && Number(row.pv_free) >= added,
      );
      await createVolume(node, volume.group, name, added, [OWNED, INCOMPLETE, GROWING], disk?.pv_name);
      await zeroVolume(clock, node, id, { report });
      await tagVolume(node, id, ZEROED, true);
    },
    async extend() {
      if ((await volumeSize(node, volume.id)) !== volume.size)
        fail(`${volume.id} was resized on ${node.name} while this command was running`);
      const ranges = (await segmentsOf(node, id)).map(({ range }) => range);
      // The content of discarded extents is undefined.
      await node.run(['lvm', 'lvremove', '--yes', '--config', 'devices/issue_discards=0', id]);
      await node.run([...lvextend, '--alloc', 'normal', ...ranges]);
    },
  };
}

/** The `range` of a linear segment has the form `/dev/sdb:100-199`. */
async function segmentsOf(
  node: SurveyedNode,
  id: string,
): Promise<readonly { readonly type: string; readonly range: string }[]> {
  const text = await node.run(['lvm', 'lvs', '--noheadings', '-o', 'segtype,seg_pe_ranges', id]);
  const segments = [...text.matchAll(/^ *(\S+) *(\S*)/gm)].map(([, type = '', range = '']) => ({
    type,
    range,
  }));
  return segments.length > 0 ? segments : fail(`cannot parse the output of lvs on ${node.name}`);
}
