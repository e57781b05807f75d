/** Finds the host interfaces to which a guest is connected (https://libvirt.org/formatdomain.html#network-interfaces). */
import { find, memoized, readTree, type XmlNode } from '#src/base/xml/tree.ts';

export interface GuestInterface {
  /** The host's bridge or, for macvtap, its interface. */
  readonly network: string;
  /** Present while the guest runs on a bridge of this host. */
  readonly port?: GuestPort;
}

export interface GuestPort {
  /** The tap device, such as `vnet0`. */
  readonly name: string;
  /** Whether libvirt has given the port VLAN tags, or isolated it from other ports. */
  readonly isRestricted: boolean;
}

export interface DomainInterfaces {
  readonly interfaces: readonly GuestInterface[];
  /** The libvirt networks that the definition names instead of a host interface. See `interfaceOfNetwork`. */
  readonly networks: readonly string[];
}

/** Omits Open vSwitch, whose ports the kernel does not list, and interfaces whose link an operator has set down. */
export const domainInterfaces: (xml: string) => DomainInterfaces = memoized((xml) => {
  const used = find(readTree(xml), 'devices', 'interface').filter(
    (nic) => !isOpenVswitch(nic) && attributeOf(nic, 'link', 'state') !== 'down',
  );
  return {
    interfaces: used.flatMap(interfaceOf),
    networks: used.flatMap((nic) =>
      interfaceOf(nic).length > 0 ? [] : (attributeOf(nic, 'source', 'network') ?? []),
    ),
  };
});

/** The host interface in the XML of a libvirt network. A pool of several interfaces has none. */
export function interfaceOfNetwork(xml: string): string | undefined {
  const root = readTree(xml);
  if (root === undefined || isOpenVswitch(root)) return undefined;
  const [only, ...more] = find(root, 'forward', 'interface');
  return attributeOf(root, 'bridge', 'name') ?? (more.length === 0 ? only?.attributes['dev'] : undefined);
}

function interfaceOf(nic: XmlNode): readonly GuestInterface[] {
  const device = nic.attributes['type'] === 'direct' ? attributeOf(nic, 'source', 'dev') : undefined;
  if (device !== undefined) return [{ network: device }];
  const network = attributeOf(nic, 'source', 'bridge');
  if (network === undefined) return [];
  const name = attributeOf(nic, 'target', 'dev');
  const isRestricted = find(nic, 'vlan').length > 0 || attributeOf(nic, 'port', 'isolated') === 'yes';
  return [name === undefined ? { network } : { network, port: { name, isRestricted } }];
}

export function isOpenVswitch(node: XmlNode): boolean {
  return attributeOf(node, 'virtualport', 'type') === 'openvswitch';
}

export function attributeOf(node: XmlNode, child: string, name: string): string | undefined {
  return find(node, child)[0]?.attributes[name];
}
