/** Checks that the host's LVM ignores guest disks, and finds its own volume groups on DRBD instead of the backing disks. */
import { firstOf } from '#src/conditions/format.ts';
import { type Complaint, warning } from '../requirements.ts';
import { devicesIn, isScanned, type LvmSettings } from './lvm-settings.ts';

export interface DrbdDisk {
  readonly minor: number;
  /** The resource name, as used in /dev/drbd/by-res. */
  readonly resource: string;
  /** The path of the backing disk and its symlink target. The last entry is the kernel's name. */
  readonly underlying: readonly string[];
}

/** Maximum number of devices listed in a message. */
const MAX_LISTED = 3;
/** This file overrides lvm.conf. */
const LOCAL_SETTINGS = '/etc/lvm/lvmlocal.conf';

/**
 * `listed` is the content of the devices file, or undefined if LVM uses its filters. `all` means that every DRBD device
 * on the host is a guest disk.
 */
export function lvmComplaints(
  disks: readonly DrbdDisk[],
  settings: LvmSettings,
  { listed, all }: { readonly listed: string | undefined; readonly all: boolean },
): readonly Complaint[] {
  const own = disks.map(namesOf);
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
  ];
  return [
    warning(
      `LVM on this host scans ${firstOf([...devices, ...lower], MAX_LISTED)}, where guest data is stored. ${risk}`,
      filterHint(patterns, settings),
    ),
  ];
}

/** Checks a DRBD device that holds a volume group of the host. `listed` is as for lvmComplaints. */
export function groupComplaints(
  disk: DrbdDisk,
  settings: LvmSettings,
  listed: string | undefined,
): readonly Complaint[] {
  const { underlying } = disk;
  const names = namesOf(disk);
  const [device] = names;
  const [backing] = underlying;
  const isExposed = isDisk(underlying, settings);
  const risk = 'Writes to the backing disk bypass DRBD and corrupt the volume group';
  const hidden = `LVM on this host cannot find a volume group on ${device}`;
  const found: Complaint[] = [];
  if (listed === undefined) {
    if (isExposed && isScanned(underlying, settings) === true)
      found.push(
        warning(
          `LVM on this host scans ${backing}, the backing disk of ${device}. ${risk}`,
          filterHint([`r|^(${backing})$|`], settings),
        ),
      );
    if (isScanned(names, settings) === false)
      found.push(
        warning(
          `${hidden}, because a filter rejects the device`,
          `add "a|^${device}$|" at the start of the filter that rejects it; see lvmconfig --type full devices/global_filter devices/filter`,
        ),
      );
    return found;
  }
  const known = devicesIn(listed);
  // LVM identifies a DRBD device only by its name. While the device is missing, LVM searches for its PVID, ignores the
  // filters, and rewrites the entry to the disk on which it finds the PVID.
  if (isExposed && settings.searches)
    found.push(
      warning(
        `while DRBD is down, LVM on this host may replace ${device} in its devices file with the backing disk ${backing}. ${risk}`,
        `set devices/search_for_devnames = "none" in ${LOCAL_SETTINGS}`,
      ),
    );
  const entry = underlying.find((name) => known.includes(name));
  if (entry !== undefined)
    found.push(
      warning(
        `the LVM devices file on this host lists ${entry}, the backing disk of ${device}. ${risk}`,
        `run lvmdevices --deldev ${entry}; global_filter has no effect with a devices file`,
      ),
    );
  if (!names.some((name) => known.includes(name)))
    found.push(
      warning(
        `${hidden}, because its devices file does not list the device`,
        `run lvmdevices --adddev ${device} while DRBD is Primary on this host`,
      ),
    );
  return found;
}

function namesOf({ minor, resource }: DrbdDisk): readonly string[] {
  return [`/dev/drbd${minor}`, `/dev/drbd/by-res/${resource}`];
}

/** Puts the patterns before the existing ones. The default pattern is dropped, because it would accept an alias. */
function filterHint(patterns: readonly string[], { globalFilter }: LvmSettings): string {
  const all = [...patterns, ...globalFilter.filter((pattern) => pattern !== 'a|.*|')];
  return `set devices/global_filter = [ ${all.map((one) => `"${one}"`).join(', ')} ] in ${LOCAL_SETTINGS}`;
}

/** Whether LVM would scan this kind of device. It skips logical volumes by default. */
function isDisk(names: readonly string[], { scansVolumes }: LvmSettings): boolean {
  const kernel = names.at(-1) ?? '';
  return /^\/dev\/[^/]+$/.test(kernel) && (scansVolumes || !kernel.startsWith('/dev/dm-'));
}
