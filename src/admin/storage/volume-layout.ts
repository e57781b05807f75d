/** Determines the physical extents of a logical volume, and how LVM arranges further ones. */
import { fail, type Node } from './node.ts';

export interface Layout {
  /** The disks on which the volume ends. LVM takes the same number of extents for each of them. */
  readonly disks: readonly string[];
  /** How many of these disks add capacity. The others hold copies or parity. */
  readonly stripes: number;
}

interface Segment {
  readonly type: string;
  /** A range has the form `/dev/sdb:100-199`, or `web_rimage_0:0-99` for a subvolume. */
  readonly ranges: readonly string[];
}

export async function segmentsOf(node: Node, id: string): Promise<readonly Segment[]> {
  const text = await node.run(['lvm', 'lvs', '--all', '--noheadings', '-o', 'segtype,seg_pe_ranges', id]);
  const segments = (text.match(/\S.*/g) ?? []).map((line) => {
    const [type = '', ...ranges] = line.trim().split(/\s+/);
    return { type, ranges };
  });
  return segments.length > 0 ? segments : fail(`cannot parse the output of lvs on ${node.name}`);
}

/** Returns undefined for a thin or VDO volume, which grows without physical extents. Throws if they would have old data. */
export async function layoutOf(node: Node, group: string, name: string): Promise<Layout | undefined> {
  const { type = '', ranges = [] } = (await segmentsOf(node, `${group}/${name}`)).at(-1) ?? {};
  if (type === 'thin') await requireZeroing(node, group, name);
  if (ranges.length === 0 || type === 'vdo') return undefined;
  const parts: Layout[] = [];
  for (const range of ranges) {
    const device = range.replace(/:\d+-\d+$/, '').replace(/^\[(.*)\]$/, '$1');
    const part = device.startsWith('/')
      ? { disks: [device], stripes: 1 }
      : await layoutOf(node, group, device);
    if (part === undefined) return undefined;
    parts.push(part);
  }
  return {
    disks: parts.flatMap(({ disks }) => disks),
    stripes: dataStripes(type, parts.length) * (parts[0]?.stripes ?? 1),
  };
}

/** The first write to a chunk of a thin pool without zeroing exposes what its previous volume left in the rest of it. */
async function requireZeroing(node: Node, group: string, name: string): Promise<void> {
  const field = async (column: string, volume: string): Promise<string> =>
    (await node.run(['lvm', 'lvs', '--all', '--noheadings', '-o', column, `${group}/${volume}`])).trim();
  const pool = await field('pool_lv', name);
  if ((await field('lv_attr', pool))[7] !== 'z')
    fail(
      `the thin pool ${group}/${pool} on ${node.name} does not zero new blocks, so the guest could read the data of removed volumes. Run there: lvchange --zero y ${group}/${pool}`,
    );
}

function dataStripes(type: string, parts: number): number {
  if (type === 'raid1' || type === 'mirror') return 1;
  // LVM's RAID 10 always has two copies.
  if (type.startsWith('raid10')) return parts / 2;
  if (type.startsWith('raid6')) return parts - 2;
  return /^raid[45]/.test(type) ? parts - 1 : parts;
}
