/** The `<disk>` elements of a guest's definition. */
import { escaped } from '#src/config/add-guest.ts';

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

/** With a host cache, a migration or failover would lose writes. */
export function diskXml(path: string, target: Target): string {
  const [type, source] = path.startsWith('/dev/') ? ['block', 'dev'] : ['file', 'file'];
  return `<disk type="${type}" device="disk"><driver name="qemu" type="raw" cache="none" io="native"/><source ${source}="${escaped(path)}"/>${targetXml(target)}</disk>`;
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

/** The paths of a new guest's drives. The guest boots from the first disk, or else from the first CD. */
export interface Drives {
  readonly disks: readonly string[];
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
  const first = disks.slice(0, 1).map((path) => diskXml(path, next(bus)));
  // The installer is sdb on every guest, as the manual states.
  used.push('sda');
  // Cloud kernels may lack a SATA driver, or load it too late for cloud-init. A SATA disk cannot be read-only.
  const seedXml = (path: string): string =>
    bus === 'virtio' ? mediumXml('disk', path, next(bus)) : cdromXml(path, next(cdromBus));
  return [
    ...first,
    // A CD drive cannot be added to a running guest, so every guest gets one.
    ...(cdroms.length > 0 ? cdroms : [undefined]).map((path) => cdromXml(path, next(cdromBus))),
    ...disks.slice(1).map((path) => diskXml(path, next(bus))),
    ...(seed === undefined ? [] : [seedXml(seed)]),
  ].join('\n');
}
