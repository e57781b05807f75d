/** Lists the devices, directories and sockets of the host that a domain refers to, apart from its disks and boot files. */
import { find, type XmlNode } from '#src/base/xml/tree.ts';

/** The storage commands keep a guest's CD images in this directory on each node. */
export const MEDIA_DIRECTORY = '/var/lib/libvirt/images/picket';
/** The prefix of the files that record a shared directory as a pool. Each contains the path, and `picket node rebuild` copies it. */
export const POOL_RECORD: string = `${MEDIA_DIRECTORY}/.pool-`;

/** `what` includes the address or the path. */
export interface HostPath {
  readonly what: string;
  readonly path: string;
  /** The guest creates a file in this directory. */
  readonly isWritten?: true;
  /** The guest mounts this directory. */
  readonly isShared?: true;
}

/** libvirt creates the directories of its own sockets when the guest starts. */
export const LIBVIRT_DIRECTORY = /^\/(?:var\/lib|var\/log|(?:var\/)?run)\/libvirt\//;

export function hostPathsOf(root: XmlNode): readonly HostPath[] {
  const at = (kind: string, attribute: string, ...path: readonly string[]): readonly HostPath[] =>
    find(root, ...path).flatMap((node) =>
      named(kind, attribute === '' ? node.text : node.attributes[attribute]),
    );
  const devices = find(root, 'devices').flatMap(({ children }) => children);
  const all = [
    ...devices.flatMap(passedThrough),
    ...devices.flatMap(characterBackend),
    ...at('shared directory', 'dir', 'devices', 'filesystem', 'source').map((one) => ({
      ...one,
      isShared: true as const,
    })),
    ...at('program', 'path', 'devices', 'filesystem', 'binary'),
    ...at('program', 'path', 'devices', 'interface', 'script'),
    ...at('boot ROM', 'file', 'devices', 'interface', 'rom'),
    ...at('boot ROM', 'file', 'devices', 'hostdev', 'rom'),
    ...at('device', 'dev', 'devices', 'interface', 'source'),
    ...at('input device', 'evdev', 'devices', 'input', 'source'),
    ...at('input device', 'dev', 'devices', 'input', 'source'),
    ...at('TPM device', 'path', 'devices', 'tpm', 'backend', 'device'),
    ...at('random number source', '', 'devices', 'rng', 'backend'),
    ...at('lease file', 'path', 'devices', 'lease', 'target'),
    ...at('render node', 'rendernode', 'devices', 'graphics', 'gl'),
    ...at('memory file', '', 'devices', 'memory', 'source', 'path'),
    ...at('ACPI table', '', 'os', 'acpi', 'table'),
    ...at('firmware configuration file', 'file', 'sysinfo', 'entry'),
    ...at('throttled device', '', 'blkiotune', 'device', 'path'),
  ];
  return [...new Map(all.map((one) => [one.path, one])).values()];
}

function named(kind: string, path: string | undefined): readonly HostPath[] {
  return path?.startsWith('/') === true ? [{ what: `${kind} ${path}`, path }] : [];
}

/** A USB device that is selected by its vendor and product has no fixed path. */
function passedThrough(device: XmlNode): readonly HostPath[] {
  const [source] = find(device, 'source');
  const address = find(source, 'address')[0]?.attributes;
  if (!['hostdev', 'interface'].includes(device.name) || address === undefined) return [];
  const padded = (name: string, digits: number, radix = 16): string =>
    Number(address[name] ?? 0)
      .toString(radix)
      .padStart(digits, '0');
  const { type } = device.attributes;
  if (address['slot'] !== undefined) {
    const pci = `${padded('domain', 4)}:${padded('bus', 2)}:${padded('slot', 2)}.${padded('function', 1)}`;
    return [{ what: `PCI device ${pci}`, path: `/sys/bus/pci/devices/${pci}` }];
  }
  if (type === 'mdev')
    return [{ what: `mediated device ${address['uuid']}`, path: `/sys/bus/mdev/devices/${address['uuid']}` }];
  if (type !== 'usb' || find(source, 'vendor').length > 0 || isOptional(source)) return [];
  return named('USB device', `/dev/bus/usb/${padded('bus', 3, 10)}/${padded('device', 3, 10)}`);
}

export function isOptional(source: XmlNode | undefined): boolean {
  return source?.attributes['startupPolicy'] === 'optional';
}

/** A file or a socket that the guest creates needs only its directory. */
function characterBackend(device: XmlNode): readonly HostPath[] {
  const [source] = find(device, 'source');
  const { path, mode } = source?.attributes ?? {};
  const logs = find(device, 'log').flatMap(({ attributes }) => directoryOf(attributes['file']));
  switch (device.name === 'disk' ? 'disk' : device.attributes['type']) {
    case 'dev':
      return [...logs, ...named(`${device.name} device`, path)];
    case 'file':
    case 'pipe':
      return [...logs, ...directoryOf(path)];
    case 'unix':
    case 'vhostuser': {
      const mustExist = (mode === 'connect' || mode === 'client') && find(source, 'reconnect').length === 0;
      return [...logs, ...(mustExist ? named('socket', path) : directoryOf(path))];
    }
    default:
      return logs;
  }
}

function directoryOf(path = ''): readonly HostPath[] {
  if (LIBVIRT_DIRECTORY.test(path)) return [];
  return named('directory', path.slice(0, path.lastIndexOf('/'))).map((one) => ({ ...one, isWritten: true }));
}
