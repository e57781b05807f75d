/** Gives a stand-in the device models of its guest, with backends that no guest uses. */
import { find, type XmlNode } from '#src/base/xml/tree.ts';
import {
  attributesOf,
  COMMON,
  type Coverage,
  checked,
  childrenOf,
  copy,
  each,
  element,
  irrelevant,
  isType,
  type Outcome,
  only,
  type Rule,
  type Rules,
  settings,
  untested,
} from './stand-in-rules.ts';

/** Whether a tap device on the interface's bridge or network affects nothing else. */
export type MayAttach = (kind: 'bridge' | 'network', name: string) => boolean;

/** libvirt assigns context IDs from 3 upward, and guests with a fixed one also use small numbers. */
const VSOCK_ID = '2147483000';

export function devicesRule(mayAttach: MayAttach, disk: Rule): Rule {
  let interfaces = 0;
  const rules: Rules = {
    emulator: (node) => element('emulator', {}, node.text),
    disk,
    interface: (node, coverage) => networkInterface(node, coverage, mayAttach, interfaces++),
    // The stand-in has no NUMA cells for a PCI expander to refer to.
    controller: copy({
      ...COMMON,
      ...each('model master', settings),
      target: copy({ node: irrelevant }, settings),
    }),
    ...each('serial parallel console channel', characterDevice),
    graphics,
    video: copy({ ...COMMON, model: copy({ resolution: settings, acceleration }) }),
    sound: copy({ ...COMMON, codec: settings, audio: irrelevant }),
    audio: (node) => (isType(node, 'none', 'spice') ? 'irrelevant' : untestedType(node)),
    input: (node, coverage) => (isType(node, 'passthrough', 'evdev') ? INPUT : copy(COMMON))(node, coverage),
    redirdev: (node, coverage) =>
      isType(node, 'spicevmc') ? copy(COMMON)(node, coverage) : untestedType(node),
    rng: copy({ ...COMMON, rate: irrelevant, backend: randomSource }),
    vsock: copy({ ...COMMON, cid: () => element('cid', { auto: 'no', address: VSOCK_ID }) }),
    ...each('hub watchdog panic iommu memballoon', copy({ ...COMMON, stats: irrelevant })),
    // The direct checks find a PCI device, but not whether the host can release it.
    hostdev: (node, coverage) => (isType(node, 'usb') ? USB_DEVICE(node, coverage) : untestedType(node)),
    filesystem,
    memory: (node, coverage) =>
      node.attributes['model'] === 'dimm'
        ? DIMM(node, coverage)
        : { untested: `${node.attributes['model']} memory` },
    tpm: TPM,
    redirfilter: irrelevant,
  };
  return copy(rules);
}

const INPUT = checked({ ...COMMON, source: checked() });
const USB_DEVICE = checked({ ...COMMON, source: checked(each('vendor product address', checked())) });
const DIMM = checked({ ...COMMON, target: irrelevant });
const TPM = checked({
  ...COMMON,
  backend: checked({
    ...each('device source', checked()),
    ...each('active_pcr_banks profile', irrelevant),
    encryption: untested('the passphrase of the TPM'),
  }),
});

function untestedType({ name, attributes }: XmlNode): Outcome {
  return { untested: `<${name}> of type ${attributes['type'] ?? 'unknown'}` };
}

/** The direct checks find the directory, but neither compare its contents nor start virtiofsd. */
function filesystem(node: XmlNode): Outcome {
  const directory = find(node, 'source')[0]?.attributes['dir'];
  return { untested: directory === undefined ? '<filesystem>' : `shared directory ${directory}` };
}

const INTERFACE: Rules = {
  ...COMMON,
  ...each('model vlan port filterref', settings),
  rom: only('bar enabled'),
  // Open vSwitch would hand the guest's port to a stand-in with the same interface ID.
  virtualport: only('type', { parameters: irrelevant }),
  // A smaller MTU would lower that of the bridge, and a bandwidth floor is a reservation.
  mtu: untested('the MTU of an interface'),
  bandwidth: untested('the bandwidth limits of an interface'),
  source: checked(),
  ...each('mac target link tune coalesce teaming guest ip route', irrelevant),
};

/** Only taps are created. A macvtap device sends frames of its own, and the other types take a device or a socket. */
function networkInterface(node: XmlNode, coverage: Coverage, mayAttach: MayAttach, index: number): Outcome {
  const { type } = node.attributes;
  const [source] = find(node, 'source');
  if (type !== 'bridge' && type !== 'network') return untestedType(node);
  const name = source?.attributes[type] ?? '';
  if (!mayAttach(type, name) || !hasPlainPorts(node)) return { untested: `the interface on ${type} ${name}` };
  return element('interface', { type }, [
    element('source', attributesOf(source, type === 'bridge' ? 'bridge' : 'network portgroup')),
    // A bridge adopts the lowest address among its ports, and libvirt derives the tap's address from this one.
    element('mac', { address: `02:ff:ff:ff:ff:${(255 - (index % 256)).toString(16).padStart(2, '0')}` }),
    element('target', { dev: `picket-trial${index}` }),
    element('link', { state: 'down' }),
    ...childrenOf(node, INTERFACE, coverage),
  ]);
}

/** Whether an interface or a network lacks the port types that register with a physical switch or a controller. */
export function hasPlainPorts(node: XmlNode): boolean {
  const ports = [...find(node, 'virtualport'), ...find(node, 'portgroup', 'virtualport')];
  return ports.every((port) => isType(port, 'openvswitch', undefined));
}

const CHARACTER_DEVICE: Rules = {
  ...COMMON,
  source: checked(each('seclabel reconnect clipboard mouse', irrelevant)),
  log: checked(),
  protocol: irrelevant,
  // Without its name, a channel is not mistaken for a guest agent.
  target: only('type port', { model: only('name') }),
};

/** libvirt would truncate the guest's log files and replace its sockets. */
function characterDevice(node: XmlNode, coverage: Coverage): Outcome {
  if (find(node, 'target').some((one) => isType(one, 'guestfwd'))) return { untested: 'a guestfwd channel' };
  const { type } = node.attributes;
  const isKept = isType(node, 'spicevmc', 'qemu-vdagent');
  if (!isKept && !isType(node, undefined, 'null', 'vc', 'pty', 'stdio', 'spiceport', 'dev', 'file', 'unix'))
    coverage.omitted.add(`<${node.name}> of type ${type}`);
  return element(node.name, { type: isKept ? type : 'null' }, childrenOf(node, CHARACTER_DEVICE, coverage));
}

const SPICE_TLS = 'TLS for SPICE';

const GRAPHICS: Rules = {
  listen: (node) => (isType(node, 'network') ? untestedType(node) : 'checked'),
  gl: ({ attributes }) => (attributes['enable'] === 'yes' ? { untested: 'OpenGL' } : 'irrelevant'),
  channel: ({ attributes }) => (attributes['mode'] === 'secure' ? { untested: SPICE_TLS } : 'irrelevant'),
  ...each('image jpeg zlib playback streaming mouse clipboard filetransfer audio', irrelevant),
};

/** Without a port, QEMU still loads the certificates for VNC, but not those for SPICE. */
function graphics(node: XmlNode, coverage: Coverage): Outcome {
  if (!isType(node, 'vnc', 'spice')) return untestedType(node);
  const { tlsPort, defaultMode } = node.attributes;
  if (Number(tlsPort) > 0 || defaultMode === 'secure') coverage.omitted.add(SPICE_TLS);
  return {
    ...only('type keymap', GRAPHICS)(node, coverage),
    children: [element('listen', { type: 'none' })],
  };
}

function acceleration({ attributes }: XmlNode): Outcome {
  return attributes['accel3d'] === 'yes' ? { untested: '3D acceleration' } : 'irrelevant';
}

function randomSource(node: XmlNode, coverage: Coverage): XmlNode {
  childrenOf(node, each('source protocol', untested('the EGD source of <rng>')), coverage);
  return element('backend', { model: 'random' }, '/dev/urandom');
}
