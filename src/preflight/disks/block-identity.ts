/** Identifies block devices and the devices that they are stacked on. It reads only sysfs and /run, which never hang. */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { type Fingerprint, volumeId, wwnOf } from './fingerprint.ts';

export interface DiskIdentity {
  /** Two disks are the same if they have a key in common. Only keys that start with `id` are valid on other hosts. */
  readonly keys: readonly string[];
  /** The keys of all devices that hold this disk's data, such as the LUN of a partition or DRBD's backing volume. */
  readonly underlying: readonly string[];
}

type BlockIdentity = DiskIdentity & Pick<Fingerprint, 'ids'>;

/** Returns a function that takes a device number (`MAJOR:MINOR`), and reads each device only once. It never rejects. */
export function blockIdentifier(
  files: Pick<Files, 'read' | 'list'>,
): (device: string) => Promise<BlockIdentity> {
  const known = new Map<string, Promise<BlockIdentity>>();

  function identify(device: string): Promise<BlockIdentity> {
    return known.getOrInsertComputed(device, inspect);
  }

  async function inspect(device: string): Promise<BlockIdentity> {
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
    const [mapper = '', nvme = '', scsi = ''] = await Promise.all(
      ['dm/uuid', 'wwid', 'device/wwid'].map(read),
    );
    // The UUID of an array with firmware metadata is zero, and that of an array without metadata is random.
    const raid = /^\d/.test(await read('md/metadata_version')) ? await read('md/uuid') : '';
    // QEMU gives the same default serial numbers to the disks of every virtual host.
    const id = [mapper, raid, nvme, scsi].find((one) => one !== '' && !/\bQM0000\d/.test(one));
    // A partition is the same one on every path to its disk. kpartx prefixes the disk's UUID with the number.
    const part = (await read('partition')) || /^part(\d+)-/.exec(id ?? '')?.[1];
    const isWhole = id?.startsWith('mpath-') === true || (await read('loop/offset')) === '0';
    const udev = await readTextOrEmpty(files, `/run/udev/data/b${device}`);
    const remote = [...udev.matchAll(/^S:(.*)$/gm)].flatMap(([, link]) => networkKeys(`/dev/${link}`));
    // Other stacked devices inherit no identifier, because those below DRBD or a cache differ between hosts.
    const isPath = part !== undefined || id?.startsWith('mpath-') === true;
    const inherited = lower
      .flatMap((one) => Object.entries(one.ids))
      .map(([kind, value]) => [kind, part === undefined ? value : `${value} partition ${part}`] as const);
    return {
      ids: isPath
        ? Object.fromEntries(inherited)
        : ownIds({ mapper, raid, wwid: nvme || scsi, name: await read('dm/name'), udev }),
      keys: [
        `device ${device}`,
        ...(id === undefined ? [] : [`id ${id}`]),
        ...(isWhole ? lowerKeys : []),
        ...(part === undefined ? [] : lowerKeys.map((key) => `${key} part ${part}`)),
      ],
      underlying: [...new Set([...lowerKeys, ...remote, ...lower.flatMap(({ underlying }) => underlying)])],
    };
  }

  return identify;
}

type DeviceTexts = Readonly<Record<'mapper' | 'raid' | 'wwid' | 'name' | 'udev', string>>;

function ownIds({ mapper, raid, wwid, name, udev }: DeviceTexts): Fingerprint['ids'] {
  // The volume's own UUID is omitted. A volume that is created again in a shared group changes for all hosts.
  const [, group] = /^LVM-(.{32})/.exec(mapper) ?? [];
  if (group !== undefined && name !== '') return volumeId(name, group);
  const [, luks] = /^CRYPT-LUKS\d-(\w{32})-/.exec(mapper) ?? [];
  if (luks !== undefined) return { 'LUKS volume': luks };
  if (mapper !== '') return {};
  if (raid !== '') return { 'RAID array': raid };
  const [, wwn] = /^E:ID_WWN_WITH_EXTENSION=(0x\w+)$/m.exec(udev) ?? /^E:ID_WWN=(0x\w+)$/m.exec(udev) ?? [];
  return { ...wwnOf(wwid), ...(wwn !== undefined && { 'WWN (udev)': wwn }) };
}

/**
 * QEMU's name for the RBD image or the iSCSI LUN behind one of udev's links. It belongs in `underlying`, where it matches
 * no other kernel device, because a target can present a different disk to each host under one LUN number.
 */
export function networkKeys(link: string): readonly string[] {
  const whole = link.replace(/-part\d+$/, '');
  const [, image] = /^\/dev\/rbd\/(.+)$/.exec(whole) ?? [];
  const [, target, lun] = /^\/dev\/disk\/by-path\/.*?ip-.+?-iscsi-(.+)-lun-(\d+)$/.exec(whole) ?? [];
  if (image !== undefined) return [`path rbd:${image}`];
  return target === undefined ? [] : [`path iscsi:${target}/${lun}`];
}
