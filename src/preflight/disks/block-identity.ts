/** Identifies block devices and the devices that they are stacked on. It reads only sysfs, which never hangs. */
import { type Files, readTextOrEmpty } from '#src/host/ports.ts';

export interface DiskIdentity {
  /** Two disks are the same if they have a key in common. Only keys that start with `id` are valid on other hosts. */
  readonly keys: readonly string[];
  /** The keys of all devices that hold this disk's data, such as the LUN of a partition or DRBD's backing volume. */
  readonly underlying: readonly string[];
}

/** Returns a function that takes a device number (`MAJOR:MINOR`), and reads each device only once. It never rejects. */
export function blockIdentifier(
  files: Pick<Files, 'read' | 'list'>,
): (device: string) => Promise<DiskIdentity> {
  const known = new Map<string, Promise<DiskIdentity>>();

  function identify(device: string): Promise<DiskIdentity> {
    const identity = known.get(device) ?? inspect(device);
    known.set(device, identity);
    return identity;
  }

  async function inspect(device: string): Promise<DiskIdentity> {
    const directory = `/sys/dev/block/${device}`;
    const list = (path: string): Promise<readonly string[]> => files.list(path).catch(() => []);
    const entries = ['..', ...(await list(directory))];
    const read = async (path: string): Promise<string> => {
      if (!entries.includes(path.split('/')[0] ?? '')) return '';
      return (await readTextOrEmpty(files, `${directory}/${path}`)).trim();
    };
    const parents = entries.includes('partition')
      ? ['..']
      : (await list(`${directory}/slaves`)).map((name) => `slaves/${name}`);
    const numbers = await Promise.all(parents.map((parent) => read(`${parent}/dev`)));
    const lower = await Promise.all(numbers.filter((one) => one !== '').map(identify));
    const file = await read('loop/backing_file');
    const lowerKeys = [...lower.flatMap(({ keys }) => keys), ...(file === '' ? [] : [`path ${file}`])];
    const ids = await Promise.all(['dm/uuid', 'md/uuid', 'wwid', 'device/wwid'].map(read));
    // QEMU gives the same default serial numbers to the disks of every virtual host.
    const id = ids.find((one) => one !== '' && !/\bQM0000\d/.test(one));
    // A partition is the same one on every path to its disk. kpartx prefixes the disk's UUID with the number.
    const part = (await read('partition')) || /^part(\d+)-/.exec(id ?? '')?.[1];
    const isWhole = id?.startsWith('mpath-') === true || (await read('loop/offset')) === '0';
    return {
      keys: [
        `device ${device}`,
        ...(id === undefined ? [] : [`id ${id}`]),
        ...(isWhole ? lowerKeys : []),
        ...(part === undefined ? [] : lowerKeys.map((key) => `${key} part ${part}`)),
      ],
      underlying: [...new Set([...lowerKeys, ...lower.flatMap(({ underlying }) => underlying)])],
    };
  }

  return identify;
}
