/** Finds the local volume group for a guest's scratch space. It is never replicated or shared, so it cannot block the stop of shared storage. */
import { OWNED } from '#src/admin/storage/designs/design.ts';
import { type LvmHost, lvmReport } from '#src/admin/storage/tools/lvm.ts';
import type { DomainDisk } from '#src/libvirt/domain-xml.ts';

export interface LocalGroup {
  readonly name: string;
  readonly free: number;
}

/** Prefers a group below the guest's DRBD devices, which is as fast as its disks, to another group of `picket disk init`. */
export async function findGroup(
  host: LvmHost,
  disks: readonly DomainDisk[],
): Promise<LocalGroup | undefined> {
  const backing: (string | undefined)[] = [];
  for (const disk of disks) backing.push(await groupBelowDrbd(host, disk).catch(() => undefined));
  const rows = await lvmReport(host, 'vg', ['vg_name', 'vg_free', 'vg_tags', 'vg_shared']);
  const local = rows
    .filter((row) => row.vg_shared !== '1')
    .sort((a, b) => Number(b.vg_free) - Number(a.vg_free));
  const found =
    local.find((row) => backing.includes(row.vg_name)) ??
    local.find((row) => row.vg_tags.split(',').includes(OWNED));
  return found && { name: found.vg_name, free: Number(found.vg_free) };
}

/** Rejects if the disk is not on a block device, as with NFS. */
async function groupBelowDrbd({ run }: LvmHost, { kind, source }: DomainDisk): Promise<string | undefined> {
  const list = ['--noheadings', '--raw', '--output'];
  const device =
    kind === 'file' ? await run(['findmnt', '--nofsroot', ...list, 'SOURCE', '--target', source]) : source;
  const stack = await run(['lsblk', '--inverse', ...list, 'NAME,TYPE', '--', device.trim()]);
  // device-mapper joins the names of the group and the volume with a hyphen, and doubles their own hyphens.
  return /^drbd\d+ .*\n((?:[\w.+]|--)+)-\S+ lvm$/m.exec(stack)?.[1]?.replaceAll('--', '-');
}
