/** Distinguishes what a clone inherits from its original from what an edited definition has given it. */
import { posix } from 'node:path';
import { find, type XmlNode } from '#src/base/xml/tree.ts';

export interface Inherited {
  /** Whether the original has this path, name or port. */
  hasValue(value: string): boolean;
  /** Whether the original uses any of the host's resources that this device uses. */
  hasDevice(device: XmlNode): boolean;
}

export const ALL_INHERITED: Inherited = { hasValue: () => true, hasDevice: () => true };

/** These children describe the host's side of a device. */
const HOST_SIDE = ['source', 'backend', 'server', 'portForward', 'path', 'key'];
/** Different devices have these elements in common. */
const COMMON = ['vendor', 'adapter', 'host'];
/** Each of these attributes identifies a resource. */
const NAMES = [
  'path',
  'dir',
  'file',
  'socket',
  'dev',
  'evdev',
  'name',
  'volume',
  'wwpn',
  'id',
  'service',
  'port',
  'start',
];
const ADDRESS = ['domain', 'bus', 'slot', 'function', 'device', 'target', 'unit', 'uuid'];

export function inheritedFrom(original: XmlNode): Inherited {
  const values = subtree(original)
    .flatMap(({ attributes, text }) => [...Object.values(attributes), text])
    .map(normalized);
  const resources = find(original, 'devices').flatMap(({ children }) => children.flatMap(resourcesOf));
  return {
    hasValue: (value) => values.includes(normalized(value)),
    hasDevice: (device) => resourcesOf(device).some((one) => resources.includes(one)),
  };
}

function subtree(node: XmlNode): readonly XmlNode[] {
  return [node, ...node.children.flatMap(subtree)];
}

function normalized(value: string): string {
  if (value.startsWith('/')) return posix.resolve(value);
  return /^(0x[\da-f]+|\d+)$/i.test(value) ? String(Number(value)) : value.toLowerCase();
}

/** Devices of one kind that name no resource are treated as the same. */
function resourcesOf(device: XmlNode): readonly string[] {
  const found = device.children
    .filter(({ name }) => HOST_SIDE.includes(name))
    .flatMap(subtree)
    .filter(({ name }) => !COMMON.includes(name))
    .flatMap(({ name, attributes, text }) =>
      name === 'address'
        ? ADDRESS.map((key) => normalized(attributes[key] ?? '0')).join()
        : [text, ...NAMES.map((key) => attributes[key] ?? '')].filter((one) => one !== '').map(normalized),
    );
  return found.length > 0 ? found : [`<${device.name}> ${device.attributes['address'] ?? ''}`];
}
