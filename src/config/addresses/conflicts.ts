/**
 * Checks that each address has only one use. If a service took the address of a node, fence device, witness or ping
 * target, the node that runs the service could no longer reach that host. Also checks that the node addresses on each
 * link can reach each other.
 */
import { ADDRESS_AGENTS, canonicalIp } from '#src/base/address.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { findElements, type XmlAttribute, type XmlElement } from '#src/config/xml/element.ts';
import { CONTROLLER } from '../fencing/fence-methods.ts';
import type { DeviceUse } from '../fencing/fence-places.ts';
import type { ClusterConfig, ResourceConfig } from '../model.ts';
import type { Place, Problems } from '../reading/problems.ts';

export interface AddressInput {
  readonly cluster: XmlElement;
  readonly config: Pick<ClusterConfig, 'nodes' | 'services'>;
  readonly uses: readonly DeviceUse[];
  readonly agents: AgentRegistry;
  /** Reports an error in a file that is about to be applied, but only a warning in the active configuration. */
  readonly report: Problems['error'];
}

/** What an address is used for, and where the file defines it. */
interface Meaning extends Place {
  /** `the address of node "n2" on link "a"` */
  readonly description: string;
}

/** Fence agent attributes that hold the device address. */
const DEVICE_ADDRESS = ['ip', 'ipaddr', 'address', 'host', 'hostname'];

export function checkAddresses(input: AddressInput): void {
  checkLinks(input);
  const nodes = nodeMeanings(input);
  const taken = new Map([...otherMeanings(input), ...nodes]);
  checkControllers(input, nodes);
  const used = new Set(input.config.services.flatMap(({ resources }) => resources.flatMap(addressesOf)));
  const rm = findElements(input.cluster, 'rm');
  for (const { element, attribute } of rm.flatMap((one) => serviceAddresses(one, input.agents))) {
    const ip = plainIp(attribute.value);
    const meaning = ip === undefined ? undefined : taken.get(ip);
    // An address that is defined but used by no service is never set up on a node.
    if (ip === undefined || meaning === undefined || !used.has(ip) || isLoopback(ip)) continue;
    const message = `${ip} cannot be a service address: it is ${meaning.description} on line ${meaning.at.line}`;
    input.report({ at: attribute.at, path: element.path }, message, 'give the service an unused address');
  }
}

/** Returns the canonical address without prefix length or zone. IPv4-mapped IPv6 addresses become IPv4. */
function plainIp(text: string): string | undefined {
  const ip = canonicalIp(text.trim().replace(/[/%].*$/, ''));
  const mapped = /^::ffff:([0-9a-f]{1,4}):([0-9a-f]{1,4})$/.exec(ip ?? '');
  if (mapped === null) return ip;
  const [high, low] = [mapped[1], mapped[2]].map((part) => Number.parseInt(part ?? '', 16));
  return [high, low].flatMap((part = 0) => [part >> 8, part & 255]).join('.');
}

export function isLoopback(ip: string): boolean {
  return ip.startsWith('127.') || ip === '::1';
}

/** Whether the node runs on this host, as in the demo. A ping reply then proves nothing about the node. */
export function isOnThisHost(id: number, { nodes }: Pick<ClusterConfig, 'nodes'>): boolean {
  const addresses = nodes.find((node) => node.id === id)?.addresses ?? [];
  return addresses.every(({ ip }) => isLoopback(ip));
}

/** Reports the first two nodes whose addresses on a link cannot reach each other. */
function checkLinks({ cluster, config, report }: AddressInput): void {
  const links = new Set(config.nodes.flatMap(({ addresses }) => addresses.map(({ link }) => link)));
  for (const link of links) {
    const all = config.nodes.flatMap(({ name, addresses }) => {
      const ip = addresses.find((address) => address.link === link)?.ip;
      return ip === undefined ? [] : [{ name, ip, plain: plainIp(ip) ?? ip }];
    });
    const local = all.find(({ plain }) => isLoopback(plain));
    const distant = all.find(({ plain }) => !isLoopback(plain));
    const [first] = all;
    const other = all.find(({ plain }) => plain.includes(':') !== first?.plain.includes(':'));
    if (local !== undefined && distant !== undefined) {
      const place = placeOfNode(cluster, local.ip, local.name);
      const line = placeOfNode(cluster, distant.ip, distant.name).at.line;
      const message =
        `link "${link}": ${local.ip} of node "${local.name}" is a loopback address, ` +
        `unlike ${distant.ip} of node "${distant.name}" on line ${line}`;
      report(
        place,
        message,
        'use an address that the other nodes can reach; /etc/hosts may map the host name to 127.0.1.1',
      );
    } else if (first !== undefined && other !== undefined) {
      const place = placeOfNode(cluster, other.ip, other.name);
      const line = placeOfNode(cluster, first.ip, first.name).at.line;
      const message =
        `link "${link}": ${other.ip} of node "${other.name}" and ${first.ip} of node "${first.name}" ` +
        `on line ${line} cannot reach each other`;
      report(place, message, 'use either IPv4 or IPv6 for all nodes on a link');
    }
  }
}

function nodeMeanings({ cluster, config }: AddressInput): ReadonlyMap<string, Meaning> {
  const all = config.nodes.flatMap(({ name, addresses }) =>
    addresses.map(({ ip, link }) => {
      const words = `the address of node "${name}" on link "${link}"`;
      return [plainIp(ip) ?? ip, { description: words, ...placeOfNode(cluster, ip, name) }] as const;
    }),
  );
  return new Map(all);
}

/** Finds where a node's address is defined: in the node's element, or in an address list in `<heartbeat>`. */
export function placeOfNode(cluster: XmlElement, ip: string, node: string): Place {
  const own = findElements(cluster, 'clusternodes')
    .flatMap(({ children }) => children)
    .filter(({ attributes }) => attributes.get('name')?.value.trim() === node);
  const lists = [...findElements(cluster, 'heartbeat'), ...findElements(cluster, 'heartbeat', 'link')];
  const elements = [...own.flatMap((element) => [element, ...element.children]), ...lists];
  for (const element of elements) {
    for (const { value, at } of element.attributes.values()) {
      const words = value.trim().split(/[\s,]+/);
      if (words.some((word) => canonicalIp(word.slice(word.indexOf('=') + 1)) === ip))
        return { at, path: element.path };
    }
  }
  return own[0] ?? cluster;
}

function otherMeanings({ cluster, uses }: AddressInput): ReadonlyMap<string, Meaning> {
  const found = new Map<string, Meaning>();
  const add = (element: XmlElement, attribute: string, words: string): void => {
    const given = element.attributes.get(attribute);
    const ip = given === undefined ? undefined : plainIp(given.value);
    if (given !== undefined && ip !== undefined)
      found.set(ip, { description: words, at: given.at, path: element.path });
  };
  for (const child of cluster.children) {
    if (child.name === 'witness') add(child, 'address', 'the address of the witness');
    if (child.name !== 'heartbeat') continue;
    for (const ping of child.children.filter(({ name }) => name === 'ping'))
      add(ping, 'address', 'a ping target');
  }
  for (const { device, element, template } of uses) {
    const words = `the address of fence device "${device.name}"`;
    for (const name of DEVICE_ADDRESS) for (const place of [template, element]) add(place, name, words);
  }
  return found;
}

/** Reports a BMC that has a node's address. A BMC has its own address, even if it shares the host's network port. */
function checkControllers({ uses, report }: AddressInput, nodes: ReadonlyMap<string, Meaning>): void {
  const seen = new Set<XmlAttribute>();
  for (const { device, element, template } of uses) {
    if (!CONTROLLER.test(device.agent.split('/').at(-1) ?? '')) continue;
    for (const place of [template, element]) {
      for (const name of DEVICE_ADDRESS) {
        const given = place.attributes.get(name);
        const ip = given === undefined ? undefined : plainIp(given.value);
        const node = ip === undefined ? undefined : nodes.get(ip);
        if (given === undefined || ip === undefined || node === undefined) continue;
        if (seen.has(given) || isLoopback(ip)) continue;
        seen.add(given);
        const message = `fence device "${device.name}": ${ip} is ${node.description} on line ${node.at.line}`;
        report(
          { at: given.at, path: place.path },
          message,
          'use the address of the BMC, not that of the host',
        );
      }
    }
  }
}

interface ServiceAddress {
  readonly element: XmlElement;
  readonly attribute: XmlAttribute;
}

/** Addresses of all resources in `element`, including unused definitions. */
function serviceAddresses(element: XmlElement, agents: AgentRegistry): readonly ServiceAddress[] {
  const { name, attributes } = element;
  const isOcf = agents.find(name)?.type === 'ocf';
  const agent = attributes.get('agent')?.value.split(':').at(-1) ?? '';
  const key = isOcf ? ADDRESS_AGENTS[agent] : agents.find(name)?.type === 'ip' ? 'address' : undefined;
  const attribute = key === undefined ? undefined : attributes.get(key);
  return [
    ...(attribute === undefined ? [] : [{ element, attribute }]),
    ...element.children.flatMap((child) => serviceAddresses(child, agents)),
  ];
}

function addressesOf({ attributes, name, children }: ResourceConfig): readonly string[] {
  const values = [name, attributes['address'], attributes['ip'], attributes['ipv6addr']];
  return [
    ...values.flatMap((value) => (value === undefined ? [] : (plainIp(value) ?? []))),
    ...children.flatMap(addressesOf),
  ];
}
