/** Gives a restored guest a new generation ID, and a clone everything that must differ from its original. */
import {
  derivedUuid,
  element,
  rewritten,
  withChild,
  withoutAttributes,
  withoutChildren,
} from '#src/admin/storage/copies/definition.ts';
import { fail } from '#src/admin/storage/node.ts';
import { find, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { ALL_INHERITED, type Inherited } from './inherited.ts';

type Change = readonly [path: string, change: (found: XmlNode) => XmlNode | undefined];

const PORTS = ['serial', 'parallel', 'console', 'channel'];
const CHARACTER_DEVICES = [...PORTS, 'smartcard', 'redirdev', 'rng/backend'];
/** The attributes that name a file, socket or memory region which is created when the guest starts. */
const CREATED: readonly (readonly [path: string, attribute: string])[] = [
  ...CHARACTER_DEVICES.map((device) => [`${device}/log`, 'file'] as const),
  ['graphics', 'socket'],
  ['graphics/listen', 'socket'],
  ['audio', 'path'],
  ['interface/backend', 'logFile'],
  ['shmem', 'name'],
];
/** A socket's path has at most 107 bytes. */
const NAME_IN_PATHS = 16;

/** Windows detects from this ID that its disks have gone back in time. `seed` identifies the restore. */
export function withNewGeneration(domain: XmlNode, seed: readonly unknown[]): XmlNode {
  return rewritten(domain, ['genid'], () => element('genid', {}, derivedUuid([seed, 'genid'])));
}

export function cloned(
  domain: XmlNode,
  name: string,
  seed: readonly unknown[],
  isConnected: boolean,
  inherited: Inherited = ALL_INHERITED,
): XmlNode {
  const uuid = derivedUuid([seed, 'uuid']);
  const interfaces = find(domain, 'devices', 'interface');
  // The name alone could result in the path of a third guest.
  const prefix = `${name.slice(0, NAME_IN_PATHS)}-${uuid.slice(0, 6)}-`;
  const withOwnSource = (device: XmlNode): XmlNode =>
    createsSource(device)
      ? rewritten(device, ['source'], (source) => prefixed(source, 'path', prefix, inherited))
      : device;
  const changes: readonly Change[] = [
    ['hwuuid', () => undefined],
    // libvirt requires the UUID in the SMBIOS data to be that of the domain.
    [
      'sysinfo/system/entry',
      (entry) => (entry.attributes['name'] === 'uuid' ? { ...entry, text: uuid } : entry),
    ],
    // Without a path, the guest gets the file that is named after it.
    ['os/nvram', (nvram) => element('nvram', withoutAttributes(nvram, (key) => key === 'type').attributes)],
    [
      'devices/interface',
      (card) => clonedCard(card, derivedUuid([seed, interfaces.indexOf(card)]), isConnected),
    ],
    ['devices/graphics', (graphics) => withAutomaticPorts(graphics, inherited)],
    ['devices/vsock/cid', () => element('cid', { auto: 'yes' })],
    ...CREATED.map(
      ([path, key]): Change => [`devices/${path}`, (found) => prefixed(found, key, prefix, inherited)],
    ),
    ...CHARACTER_DEVICES.map((device): Change => [`devices/${device}`, withOwnSource]),
  ];
  const renamed = withChild(withChild(domain, element('name', {}, name)), element('uuid', {}, uuid));
  return changes.reduce((result, [path, change]) => rewritten(result, path.split('/'), change), renamed);
}

function prefixed(node: XmlNode, key: string, prefix: string, inherited: Inherited): XmlNode {
  const path = node.attributes[key];
  if (path === undefined || path === '/dev/null' || !inherited.hasValue(path)) return node;
  return {
    ...node,
    attributes: { ...node.attributes, [key]: path.replace(/[^/]*$/, (file) => prefix + file) },
  };
}

function createsSource(device: XmlNode): boolean {
  const { mode, path } = find(device, 'source')[0]?.attributes ?? {};
  if (device.attributes['type'] === 'file') return !/^\/dev\/(?!null$|shm\/)/.test(path ?? '');
  return device.attributes['type'] === 'unix' && (mode === 'bind' || path === undefined);
}

/** Removes the devices of a clone that Picket cannot duplicate. Sharing one would damage data, or keep the original from starting. */
export function withoutSharedDevices(
  clone: XmlNode,
  warn: (text: string) => void,
  inherited: Inherited = ALL_INHERITED,
): XmlNode {
  const name = textAt(clone, 'name');
  for (const { attributes, text } of find(clone, 'os', 'loader'))
    if (
      attributes['type'] === 'pflash' &&
      attributes['readonly'] !== 'yes' &&
      text !== '' &&
      inherited.hasValue(text)
    )
      fail(
        `${name} would write to the firmware of its original, ${text}. Set readonly='yes' for <loader> in a copy of the backup's domain.xml, and specify it with --definition`,
      );
  for (const { name: tag } of clone.children.filter((child) => child.name.includes(':')))
    warn(`<${tag}> is copied unchanged. Verify that it names no file or port that the original uses.`);
  function separated(device: XmlNode): readonly XmlNode[] {
    if (!inherited.hasDevice(device)) return [device];
    const { type } = device.attributes;
    const report = (effect: string): void =>
      warn(
        `<${device.name}${type === undefined ? '' : ` type='${type}'`}> ${effect}, because ${name} would share a path, port or host device with its original. To assign another one, or to share it deliberately, run picket guest edit ${name} afterward, and restart the clone.`,
      );
    if (!isShared(device)) {
      if (find(device, 'portForward').length > 0) report('forwards no ports');
      return [withoutChildren(device, ['portForward'])];
    }
    const isPort = PORTS.includes(device.name);
    report(isPort ? 'becomes a pseudo-terminal' : 'is omitted');
    return isPort
      ? [{ ...withoutChildren(device, ['source', 'protocol']), attributes: { type: 'pty' } }]
      : [];
  }
  return rewritten(clone, ['devices'], (devices) => ({
    ...devices,
    children: devices.children.flatMap(separated),
  }));
}

function isShared(device: XmlNode): boolean {
  const { type = '' } = device.attributes;
  const has = (...path: readonly string[]): boolean => find(device, ...path).length > 0;
  const { mode, path } = find(device, 'source')[0]?.attributes ?? {};
  const [backend = element('backend')] = find(device, 'backend');
  switch (device.name) {
    case 'hostdev':
    case 'lease':
    case 'pstore':
      return true;
    case 'filesystem':
      return type !== 'ram' && !has('readonly');
    case 'memory':
      return has('source', 'path');
    case 'shmem':
      return has('server');
    case 'input':
      return has('source');
    case 'graphics':
      return type === 'dbus' && 'address' in device.attributes;
    case 'tpm':
      // withOwnFirmware moves the state of an emulated TPM.
      return backend.attributes['type'] !== 'emulator';
    case 'interface':
      return (
        ['hostdev', 'vdpa', 'server', 'udp'].includes(type) || mode === 'passthrough' || path !== undefined
      );
    case 'rng':
      return hasSharedSource(backend);
    default:
      return CHARACTER_DEVICES.includes(device.name) && hasSharedSource(device);
  }
}

function hasSharedSource(device: XmlNode): boolean {
  return (
    ['dev', 'pipe', 'tcp', 'udp', 'unix', 'file'].includes(device.attributes['type'] ?? '') &&
    !createsSource(device)
  );
}

/** The name of the tap device and the ID of a switch port must be unique too. */
function clonedCard(card: XmlNode, digits: string, isConnected: boolean): XmlNode {
  const address = `52:54:00:${digits.slice(0, 6).match(/../g)?.join(':')}`;
  const own = rewritten(withoutChildren(card, ['target']), ['virtualport', 'parameters'], (parameters) =>
    withoutAttributes(parameters, (key) => key === 'interfaceid' || key === 'instanceid'),
  );
  const renumbered = withChild(own, element('mac', { address }));
  return isConnected ? renumbered : withChild(renumbered, element('link', { state: 'down' }));
}

function withAutomaticPorts(graphics: XmlNode, inherited: Inherited): XmlNode {
  const ports = ['port', 'tlsPort', 'websocket'];
  const numbers = ports.flatMap((key) => graphics.attributes[key] ?? []);
  if (!numbers.some((port) => inherited.hasValue(port))) return graphics;
  const { attributes } = withoutAttributes(graphics, (key) => ports.includes(key));
  return { ...graphics, attributes: { ...attributes, autoport: 'yes' } };
}
