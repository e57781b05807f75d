/** Reads the state of GFS2 mounts from the kernel. This takes no locks, so it works while a file system is blocked. */
import { readTextOrEmpty } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { readMounts } from './mount-table.ts';
import { directoryOf } from './unmounting.ts';

/** Contains one directory per GFS2 mount, named after its lock table. */
const SYSFS_DIRECTORY = '/sys/fs/gfs2';

export interface Gfs2Mount {
  readonly path: string;
  /** Whether GFS2 has withdrawn from the file system on this host. */
  readonly withdrawn: boolean;
}

/** Returns the GFS2 mount at the resource's mount point, or undefined if none can be found. */
export async function gfs2Mount(operation: Operation): Promise<Gfs2Mount | undefined> {
  const { files } = operation.ports;
  const read = async (path: string): Promise<string> => (await readTextOrEmpty(files, path)).trim();
  const names = await files.list(SYSFS_DIRECTORY).catch(() => []);
  if (names.length === 0) return undefined;
  const mounts = await readMounts(files).catch(() => []);
  const written = operation.resource.attributes['mountpoint']?.trim().replace(/\/+$/, '');
  const path = mounts.find((one) => one.path === written)?.path ?? (await directoryOf(operation));
  const device = mounts.findLast((one) => one.path === path)?.device;
  for (const name of names) {
    if ((await read(`${SYSFS_DIRECTORY}/${name}/id`)) !== device) continue;
    return { path, withdrawn: (await read(`${SYSFS_DIRECTORY}/${name}/withdraw`)) === '1' };
  }
  return undefined;
}
