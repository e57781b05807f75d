/** Whether LVM of this host looks into the disks of guests, whose volume groups it would then activate. Pure. */
import { firstOf } from '#src/conditions/words.ts';
import { type Complaint, warning } from '../wanted.ts';
import { devicesIn, isScanned, type LvmSettings } from './lvm-settings.ts';

export interface GuestDisk {
  readonly minor: number;
  /** The resource, which names the device beneath /dev/drbd/by-res. */
  readonly resource: string;
  /** Names of the disk beneath, with what links lead to; the last one is the kernel's. */
  readonly beneath: readonly string[];
}

/** Most devices that a message names. */
const MOST = 3;

/**
 * `listed`: text of the devices file; undefined where LVM goes by its filters. `all`: whether every DRBD device of the
 * host is a guest's disk.
 */
export function lvmComplaints(
  disks: readonly GuestDisk[],
  settings: LvmSettings,
  { listed, all }: { readonly listed: string | undefined; readonly all: boolean },
): readonly Complaint[] {
  const own = disks.map(({ minor, resource }) => [`/dev/drbd${minor}`, `/dev/drbd/by-res/${resource}`]);
  const beneath = disks.map((disk) => disk.beneath).filter((names) => isDisk(names, settings));
  const risk = "it may activate a volume group of a guest, and then DRBD can't become Secondary";
  if (listed !== undefined) {
    const known = devicesIn(listed);
    const seen = [...own, ...beneath].flatMap((names) => names.find((name) => known.includes(name)) ?? []);
    if (seen.length === 0) return [];
    return [
      warning(
        `LVM of this host uses ${firstOf(seen, MOST)}, where guests have their data: ${risk}`,
        `lvmdevices --deldev ${seen[0]}, and so for each`,
      ),
    ];
  }
  const scanned = (groups: readonly (readonly string[])[]): readonly string[] =>
    groups.filter((names) => isScanned(names, settings) === true).map((names) => names.at(0) ?? '');
  const devices = scanned(own);
  const lower = scanned(beneath);
  if (devices.length + lower.length === 0) return [];
  const numbers = devices.map((name) => name.slice('/dev/drbd'.length));
  const patterns = [
    ...(numbers.length === 0 ? [] : [all ? 'r|^/dev/drbd|' : `r|^/dev/drbd(${numbers.join('|')})$|`]),
    ...(lower.length === 0 ? [] : [`r|^(${lower.join('|')})$|`]),
    ...settings.globalFilter.filter((pattern) => pattern !== 'a|.*|'),
  ];
  return [
    warning(
      `LVM of this host looks into ${firstOf([...devices, ...lower], MOST)}, where guests have their data: ${risk}`,
      `in the section devices of /etc/lvm/lvm.conf: global_filter = [ ${patterns.map((one) => `"${one}"`).join(', ')} ]`,
    ),
  ];
}

/** Whether LVM may find anything there: it passes over logical volumes unless told otherwise. */
function isDisk(names: readonly string[], { scansVolumes }: LvmSettings): boolean {
  const kernel = names.at(-1) ?? '';
  return /^\/dev\/[^/]+$/.test(kernel) && (scansVolumes || !kernel.startsWith('/dev/dm-'));
}
