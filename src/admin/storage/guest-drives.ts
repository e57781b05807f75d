/** The `<disk>` elements of a guest's definition. */

import { checksum } from '#src/base/checksum.ts';
import { escaped } from '#src/base/xml/attributes.ts';

export interface Target {
  readonly dev: string;
  readonly bus: string;
}

/** Returns the first name on that bus that is not in `used`. */
export function freeTarget(used: readonly string[], bus: string): Target {
  const prefix = { virtio: 'vd', ide: 'hd' }[bus] ?? 'sd';
  let index = 0;
  while (used.includes(prefix + letters(index))) index += 1;
  return { dev: prefix + letters(index), bus };
}

function letters(index: number): string {
  return (index < 26 ? '' : letters(Math.floor(index / 26) - 1)) + String.fromCharCode(97 + (index % 26));
}

const targetXml = ({ dev, bus }: Target): string => `<target dev="${dev}" bus="${bus}"/>`;

/** The serial number identifies the disk in the guest's /dev/disk/by-id. virtio limits it to 20 characters. */
export function serialOf(name: string): string {
  if (/^[\w.-]{1,20}$/.test(name)) return name;
  return `${name.replaceAll(/[^\w.-]/g, '_').slice(0, 13)}-${checksum(name).slice(0, 6)}`;
}

export interface DiskDrive {
  readonly path: string;
  readonly serial: string;
}

/** With a host cache, a migration or failover would lose writes. A discard could make DRBD's copies differ (docs/disks.md). */
export function diskXml({ path, serial }: DiskDrive, target: Target): string {
  const [type, source] = path.startsWith('/dev/') ? ['block', 'dev'] : ['file', 'file'];
  return `<disk type="${type}" device="disk"><driver name="qemu" type="raw" cache="none" io="native"/><source ${source}="${escaped(path)}"/>${targetXml(target)}<serial>${serial}</serial></disk>`;
}

/** Without a path, the drive is empty. */
export function cdromXml(path: string | undefined, target: Target): string {
  return mediumXml('cdrom', path, target);
}

/** Each node has its own copy of the file. A missing copy must not prevent a failover. */
function mediumXml(device: 'cdrom' | 'disk', path: string | undefined, target: Target): string {
  const source = path === undefined ? '' : `<source file="${escaped(path)}" startupPolicy="optional"/>`;
  return `<disk type="file" device="${device}"><driver name="qemu" type="raw"/>${source}${targetXml(target)}<readonly/></disk>`;
}

/** A new guest's drives. The guest boots from the first disk, or else from the first CD. */
export interface Drives {
  readonly disks: readonly DiskDrive[];
  readonly cdroms: readonly string[];
  /** The cloud-init data. */
  readonly seed: string | undefined;
}

export function drivesXml({ disks, cdroms, seed }: Drives, bus: string, cdromBus: string): string {
  const used: string[] = [];
  function next(on: string): Target {
    const target = freeTarget(used, on);
    used.push(target.dev);
    return target;
  }
  const first = disks.slice(0, 1).map((disk) => diskXml(disk, next(bus)));
  // The installer is sdb on every guest, as the manual states.
  used.push('sda');
  // Cloud kernels may lack a SATA driver, or load it too late for cloud-init. A SATA disk cannot be read-only.
  const seedXml = (path: string): string =>
    bus === 'virtio' ? mediumXml('disk', path, next(bus)) : cdromXml(path, next(cdromBus));
  return [
    ...first,
    // A CD drive cannot be added to a running guest, so every guest gets one.
    ...(cdroms.length > 0 ? cdroms : [undefined]).map((path) => cdromXml(path, next(cdromBus))),
    ...disks.slice(1).map((disk) => diskXml(disk, next(bus))),
    ...(seed === undefined ? [] : [seedXml(seed)]),
  ].join('\n');
}
