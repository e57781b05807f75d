/** Queries and changes LVM on a node. */
import { parseJson } from '#src/base/json.ts';
import { commandLine } from '#src/conditions/step.ts';
import { fail, type Node } from '../node.ts';
import { sizeText } from '../values.ts';

export interface Group {
  readonly name: string;
  readonly free: number;
  readonly extent: number;
  readonly tags: readonly string[];
  /** The UUID is the same on all nodes if the group is on shared storage. */
  readonly uuid: string;
  readonly isShared: boolean;
  readonly isPartial: boolean;
}

export interface Volume {
  readonly group: string;
  readonly name: string;
  /** `GROUP/NAME`. */
  readonly id: string;
  readonly size: number;
  readonly tags: readonly string[];
  /** All names of the device, starting with /dev/GROUP/NAME. */
  readonly paths: readonly string[];
  readonly isActive: boolean;
  readonly isOpen: boolean;
  /** The name of the volume that this is a snapshot of; otherwise empty. */
  readonly origin: string;
}

export interface LvmState {
  readonly groups: readonly Group[];
  readonly volumes: readonly Volume[];
}

export type LvmHost = Pick<Node, 'name' | 'run' | 'runIfInstalled'>;

/** lvmlockd grants no locks for new volume groups unless a shared group is running. */
export const WITHOUT_LOCKS: readonly string[] = ['--config', 'global/use_lvmlockd=0'];

/**
 * Returns one command that runs these in order, while no backup can allocate scratch space on the node. LVM closes the
 * descriptors that it inherits, so a shell keeps the lock even if flock is killed.
 */
export function withExtentLock(...commands: readonly (readonly string[])[]): readonly string[] {
  const script = `${commands.map((command) => commandLine({ command })).join(' && ')} || exit 1`;
  return ['flock', '/run/picket-extents.lock', 'env', 'LVM_SUPPRESS_FD_WARNINGS=1', 'sh', '-c', script];
}

export async function lvmReport<Field extends string>(
  node: LvmHost,
  kind: 'pv' | 'vg' | 'lv',
  fields: readonly Field[],
): Promise<readonly Readonly<Record<Field, string>>[]> {
  const format = ['--reportformat', 'json', '--units', 'b', '--nosuffix', '--binary'];
  const text = await node.runIfInstalled(['lvm', `${kind}s`, ...format, '-o', fields.join(',')]);
  if (text === undefined) return [];
  const parsed = parseJson<{ readonly report?: readonly Record<string, Record<Field, string>[]>[] } | null>(
    text,
  );
  return parsed?.report?.[0]?.[kind] ?? fail(`cannot parse the output of ${kind}s on ${node.name}`);
}

export async function readLvm(node: Node): Promise<LvmState> {
  const rows = await lvmReport(node, 'vg', [
    'vg_name',
    'vg_free',
    'vg_extent_size',
    'vg_tags',
    'vg_uuid',
    'vg_shared',
    'vg_partial',
  ]);
  const groups = rows.map((row) => ({
    name: row.vg_name,
    free: Number(row.vg_free),
    extent: Number(row.vg_extent_size),
    tags: row.vg_tags.split(','),
    uuid: row.vg_uuid,
    isShared: row.vg_shared === '1',
    isPartial: row.vg_partial === '1',
  }));
  return { groups, volumes: await readVolumes(node) };
}

export async function readVolumes(node: Node): Promise<readonly Volume[]> {
  const rows = await lvmReport(node, 'lv', [
    'vg_name',
    'lv_name',
    'lv_size',
    'lv_tags',
    'lv_dm_path',
    'lv_kernel_minor',
    'lv_device_open',
    'origin',
  ]);
  return rows.map((row) => {
    const id = `${row.vg_name}/${row.lv_name}`;
    const isActive = /^\d+$/.test(row.lv_kernel_minor);
    return {
      group: row.vg_name,
      name: row.lv_name,
      id,
      size: Number(row.lv_size),
      tags: row.lv_tags.split(','),
      paths: [`/dev/${id}`, row.lv_dm_path, ...(isActive ? [`/dev/dm-${row.lv_kernel_minor}`] : [])],
      isActive,
      isOpen: row.lv_device_open === '1',
      origin: row.origin,
    };
  });
}

/** Throws unless the group has room for volumes of these sizes. */
export function requireSpace(node: Node, group: Group | undefined, ...sizes: readonly number[]): void {
  if (group === undefined) fail(`the volume group is not available on ${node.name}; see vgs there`);
  const { name, free, extent, isPartial } = group;
  if (isPartial)
    fail(
      `volume group ${name} on ${node.name} is missing a disk. Restore that disk, or see "Rebuild a node" in docs/disks.md`,
    );
  const needed = sizes.reduce((sum, size) => sum + Math.ceil(size / extent) * extent, 0);
  if (needed > free)
    fail(
      `volume group ${name} on ${node.name} has ${sizeText(free)} free, but ${sizeText(needed)} is required. Remove unused volumes, or add a disk with vgextend`,
    );
}

export function groupOn({ groups }: LvmState, name: string): Group | undefined {
  return groups.find((group) => group.name === name);
}

/** LVM cannot grow an active volume that has snapshots, and would remove them together with it. */
export function requireNoSnapshots(node: Node & LvmState, { id, group, name }: Volume): void {
  const snapshot = node.volumes.find((one) => one.group === group && one.origin === name);
  if (snapshot !== undefined)
    fail(
      `${id} on ${node.name} has a snapshot. If you no longer need it, run there: lvremove ${snapshot.id}`,
    );
}

/** The tags are set atomically with the creation, which fails if the name is taken. */
export function createVolume(
  node: LvmHost,
  group: string,
  name: string,
  size: number,
  tags: readonly string[],
  { stripes = 1, disks = [] }: { readonly stripes?: number; readonly disks?: readonly string[] } = {},
): Promise<unknown> {
  const tagging = tags.flatMap((tag) => ['--addtag', tag]);
  const place = [
    ...(stripes > 1 ? ['--type', 'striped', '--stripes', String(stripes)] : []),
    group,
    ...disks,
  ];
  return node.run(['lvm', 'lvcreate', '--yes', '--name', name, '--size', `${size}b`, ...tagging, ...place]);
}

export function tagVolume(node: Node, id: string, tag: string, isSet: boolean): Promise<unknown> {
  return node.run(['lvm', 'lvchange', isSet ? '--addtag' : '--deltag', tag, id]);
}

export async function volumeSize(node: Node, id: string): Promise<number> {
  return Number(await node.run(['blockdev', '--getsize64', `/dev/${id}`]));
}

/** With `issue_discards`, the duration depends on the size. Without any timeout, a lost connection would terminate LVM. */
export function removeVolume(node: Node, id: string): Promise<unknown> {
  return node.run(['lvm', 'lvremove', '--yes', id], { timeout: 86_400_000 });
}
