/** Reads the sizes of the shared volumes that are in use on this host. It reads only sysfs, so it takes no cluster lock. */
import type { SharedVolume } from '#src/api/types/host-facts.ts';
import { type Files, HostError } from '#src/base/ports.ts';

const LOCKSPACES = '/sys/kernel/dlm';
const GFS2 = '/sys/fs/gfs2';
const DEVICES = '/sys/dev/block';
/** sysfs counts in this unit, whatever the sector size of the device. */
const SECTOR_BYTES = 512;

interface Device {
  /** The kernel's name, such as `dm-3`. */
  readonly name: string;
  /** The device-mapper name and UUID; empty for other devices. */
  readonly mapName: string;
  readonly mapUuid: string;
}

/** Returns the active volumes of shared volume groups and the devices of clustered GFS2 mounts. Rejects if sysfs is unreadable. */
export async function sharedVolumes(files: Pick<Files, 'read' | 'list'>): Promise<readonly SharedVolume[]> {
  const list = (path: string): Promise<readonly string[]> =>
    files.list(path).catch((error: unknown) => {
      if (error instanceof HostError && error.code === 'ENOENT') return [];
      throw error;
    });
  const read = async (path: string): Promise<string> =>
    new TextDecoder().decode(await files.read(path)).trim();
  const lockspaces = await list(LOCKSPACES);
  if (lockspaces.length === 0) return [];
  const tables = new Map<string, string>();
  for (const table of await list(GFS2))
    if (lockspaces.includes(table.split(':')[1] ?? '')) tables.set(await read(`${GFS2}/${table}/id`), table);
  // Each read takes several turns of the event loop, which are slow while doctor's other checks run.
  const found = (await list(DEVICES)).map(async (number): Promise<readonly SharedVolume[]> => {
    const at = `${DEVICES}/${number}`;
    const mapUuid = await read(`${at}/dm/uuid`);
    const mapName = mapUuid === '' ? '' : await read(`${at}/dm/name`);
    const [group, volume] = logicalVolumeOf({ mapName, mapUuid });
    const table = tables.get(number);
    const isShared = group !== undefined && lockspaces.includes(`lvm_${group}`);
    if (!isShared && table === undefined) return [];
    const size = Number(await read(`${at}/size`)) * SECTOR_BYTES;
    // A device-mapper device has the size 0 until its table is loaded.
    if (!(size > 0)) return [];
    if (table === undefined || group !== undefined) {
      const name = `${group}/${volume}`;
      return [{ kind: 'lvm', name, size, refresh: [['lvchange', '--refresh', name]] }];
    }
    const name = /^DEVNAME=(.+)$/m.exec(await read(`${at}/uevent`))?.[1] ?? `block/${number}`;
    return [{ kind: 'gfs2', name: table, size, refresh: rescan({ name, mapName, mapUuid }) }];
  });
  return (await Promise.all(found)).flat();
}

/** LVM joins the names of the group and the volume with a hyphen, and doubles the hyphens within them. */
function logicalVolumeOf({ mapName, mapUuid }: Omit<Device, 'name'>): readonly string[] {
  const parts = mapUuid.startsWith('LVM-') ? /^((?:[^-]|--)+)-(.+)$/.exec(mapName) : null;
  return parts?.slice(1).map((part) => part.replaceAll('--', '-')) ?? [];
}

/** The commands that update the size of a device. For an unknown kind, they show the devices that it is built on. */
function rescan({ name, mapName, mapUuid }: Device): SharedVolume['refresh'] {
  if (/^sd[a-z]+$/.test(name)) return [['sh', '-c', `echo 1 >/sys/block/${name}/device/rescan`]];
  if (/^drbd\d+$/.test(name)) return [['drbdadm', 'resize', name.replace('drbd', 'minor-')]];
  if (!mapUuid.startsWith('mpath-')) return [['lsblk', '--inverse', `/dev/${name}`]];
  return [
    ['sh', '-c', `echo 1 | tee /sys/block/${name}/slaves/*/device/rescan`],
    ['multipathd', 'resize', 'map', mapName],
  ];
}
