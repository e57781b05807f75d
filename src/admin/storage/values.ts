/** Names and sizes from the command line. */
import { shortened } from '#src/base/safe-text.ts';
import { fail } from './node.ts';

export const MIB: number = 2 ** 20;
const UNITS = 'MGT';
/** DRBD's limit is 1 PiB. */
const LARGEST = 2 ** 50;
/** drbdadm interprets these names as all resources or as a device, and LVM rejects the others. */
const RESERVED =
  /^(all$|minor-|snapshot|pvmove)|_(c(data|meta|orig|pool|vol)|i(meta|orig)|m(image|log)|pmspare|r(image|meta)|t(data|meta)|v(data|origin)|wcorig)/;

/** The name of a new guest, disk or volume group must be valid in LVM, DRBD, libvirt and cluster.xml. */
export function parseName(text: string): string {
  if (!/^[A-Za-z][\w.-]{0,47}$/.test(text))
    fail('A name starts with a letter, and has at most 48 letters, digits, dots, hyphens and underscores.');
  if (RESERVED.test(text)) fail('LVM or DRBD reserves this name. Choose another one.');
  return text;
}

/** Returns bytes, rounded up to a whole MiB. All units are binary. */
export function parseSize(text: string): number {
  const [, number, unit = ''] =
    /^(\d{1,10}(?:\.\d{1,6})?) ?([MGT])(?:i?B)?$/i.exec(shortened(text, 40)) ?? [];
  const size = Math.ceil(Number(number) * 1024 ** UNITS.indexOf(unit.toUpperCase())) * MIB;
  if (!(size > 0 && size <= LARGEST))
    fail('Specify a size from 1M to 1024T with its unit, such as 512M, 20G or 1.5T.');
  return size;
}

export function sizeText(bytes: number): string {
  const power = Math.max(1, Math.min(4, Math.floor(Math.log2(bytes) / 10)));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${' KMGT'[power]}iB`;
}
