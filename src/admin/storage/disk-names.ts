/** The names that Picket gives to the disks of a guest. */
import { parseName } from './values.ts';

/** Whether Picket gives this name to a disk of the guest, also in a restore or a snapshot. `index` selects one of its disks. */
export function isNamedAfter(guest: string, name: string, index?: number): boolean {
  const stem = stemOf(guest);
  const parts = name.startsWith(stem) ? /^(?:-[rs]\d+)?(?:-disk(\d+))?$/.exec(name.slice(stem.length)) : null;
  return parts !== null && (index === undefined || Number(parts[1] ?? 1) === index + 1);
}

/** libvirt allows more names than LVM and DRBD. */
export function stemOf(guest: string): string {
  try {
    return parseName(guest);
  } catch {
    return `vm-${guest.replaceAll(/[^A-Za-z\d.]/g, '-').slice(0, 40)}`;
  }
}
