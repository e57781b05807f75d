/**
 * Checks that a guest's disks exist on this host, and identifies them. The same path may refer to different disks on
 * two hosts, so disks are identified by their LUN, logical volume or DRBD resource.
 */

import type { GuestFinding, HostDisk } from '#src/api/types/guest-checks.ts';
import type { Commands, Files, HostError, Millis } from '#src/base/ports.ts';
import type { DomainDefinition, DomainDisk } from '#src/libvirt/domain-xml.ts';
import { MEDIA_DIRECTORY } from '#src/libvirt/host-paths.ts';
import { lockKindOn, SHARED } from '#src/libvirt/image-locks.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { isOnVolume } from '../provided.ts';
import { error } from './findings.ts';
import { unverified } from './unverified.ts';

export interface HostPorts {
  readonly commands: Pick<Commands, 'run'>;
  readonly files: Pick<Files, 'read' | 'stat'>;
}

export interface DisksHere {
  readonly disks: readonly HostDisk[];
  readonly findings: readonly GuestFinding[];
  /** The device numbers of the block devices that are writable and must remain so. */
  readonly writable: readonly string[];
}

const DRBD_MAJOR = '147';
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const TIMEOUT: Millis = 10_000;

/** `drbd` lists the resources that must back the guest's disks. For `volumes`, see KeptGuest. `node` is this node. Never rejects. */
export async function disksHere(
  ports: HostPorts,
  virsh: Virsh,
  domain: DomainDefinition,
  drbd: readonly string[],
  volumes: readonly string[] = [],
  node = 'NODE',
): Promise<DisksHere> {
  const devices = await drbdDevices(ports, drbd);
  const inspected: Inspection[] = [];
  for (const disk of domain.disks) {
    const comesLater = volumes.some((volume) => isOnVolume(volume, disk.source));
    inspected.push(
      await inspectDisk(
        ports,
        virsh,
        { ...disk, optional: disk.optional || comesLater, guest: domain.name, node },
        devices,
      ),
    );
  }
  const disks = inspected.map(([disk]) => disk);
  const findings = inspected.flatMap(([, found]) => found);
  const writable = inspected.flatMap(([, , numbers]) => numbers ?? []);
  return { disks, findings: [...findings, ...drbdFindings(disks, drbd, devices)], writable };
}

type GuestDisk = DomainDisk & { readonly guest: string; readonly node: string };
type Inspection = readonly [disk: HostDisk, findings: readonly GuestFinding[], writable?: string];

async function inspectDisk(
  ports: HostPorts,
  virsh: Virsh,
  disk: GuestDisk,
  devices: DrbdDevices,
): Promise<Inspection> {
  const { target, source, kind } = disk;
  const bare: HostDisk = { target, source, identity: '', size: 0 };
  switch (kind) {
    case 'none':
      return [{ ...bare, identity: 'empty' }, []];
    case 'network':
      return [{ ...bare, identity: source }, []];
    case 'volume': {
      const [pool = '', volume = ''] = source.split('/', 2);
      const found = await virsh(['vol-path', '--pool', pool, '--vol', volume]);
      if (found.kind !== 'done') {
        const fix = `define and start the storage pool ${pool} on that host, with the same volumes`;
        return [bare, [error(`disk ${target}: ${found.message}`, fix)]];
      }
      const path = found.stdout.trim();
      return inspectPath(ports, { ...disk, source: path }, devices);
    }
    case 'file':
    case 'block':
      return inspectPath(ports, disk, devices);
  }
}

async function inspectPath(ports: HostPorts, disk: GuestDisk, devices: DrbdDevices): Promise<Inspection> {
  const { target, source } = disk;
  const bare: HostDisk = { target, source, identity: '', size: 0 };
  const failed = (why: string, fix: string): Inspection => [
    bare,
    [error(`disk ${target}: ${why}`, fix, { subject: source })],
  ];
  const stat = await ports.files.stat(source).catch((cause: HostError) => cause);
  if (stat instanceof Error) {
    const why = stat.code === 'ETIMEDOUT' ? `the storage of ${source} does not respond` : stat.message;
    return failed(why, "restore this host's access to the storage");
  }
  if (stat === undefined)
    return disk.optional ? [bare, []] : failed(`${source} does not exist`, missingDiskFix(disk));
  if (stat.kind === 'directory') return failed(`${source} is a directory`, '');
  if (stat.kind === 'other') return blockDisk(ports, disk, devices);
  if (isRemovable(disk) || disk.readonly) return [{ ...bare, identity: 'read only', size: stat.size }, []];
  return fileDisk(ports, disk, stat.size);
}

function missingDiskFix(disk: GuestDisk): string {
  const { guest, target, source, node } = disk;
  const eject = `eject it (virsh change-media ${guest} ${target} --eject --config)`;
  if (source.startsWith(`${MEDIA_DIRECTORY}/`))
    return `${isRemovable(disk) ? `${eject}, or ` : ''}copy it from a peer with: picket node rebuild ${node}`;
  return isRemovable(disk)
    ? `${eject}, or copy the file to that host`
    : `connect this host to the storage that holds the disk. A new volume of that name would not have its data. If the disk is local to another host, move the data to a new one: picket disk create NAME --size SIZE --attach ${guest}`;
}

function isRemovable({ device }: DomainDisk): boolean {
  return device === 'cdrom' || device === 'floppy';
}

async function fileDisk(ports: HostPorts, { target, source }: DomainDisk, size: number): Promise<Inspection> {
  const found = await run(ports, 'findmnt', ['-nro', 'FSTYPE,SOURCE,TARGET,OPTIONS', '-T', source]);
  // With an automounter, the first line is that of autofs.
  const [type = '', from = '', mounted = '', options = ''] =
    found?.trim().split('\n').at(-1)?.split(' ') ?? [];
  const disk: HostDisk = { target, source, identity: '', size };
  if (type === '') return [disk, [unverified(`the file system of ${source}`, 'findmnt failed')]];
  if (SHARED.includes(type)) {
    const locks = lockKindOn(type, options) === 'nfs3' && { hasNfs3Locks: true };
    const version = (await run(ports, 'stat', ['-Lc', '%i %.9Y', '--', source]))?.trim();
    return [{ ...disk, identity: `${type} ${from} ${source}`, ...locks, ...(version && { version }) }, []];
  }
  const text = `disk ${target}: ${source} is on a local file system (${type} at ${mounted})`;
  const fix =
    'move the disk to DRBD, a LUN or a shared file system, so that the path refers to the same disk on every node';
  return [disk, [error(text, fix, { subject: source, takeoverOnly: true })]];
}

async function blockDisk(ports: HostPorts, disk: DomainDisk, devices: DrbdDevices): Promise<Inspection> {
  const { target, source } = disk;
  // lsblk refuses a character device, which is no fault.
  const listed = await run(ports, 'lsblk', ['-bdnro', 'MAJ:MIN,SIZE,WWN', '--', source], '');
  if (listed === undefined)
    return [{ target, source, identity: '', size: 0 }, [unverified(source, 'lsblk did not respond')]];
  const [numbers = '', size = '0', wwn = ''] = listed.trim().split(' ');
  const mapped = await readLine(ports, `/sys/dev/block/${numbers}/dm/uuid`);
  const isDrbd = numbers.startsWith(`${DRBD_MAJOR}:`);
  const identity = isDrbd
    ? drbdIdentity(numbers, devices)
    : mapped !== ''
      ? `device mapper ${mapped}`
      : wwn !== ''
        ? `WWN ${wwn}`
        : '';
  const found = { target, source, identity, size: Number(size) || 0 };
  // A DRBD device is read-only until it is promoted, and so is any device that is stacked on it.
  const mayBeOnDrbd = isDrbd || (devices.size > 0 && wwn === '');
  const mustBeWritable = !mayBeOnDrbd && !disk.readonly && !isRemovable(disk);
  if (!mustBeWritable) return [found, []];
  if (!(await isReadOnly(ports, numbers))) return [found, [], numbers];
  const fix = `give this host write access to the disk, then run there: blockdev --setrw ${source}`;
  return [found, [error(`disk ${target}: ${source} is read-only`, fix, { subject: source })]];
}

/** Reads only sysfs, so it is cheap and does not hang on dead storage. Never rejects. */
export async function isReadOnly(ports: HostPorts, numbers: string): Promise<boolean> {
  return (await readLine(ports, `/sys/dev/block/${numbers}/ro`)) === '1';
}

/** Device numbers of each DRBD resource's volumes. `known` is false if the resource is not defined on this host. */
type DrbdDevices = ReadonlyMap<string, { readonly known: boolean; readonly numbers: readonly string[] }>;

function drbdIdentity(numbers: string, devices: DrbdDevices): string {
  for (const [resource, device] of devices) {
    const volume = device.numbers.indexOf(numbers);
    if (volume >= 0) return `DRBD ${resource} volume ${volume}`;
  }
  return '';
}

/** Looks up the required resources and all others that drbdadm lists. */
async function drbdDevices(ports: HostPorts, wanted: readonly string[]): Promise<DrbdDevices> {
  const listed = (await run(ports, 'drbdadm', ['sh-resources'])) ?? '';
  const names = new Set([...wanted, ...listed.split(/\s+/).filter((name) => name !== '')]);
  const found = new Map<string, { readonly known: boolean; readonly numbers: readonly string[] }>();
  for (const name of names) {
    const minors = await run(ports, 'drbdadm', ['sh-minor', name]);
    const numbers = [...(minors ?? '').matchAll(/^\d+$/gm)].map(([minor]) => `${DRBD_MAJOR}:${minor}`);
    found.set(name, { known: minors !== undefined, numbers });
  }
  return found;
}

function drbdFindings(
  disks: readonly HostDisk[],
  wanted: readonly string[],
  devices: DrbdDevices,
): readonly GuestFinding[] {
  return wanted.flatMap((name): readonly GuestFinding[] => {
    if (devices.get(name)?.known !== true)
      return [
        error(
          `DRBD resource ${name} is not defined on this host`,
          `copy /etc/drbd.d/${name}.res to this host`,
        ),
      ];
    const minors = (devices.get(name)?.numbers ?? []).map((number) => `/dev/drbd${number.split(':')[1]}`);
    return unusedDrbd(disks, [name]).map((one) => ({
      ...one,
      text: `${one.text} (${minors.join(', ') || 'no device'})`,
    }));
  });
}

/** This prevents no start, and also matches a volume that is stacked on DRBD, so a managed guest needs `bypassedDrbd`. */
export function unusedDrbd(
  disks: readonly HostDisk[],
  resources: readonly string[],
): readonly GuestFinding[] {
  const fix = 'specify the resource that the guest uses, or attach this device to the guest';
  return resources
    .filter((name) => !disks.some(({ identity }) => identity.startsWith(`DRBD ${name} volume`)))
    .map((name) => error(`none of the guest's disks is on DRBD resource ${name}`, fix));
}

/** Confirms `unusedDrbd` on the host that runs the guest, where the devices below its disks are active. */
export async function bypassedDrbd(
  ports: HostPorts,
  disks: readonly HostDisk[],
  resources: readonly string[],
): Promise<readonly GuestFinding[]> {
  const suspects = resources.filter((name) => unusedDrbd(disks, [name]).length > 0);
  const paths = disks.flatMap(({ source, identity }) =>
    source.startsWith('/') && identity !== 'read only' ? source : [],
  );
  if (suspects.length === 0 || paths.length === 0) return [];
  const numbers = async (options: string, of: readonly string[]): Promise<readonly string[] | undefined> =>
    (await run(ports, 'lsblk', [options, 'MAJ:MIN', '--', ...of]))?.match(/\d+:\d+/g) ?? undefined;
  const below = await numbers('-snro', paths);
  if (below === undefined) return [];
  const bypassed: string[] = [];
  for (const name of suspects) {
    const devices = (await run(ports, 'drbdadm', ['sh-dev', name]))?.match(/\S+/g);
    const own = devices && (await numbers('-dnro', devices));
    if (own?.every((one) => !below.includes(one))) bypassed.push(name);
  }
  return unusedDrbd(disks, bypassed);
}

async function readLine({ files }: HostPorts, path: string): Promise<string> {
  const bytes = await files.read(path).catch(() => undefined);
  return bytes === undefined ? '' : new TextDecoder().decode(bytes).trim();
}

/** Returns the standard output, `ifFailed` if the program failed, or undefined if it did not run to its end. */
async function run(
  { commands }: HostPorts,
  file: string,
  args: readonly string[],
  ifFailed?: string,
): Promise<string | undefined> {
  const outcome = await commands.run({ file, args, env: { PATH, LC_ALL: 'C' }, timeout: TIMEOUT });
  if (outcome.kind !== 'exited') return undefined;
  return outcome.code === 0 ? outcome.stdout : ifFailed;
}
