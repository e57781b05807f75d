/** Lists and identifies what a guest takes from its host by a name that can mean another device on another host. */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { find, memoized, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { writtenSources } from '#src/libvirt/disk-uses.ts';
import { hostPathsOf } from '#src/libvirt/host-paths.ts';
import { type Fingerprint, wwnOf } from '../disks/fingerprint.ts';

export interface HostDevice {
  readonly kind: 'disk' | 'directory' | 'hardware';
  /** A path, or `volume:POOL/VOLUME`. */
  readonly source: string;
  /** Names the device in messages. */
  readonly what: string;
}

/** Each host may have its own copy of a read-only disk or directory. DRBD verifies its own replicas. */
export const hostDevicesOf: (xml: string) => readonly HostDevice[] = memoized((xml) => {
  const root = readTree(xml);
  if (root === undefined) return [];
  const disks = writtenSources(root).filter((source) => /^(?:volume:|\/(?!dev\/drbd))/.test(source));
  const directories = find(root, 'devices', 'filesystem')
    .filter((share) => find(share, 'readonly').length === 0)
    .flatMap((share) => find(share, 'source')[0]?.attributes['dir'] ?? []);
  const hardware = hostPathsOf(root).filter(({ path }) => /^\/(?:sys\/bus\/pci|dev\/bus\/usb)\//.test(path));
  return [
    ...disks.map(diskDevice),
    ...directories.map(
      (source): HostDevice => ({ kind: 'directory', source, what: `shared directory ${source}` }),
    ),
    ...hardware.map(({ path, what }): HostDevice => ({ kind: 'hardware', source: path, what })),
    ...find(root, 'devices', 'hostdev').flatMap(scsiDevice),
  ];
});

export function diskDevice(source: string): HostDevice {
  return { kind: 'disk', source, what: `disk ${source}` };
}

function scsiDevice(hostdev: XmlNode): readonly HostDevice[] {
  const [, host] =
    /^scsi_host(\d+)$/.exec(find(hostdev, 'source', 'adapter')[0]?.attributes['name'] ?? '') ?? [];
  if (host === undefined || find(hostdev, 'readonly').length > 0) return [];
  const { bus, target, unit } = find(hostdev, 'source', 'address')[0]?.attributes ?? {};
  const address = [host, bus, target, unit].map(Number).join(':');
  return [{ kind: 'hardware', source: `/sys/bus/scsi/devices/${address}`, what: `SCSI device ${address}` }];
}

/** Each host has its own PCI and USB devices, so only their model identifies them. Never rejects. */
export async function hardwareFingerprint(files: Pick<Files, 'read'>, path: string): Promise<Fingerprint> {
  const read = async (file: string): Promise<string> => (await readTextOrEmpty(files, file)).trim();
  if (path.startsWith('/sys/bus/scsi/')) return { ids: wwnOf(await read(`${path}/wwid`)) };
  const [, bus, device] = /^\/dev\/bus\/usb\/(\d+)\/(\d+)$/.exec(path) ?? [];
  const usb = `/sys/dev/char/189:${(Number(bus) - 1) * 128 + Number(device) - 1}`;
  const names =
    bus === undefined ? [`${path}/vendor`, `${path}/device`] : [`${usb}/idVendor`, `${usb}/idProduct`];
  const parts = await Promise.all(names.map(read));
  return { ids: parts.includes('') ? {} : { model: parts.join(':').replaceAll('0x', '') } };
}

/** Whether the name can refer to another device after a reboot, without any action of an operator. */
export function hasUnstableName({ kind, source }: HostDevice): boolean {
  return kind === 'hardware' || /^\/dev\/(?:(?:sd|vd|xvd|nvme|md|dm-)\w+|mapper\/mpath[\w-]+)$/.test(source);
}
