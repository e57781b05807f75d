/** What the kernel tells of the GFS2 that are mounted here. Nothing of it needs a lock, so it is told also while they stand still. */
import type { Operation } from '../agent.ts';
import { readMounts } from './mount-table.ts';
import { folderOf } from './unmounting.ts';

/** A folder for each GFS2 that is mounted, by its lock table. */
const FOLDER = '/sys/fs/gfs2';

export interface Gfs2Mount {
  readonly path: string;
  /** Whether the kernel has given it up on this host. */
  readonly withdrawn: boolean;
}

/** The GFS2 on the resource's mount point; undefined when none is there, or that can't be told. */
export async function gfs2Mount(operation: Operation): Promise<Gfs2Mount | undefined> {
  const { files } = operation.ports;
  const read = async (path: string): Promise<string> =>
    new TextDecoder().decode(await files.read(path).catch(() => undefined)).trim();
  const names = await files.list(FOLDER).catch(() => []);
  if (names.length === 0) return undefined;
  const mounts = await readMounts(files).catch(() => []);
  const written = operation.resource.attributes['mountpoint']?.trim().replace(/\/+$/, '');
  const path = mounts.find((one) => one.path === written)?.path ?? (await folderOf(operation));
  const device = mounts.findLast((one) => one.path === path)?.device;
  for (const name of names) {
    if ((await read(`${FOLDER}/${name}/id`)) !== device) continue;
    return { path, withdrawn: (await read(`${FOLDER}/${name}/withdraw`)) === '1' };
  }
  return undefined;
}
