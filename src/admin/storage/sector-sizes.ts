/** DRBD connects disks with different logical sector sizes, but detaches a disk at the first write that is too small for it. */
import { listed } from '#src/conditions/format.ts';
import type { SurveyedNode } from './designs/design.ts';
import { fail } from './node.ts';
import { settled } from './plan.ts';
import { DRBD_DIRECTORY } from './tools/drbd.ts';
import { lvmReport } from './tools/lvm.ts';

export interface SectorSize {
  readonly node: string;
  readonly device: string;
  readonly bytes: number;
}

export async function sectorSizeOf(node: SurveyedNode, device: string): Promise<SectorSize> {
  return { node: node.name, device, bytes: Number(await node.run(['blockdev', '--getss', device])) };
}

/** LVM may place a new volume on any disk of the group. */
export async function sectorSizesIn(node: SurveyedNode, group: string): Promise<readonly SectorSize[]> {
  const members = (await lvmReport(node, 'pv', ['pv_name', 'vg_name'])).filter(
    (row) => row.vg_name === group && row.pv_name.startsWith('/'),
  );
  return settled(members.map((row) => sectorSizeOf(node, row.pv_name)));
}

/** The `block-size` option of DRBD 9 that a new resource inherits on all of these nodes, or 0. */
export async function commonBlockSize(nodes: readonly SurveyedNode[]): Promise<number> {
  const files = await settled(nodes.map((node) => node.text(`${DRBD_DIRECTORY}/global_common.conf`)));
  return Math.min(...files.map((text) => Number(/^[^#\n]*\bblock-size\s+(\d+)/m.exec(text ?? '')?.[1] ?? 0)));
}

/** DRBD issues no writes that are smaller than `blockSize`. */
export function requireSameSectors(disks: readonly SectorSize[], blockSize: number): void {
  if (new Set(disks.map(({ bytes }) => Math.max(bytes, blockSize))).size <= 1) return;
  const sizes = listed(disks.map(({ node, device, bytes }) => `${bytes} bytes for ${device} on ${node}`));
  fail(
    `the logical sector sizes differ: ${sizes}. A small write would stop the replication. Use disks with the same sector size; see "Sector sizes" in docs/disks.md`,
  );
}
