/** Gives a stand-in the device models of its guest, with backends that no guest uses. */

import { find, type XmlNode } from '#src/config/xml/tree.ts';
import { SCRATCH } from '#src/libvirt/stand-in-name.ts';
import {
  attributesOf,
  childrenOf,
  copy,
  drop,
  each,
  element,
  only,
  type Rule,
  type Rules,
  settings,
} from './stand-in-rules.ts';

/** Whether a tap device on the interface's bridge or network affects nothing else. */
export type MayAttach = (kind: 'bridge' | 'network', name: string) => boolean;

/** libvirt assigns context IDs from 3 upward, and guests with a fixed one also use small numbers. */
const VSOCK_ID = '2147483000';

const COMMON: Rules = { ...each('address driver', settings), ...each('alias acpi boot', drop) };

export function devicesRule(mayAttach: MayAttach): Rule {
  let interfaces = 0;
  const rules: Rules = {
    emulator: (node) => element('emulator', {}, node.text),
    disk,
    interface: (node, omit) => networkInterface(node, omit, mayAttach, interfaces++),
    // The stand-in has no NUMA cells for a PCI expander to refer to.
    controller: copy({
      ...COMMON,
      ...each('model master', settings),
      target: copy({ node: drop }, settings),
    }),
    ...each('serial parallel console channel', characterDevice),
    graphics,
    video: copy({ ...COMMON, model: copy({ resolution: settings, acceleration }) }),
    sound: copy({ ...COMMON, codec: settings, audio: drop }),
    audio: (node, omit) => (isType(node, 'none', 'spice') ? undefined : omitType(node, omit)),
    input: (node, omit) => (isType(node, 'passthrough', 'evdev') ? undefined : copy(COMMON)(node, omit)),
    redirdev: (node, omit) => (isType(node, 'spicevmc') ? copy(COMMON)(node, omit) : omitType(node, omit)),
    rng: copy({ ...COMMON, rate: drop, backend: randomSource }),
    vsock: copy({ ...COMMON, cid: () => element('cid', { auto: 'no', address: VSOCK_ID }) }),
    ...each('hub watchdog panic iommu memballoon', copy({ ...COMMON, stats: drop })),
    hostdev: (node, omit) => (isType(node, 'pci', 'usb', 'mdev') ? undefined : omitType(node, omit)),
    filesystem: (node, omit) => (isType(node, 'mount', undefined) ? undefined : omitType(node, omit)),
    memory: (node, omit) =>
      node.attributes['model'] === 'dimm' ? undefined : void omit(`${node.attributes['model']} memory`),
    ...each('tpm lease redirfilter', drop),
  };
  return copy(rules);
}

function isType({ attributes }: XmlNode, ...types: readonly (string | undefined)[]): boolean {
  return types.includes(attributes['type']);
}

function omitType({ name, attributes }: XmlNode, omit: Parameters<Rule>[1]): undefined {
  omit(`<${name}> of type ${attributes['type'] ?? 'unknown'}`);
}

const DISK: Rules = {
  ...COMMON,
  target: only('dev bus'),
  ...each('driver source backingStore mirror auth encryption readonly shareable transient', drop),
  ...each('serial wwn vendor product iotune geometry blockio', drop),
};

/** All disks share one empty file, and all CD drives another. A shareable disk takes no exclusive lock or lease. */
function disk(node: XmlNode, omit: Parameters<Rule>[1]): XmlNode {
  const { device = 'disk', model } = node.attributes;
  const [driver] = find(node, 'driver');
  if (!isType(node, 'file', 'block', 'volume', undefined))
    omit(`the source of disk ${find(node, 'target')[0]?.attributes['dev']}`);
  const isDisk = device === 'disk' || device === 'lun';
  const io = driver?.attributes['io'];
  return element('disk', { type: 'file', device: isDisk ? 'disk' : device, model }, [
    element('driver', {
      ...attributesOf(driver, 'iothread queues queue_size iommu ats packed'),
      name: 'qemu',
      type: 'raw',
      // tmpfs lacks O_DIRECT, which cache=none and io=native require.
      cache: 'writeback',
      io: io === 'native' ? undefined : io,
    }),
    ...(device === 'floppy' ? [] : [element('source', { file: `${SCRATCH}/${isDisk ? 'disk' : 'medium'}` })]),
    element(isDisk ? 'shareable' : 'readonly'),
    ...childrenOf(node, DISK, omit),
  ]);
}

const INTERFACE: Rules = {
  ...COMMON,
  ...each('model vlan port filterref', settings),
  rom: only('bar enabled'),
  // Open vSwitch would hand the guest's port to a stand-in with the same interface ID.
  virtualport: only('type'),
  // A smaller MTU would lower that of the bridge, and a bandwidth floor is a reservation.
  ...each('source mac target link mtu bandwidth tune coalesce teaming guest ip route', drop),
};

/** Only taps are created. A macvtap device sends frames of its own, and the other types take a device or a socket. */
function networkInterface(
  node: XmlNode,
  omit: Parameters<Rule>[1],
  mayAttach: MayAttach,
  index: number,
): XmlNode | undefined {
  const { type } = node.attributes;
  const [source] = find(node, 'source');
  if (isType(node, 'direct', 'vhostuser', 'vdpa', 'hostdev')) return undefined;
  if (type !== 'bridge' && type !== 'network') return omitType(node, omit);
  const name = source?.attributes[type] ?? '';
  if (!mayAttach(type, name) || !hasPlainPorts(node)) return void omit(`the interface on ${type} ${name}`);
  return element('interface', { type }, [
    element('source', attributesOf(source, type === 'bridge' ? 'bridge' : 'network portgroup')),
    // A bridge adopts the lowest address among its ports, and libvirt derives the tap's address from this one.
    element('mac', { address: `02:ff:ff:ff:ff:${(255 - (index % 256)).toString(16).padStart(2, '0')}` }),
    element('target', { dev: `picket-trial${index}` }),
    element('link', { state: 'down' }),
    ...childrenOf(node, INTERFACE, omit),
  ]);
}

/** Whether an interface or a network lacks the port types that register with a physical switch or a controller. */
export function hasPlainPorts(node: XmlNode): boolean {
  const ports = [...find(node, 'virtualport'), ...find(node, 'portgroup', 'virtualport')];
  return ports.every((port) => isType(port, 'openvswitch', undefined));
}

/** libvirt would truncate the guest's log files and replace its sockets. */
function characterDevice(node: XmlNode, omit: Parameters<Rule>[1]): XmlNode | undefined {
  const [target] = find(node, 'target');
  if (isType(node, 'tcp', 'udp', 'dbus')) omitType(node, omit);
  if (target !== undefined && isType(target, 'guestfwd')) return void omit('a guestfwd channel');
  const type = isType(node, 'spicevmc') ? 'spicevmc' : 'null';
  const children = childrenOf(
    node,
    {
      ...COMMON,
      ...each('source protocol log', drop),
      // Without its name, a channel is not mistaken for a guest agent.
      target: (one) => ({ ...element('target', attributesOf(one, 'type port')), children: models(one) }),
    },
    omit,
  );
  return element(node.name, { type }, children);
}

function models(target: XmlNode): readonly XmlNode[] {
  return find(target, 'model').map((model) => element('model', attributesOf(model, 'name')));
}

function graphics(node: XmlNode, omit: Parameters<Rule>[1]): XmlNode | undefined {
  if (!isType(node, 'vnc', 'spice')) return omitType(node, omit);
  if (find(node, 'gl')[0]?.attributes['enable'] === 'yes') omit('OpenGL');
  return element('graphics', attributesOf(node, 'type keymap'), [element('listen', { type: 'none' })]);
}

function acceleration({ attributes }: XmlNode, omit: Parameters<Rule>[1]): undefined {
  if (attributes['accel3d'] === 'yes') omit('3D acceleration');
}

function randomSource(node: XmlNode, omit: Parameters<Rule>[1]): XmlNode {
  if (node.attributes['model'] === 'egd') omit('the EGD source of <rng>');
  return element('backend', { model: 'random' }, '/dev/urandom');
}
