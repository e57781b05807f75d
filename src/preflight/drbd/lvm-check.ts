/** Checks whether the host's LVM scans guest disks, in which case it would activate their volume groups. */
import { firstOf } from '#src/conditions/format.ts';
import { type Complaint, warning } from '../wanted.ts';
import { devicesIn, isScanned, type LvmSettings } from './lvm-settings.ts';

export interface GuestDisk {
  readonly minor: number;
  /** The resource name, as used in /dev/drbd/by-res. */
  readonly resource: string;
  /** The path of the backing disk and its symlink target. The last entry is the kernel's name. */
  readonly underlying: readonly string[];
}

/** Maximum number of devices listed in a message. */
const MAX_LISTED = 3;

/**
 * `listed` is the content of the devices file, or undefined if LVM uses its filters. `all` means that every DRBD device
 * on the host is a guest disk.
 */
export function lvmComplaints(
  disks: readonly GuestDisk[],
  settings: LvmSettings,
  { listed, all }: { readonly listed: string | undefined; readonly all: boolean },
): readonly Complaint[] {
  const own = disks.map(({ minor, resource }) => [`/dev/drbd${minor}`, `/dev/drbd/by-res/${resource}`]);
  const backing = disks.map((disk) => disk.underlying).filter((names) => isDisk(names, settings));
  const risk = "LVM may activate a guest's volume group, which prevents DRBD from becoming Secondary";
  if (listed !== undefined) {
    const known = devicesIn(listed);
    const seen = [...own, ...backing].flatMap((names) => names.find((name) => known.includes(name)) ?? []);
    if (seen.length === 0) return [];
    return [
      warning(
        `LVM on this host uses ${firstOf(seen, MAX_LISTED)}, where guest data is stored. ${risk}`,
        `run lvmdevices --deldev ${seen[0]}, and repeat for each device`,
      ),
    ];
  }
  const scanned = (groups: readonly (readonly string[])[]): readonly string[] =>
    groups.filter((names) => isScanned(names, settings) === true).map((names) => names.at(0) ?? '');
  const devices = scanned(own);
  const lower = scanned(backing);
  if (devices.length + lower.length === 0) return [];
  const numbers = devices.map((name) => name.slice('/dev/drbd'.length));
  const patterns = [
    ...(numbers.length === 0 ? [] : [all ? 'r|^/dev/drbd|' : `r|^/dev/drbd(${numbers.join('|')})$|`]),
    ...(lower.length === 0 ? [] : [`r|^(${lower.join('|')})$|`]),
    ...settings.globalFilter.filter((pattern) => pattern !== 'a|.*|'),
  ];
  return [
    warning(
      `LVM on this host scans ${firstOf([...devices, ...lower], MAX_LISTED)}, where guest data is stored. ${risk}`,
      `in the devices section of /etc/lvm/lvm.conf, set global_filter = [ ${patterns.map((one) => `"${one}"`).join(', ')} ]`,
    ),
  ];
}

/** Whether LVM would scan this kind of device. It skips logical volumes by default. */
function isDisk(names: readonly string[], { scansVolumes }: LvmSettings): boolean {
  const kernel = names.at(-1) ?? '';
  return /^\/dev\/[^/]+$/.test(kernel) && (scansVolumes || !kernel.startsWith('/dev/dm-'));
}
