/** Lists what a guest takes from its host that no second guest can use at the same time. */
import { descendants, find, memoized, readTree, type XmlNode } from '#src/base/xml/tree.ts';

export interface ExclusiveResource {
  /** Identifies the resource, and names it in messages: `TCP port 5901`. */
  readonly name: string;
  /** The address of a port. It is absent if the port may be bound on every address. */
  readonly address?: string;
}

/** Of a persistent definition, the result omits what libvirt allocates at the start. Never throws. */
export const exclusiveResources: (xml: string) => readonly ExclusiveResource[] = memoized((xml) => {
  const root = readTree(xml);
  const isLive = Number(root?.attributes['id']) >= 0;
  const devices = find(root, 'devices').flatMap(({ children }) => children);
  return devices.flatMap((device) => [
    ...consoles(device, isLive),
    ...listeners(device),
    ...[...identifiers(device, isLive), ...hostDevices(device)].map((name) => ({ name })),
  ]);
});

export function overlap(a: ExclusiveResource, b: ExclusiveResource): boolean {
  return a.name === b.name && (a.address === undefined || b.address === undefined || a.address === b.address);
}

function port(number: string | undefined, address: string | undefined): readonly ExclusiveResource[] {
  if (!(Number(number) > 0)) return [];
  const isSpecific = address !== undefined && !['', '0.0.0.0', '::', 'localhost'].includes(address);
  return [{ name: `TCP port ${Number(number)}`, ...(isSpecific && { address }) }];
}

function socket(path: string | undefined): readonly ExclusiveResource[] {
  return path === undefined ? [] : [{ name: `socket ${path}` }];
}

function consoles(device: XmlNode, isLive: boolean): readonly ExclusiveResource[] {
  if (device.name !== 'graphics') return [];
  const { attributes } = device;
  const listen = find(device, 'listen')[0]?.attributes ?? {};
  const address = listen['address'] ?? attributes['listen'];
  const ports = isLive || attributes['autoport'] !== 'yes' ? ['port', 'tlsPort', 'websocket'] : ['websocket'];
  return [
    ...ports.flatMap((name) => port(attributes[name], address)),
    ...socket(listen['socket'] ?? attributes['socket']),
  ];
}

/** Serial ports, channels and other character devices on which QEMU is the server. */
function listeners(device: XmlNode): readonly ExclusiveResource[] {
  const type = device.attributes['type'];
  return descendants(device, 'source').flatMap(({ attributes: { mode, path, service, host } }) => {
    if (mode !== 'bind' && mode !== 'server') return [];
    return type === 'tcp' ? port(service, host) : socket(path);
  });
}

/** libvirt ignores interface names with these prefixes in a definition, and generates new ones. */
const GENERATED = /^(?:vnet|vif|macvtap|macvlan)/;

function identifiers(device: XmlNode, isLive: boolean): readonly string[] {
  if (device.name === 'interface') {
    const name = find(device, 'target')[0]?.attributes['dev'];
    return name === undefined || GENERATED.test(name) ? [] : [`tap device ${name}`];
  }
  const { auto, address } = (device.name === 'vsock' && find(device, 'cid')[0]?.attributes) || {};
  return address === undefined || (auto === 'yes' && !isLive) ? [] : [`vsock CID ${Number(address)}`];
}

function hostDevices(device: XmlNode): readonly string[] {
  const { type } = device.attributes;
  if (device.name !== 'hostdev' && type !== 'hostdev') return [];
  const at = (name: string): XmlNode['attributes'] => find(device, 'source', name)[0]?.attributes ?? {};
  const hex = (value: string | undefined, digits: number): string =>
    Number(value ?? 0)
      .toString(16)
      .padStart(digits, '0');
  const { domain, bus, slot, function: part, device: number, uuid } = at('address');
  if (slot !== undefined)
    return [`PCI device ${hex(domain, 4)}:${hex(bus, 2)}:${hex(slot, 2)}.${hex(part, 1)}`];
  if (uuid !== undefined) return [`mediated device ${uuid.toLowerCase()}`];
  if (type !== 'usb') return [];
  const [vendor, product] = [at('vendor')['id'], at('product')['id']];
  return [
    ...(vendor === undefined ? [] : [`USB device ${hex(vendor, 4)}:${hex(product, 4)}`]),
    ...(number === undefined ? [] : [`USB device ${Number(number)} on bus ${Number(bus)}`]),
  ];
}
