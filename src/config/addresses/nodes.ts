/** Assigns each node one address per link. Host names are never resolved, because DNS may fail along with a node. */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import { suggestion } from '#src/base/suggest.ts';
import type { Position } from '#src/base/xml/positions.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { ADDRESS, ALTNAME } from '../grammar/nodes.ts';
import type { HeartbeatConfig, NodeAddress } from '../model.ts';
import { isSameNode } from '../node-names.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import type { Problems } from '../reading/problems.ts';
import type { ListedAddress } from './lists.ts';

interface AddressDraft {
  readonly at: Position;
  /** Undefined if there is only one link. */
  readonly link: string | undefined;
  /** Undefined if the file has no valid IP address, which has already been reported. */
  readonly ip: string | undefined;
  readonly port: number;
}

export interface NodeDraft {
  readonly element: XmlElement;
  readonly name: string;
  readonly addresses: readonly AddressDraft[];
  readonly altnames: readonly XmlElement[];
}

const DEFAULT_LINK = 'default';
const ALTNAME_LINK = 'altname';

/**
 * Reads a node's addresses from its `<address>` elements, its `address` attribute and the lists in `<heartbeat>`. If
 * there are none and the node's name is an IP address, that address is used.
 */
export function readAddresses(
  element: XmlElement,
  node: Attributes,
  children: { readonly address: readonly XmlElement[]; readonly altname: readonly XmlElement[] },
  { heartbeat, listed }: { readonly heartbeat: HeartbeatConfig; readonly listed: readonly ListedAddress[] },
  problems: Problems,
): NodeDraft {
  const { port } = heartbeat;
  const addresses = children.address.map((child): AddressDraft => {
    const attributes = readAttributes(child, `${node.label}, <address>`, problems, ADDRESS);
    const link = attributes.text('link');
    const ip = readIp(attributes, 'ip');
    const own = attributes.integer('port', port);
    attributes.finishLeaf();
    return { at: child.at, link, ip, port: own };
  });
  const given = node.text('address');
  const name = element.attributes.get('name')?.value.trim() ?? '';
  const named = canonicalIp(name);
  for (const child of children.altname) readAltname(child, node.label, problems);
  if (given !== undefined && addresses.length > 0) {
    node.error('address', 'the address attribute and <address> cannot both be used', 'keep one of them');
  } else if (given !== undefined) {
    addresses.push({ at: element.at, link: undefined, ip: readIp(node, 'address'), port });
  }
  for (const { ip, link, at } of listed.filter(({ node: listedNode }) => isSameNode(listedNode, name))) {
    addresses.push({ at, link, ip, port });
  }
  if (given === undefined && addresses.length === 0 && named !== undefined) {
    addresses.push({ at: element.at, link: undefined, ip: readIp(node, 'name'), port });
  }
  return { element, name, addresses, altnames: children.altname };
}

function readAltname(element: XmlElement, label: string, problems: Problems): void {
  const attributes = readAttributes(element, `${label}, <altname>`, problems, ALTNAME);
  attributes.required('name');
  attributes.finishLeaf();
}

function readIp(attributes: Attributes, name: string): string | undefined {
  const value = attributes.required(name);
  if (value === undefined) return undefined;
  const ip = canonicalIp(value);
  const why = ip === undefined ? undefined : unusableIp(ip);
  if (ip === undefined)
    attributes.error(name, `${name} must be an IP address, not "${value}"`, 'host names are not resolved');
  else if (why !== undefined) attributes.error(name, `a node cannot use the address ${value}: ${why}`);
  return why === undefined ? ip : undefined;
}

/** Returns one list of addresses per node, in the order of `drafts`. Each list is in the order of `links`. */
export function resolveAddresses(
  drafts: readonly NodeDraft[],
  heartbeat: HeartbeatConfig,
  problems: Problems,
): { readonly links: readonly string[]; readonly addresses: readonly (readonly NodeAddress[])[] } {
  const alternates = heartbeat.links.length === 0 ? readAltnames(drafts) : undefined;
  if (alternates === undefined) reportAltnames(drafts, problems);
  const links = heartbeat.links.length === 0 ? [DEFAULT_LINK] : heartbeat.links;
  const addresses = drafts.map((draft, index) => {
    const found = links.flatMap((link) => pick(draft, link, links, drafts, problems));
    const ip = alternates?.[index];
    return ip === undefined ? found : [...found, { link: ALTNAME_LINK, ip, port: heartbeat.port }];
  });
  for (const draft of drafts) reportUnknownLinks(draft, links, heartbeat.links.length > 0, problems);
  return { links: alternates === undefined ? links : [...links, ALTNAME_LINK], addresses };
}

function pick(
  draft: NodeDraft,
  link: string,
  links: readonly string[],
  drafts: readonly NodeDraft[],
  problems: Problems,
): readonly NodeAddress[] {
  const matching = draft.addresses.filter(
    (address) => (address.link ?? (links.length === 1 ? link : undefined)) === link,
  );
  const [first, second] = matching;
  if (second !== undefined) {
    problems.error(
      { at: second.at, path: draft.element.path },
      `node "${draft.name}": two addresses for link "${link}"`,
    );
  }
  if (first !== undefined) return first.ip === undefined ? [] : [{ link, ip: first.ip, port: first.port }];
  // A misspelled or undeclared link is reported separately.
  if (draft.addresses.some((address) => address.link === undefined || !links.includes(address.link)))
    return [];
  if (links.length > 1) {
    const hint = `add <address link="${link}" ip="..."/>; host names are not resolved`;
    problems.error(draft.element, `node "${draft.name}" has no address for link "${link}"`, hint);
    return [];
  }
  const list = drafts.filter(({ addresses }) => addresses.length === 0).map(({ name }) => `${name}=IP`);
  const hint = `add address="IP" to each node, or addresses="${list.join(' ')}" to <heartbeat>; host names are not resolved`;
  problems.error(draft.element, `node "${draft.name}" has no address`, hint);
  return [];
}

function reportUnknownLinks(
  draft: NodeDraft,
  links: readonly string[],
  declared: boolean,
  problems: Problems,
): void {
  for (const { link, at } of draft.addresses) {
    const place = { at, path: draft.element.path };
    if (link === undefined) {
      if (links.length > 1)
        problems.error(
          place,
          `node "${draft.name}": this address must specify its link`,
          suggestion('', links),
        );
    } else if (!links.includes(link)) {
      const hint = declared ? suggestion(link, links) : `add <link name="${link}"/> to <heartbeat>`;
      problems.error(place, `node "${draft.name}": link "${link}" is not declared in <heartbeat>`, hint);
    }
  }
}

/** Reads cman's second ring. It becomes a second link if every node has an `<altname>` with an IP address. */
function readAltnames(drafts: readonly NodeDraft[]): readonly string[] | undefined {
  const ips = drafts.map(({ altnames }) => {
    const ip = canonicalIp(altnames[0]?.attributes.get('name')?.value.trim() ?? '');
    return ip === undefined || unusableIp(ip) !== undefined ? undefined : ip;
  });
  const good = ips.filter((ip) => ip !== undefined);
  return good.length > 0 && good.length === drafts.length ? good : undefined;
}

function reportAltnames(drafts: readonly NodeDraft[], problems: Problems): void {
  for (const element of drafts.flatMap((draft) => draft.altnames)) {
    const hint = 'use a second <link name="..." addresses="NODE=IP NODE=IP"/> in <heartbeat> instead';
    problems.warning(
      element,
      '<altname> is ignored: it applies only if no <link> is declared and every node has one with an IP address',
      hint,
    );
  }
}

export function checkUniqueAddresses(
  drafts: readonly NodeDraft[],
  addresses: readonly (readonly NodeAddress[])[],
  problems: Problems,
): void {
  const owners = new Map<string, string>();
  for (const [index, draft] of drafts.entries()) {
    for (const { ip, port, link } of addresses[index] ?? []) {
      const owner = owners.get(`${ip} ${port}`);
      if (owner !== undefined) {
        const at =
          draft.addresses.find((address) => address.ip === ip && address.port === port)?.at ??
          draft.element.at;
        const message = `node "${draft.name}": address ${ip} is already used by ${owner}`;
        problems.error(
          { at, path: draft.element.path },
          message,
          'each node needs a unique address on each link',
        );
      } else owners.set(`${ip} ${port}`, `node "${draft.name}", link "${link}"`);
    }
  }
}
