/**
 * `addresses="node1=10.0.0.1 node2=10.0.0.2"` on `<heartbeat>` and `<link>` lists all node addresses on one line. A
 * cman cluster.conf lacks only the addresses, so it can be used without changes to its `<clusternode>` elements.
 */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import { suggestion } from '#src/base/suggest.ts';
import type { Position } from '#src/base/xml/positions.ts';
import { attributePlace, type XmlElement } from '#src/config/xml/element.ts';
import { isSameNode } from '../node-names.ts';
import { splitWords } from '../reading/attribute-values.ts';
import type { Place, Problems } from '../reading/problems.ts';

export interface ListedAddress {
  readonly node: string;
  /** Undefined if there is only one link. */
  readonly link: string | undefined;
  readonly ip: string;
  readonly at: Position;
  readonly path: string;
}

export function readAddressLists(
  heartbeat: XmlElement | undefined,
  problems: Problems,
): readonly ListedAddress[] {
  if (heartbeat === undefined) return [];
  const links = heartbeat.children.filter(({ name }) => name === 'link');
  const own = readList(heartbeat, '<heartbeat>', undefined, problems);
  if (own.length > 0 && links.length > 0) {
    const message = '<heartbeat>: addresses is ambiguous when links are defined';
    problems.error(attributePlace(heartbeat, 'addresses'), message, 'move it to a <link>');
    return [];
  }
  return [
    ...own,
    ...links.flatMap((link) => {
      const name = link.attributes.get('name')?.value.trim();
      return readList(link, `<link> "${name ?? ''}"`, name, problems);
    }),
  ];
}

function readList(
  element: XmlElement,
  label: string,
  link: string | undefined,
  problems: Problems,
): readonly ListedAddress[] {
  const attribute = element.attributes.get('addresses');
  if (attribute === undefined) return [];
  const place: Place = { at: attribute.at, path: element.path };
  return splitWords(attribute.value).flatMap((entry) => {
    const equals = entry.indexOf('=');
    const node = entry.slice(0, Math.max(equals, 0));
    const text = entry.slice(equals + 1);
    const ip = canonicalIp(text);
    const why = ip === undefined ? undefined : unusableIp(ip);
    if (node === '') {
      problems.error(
        place,
        `${label}: each entry in addresses must be NODE=IP, not "${entry}"`,
        'e.g. node1=10.0.0.1',
      );
    } else if (ip === undefined) {
      const message = `${label}: "${text}" of node "${node}" is not an IP address`;
      problems.error(place, message, 'host names are not resolved');
    } else if (why !== undefined) {
      problems.error(place, `${label}: node "${node}" cannot use the address ${text}: ${why}`);
    } else return [{ node, link, ip, at: attribute.at, path: element.path }];
    return [];
  });
}

/** Reports addresses listed for nodes that are not defined in the file. */
export function reportUnknownNodes(
  listed: readonly ListedAddress[],
  nodes: readonly string[],
  problems: Problems,
): void {
  for (const { node, at, path } of listed) {
    if (nodes.some((name) => isSameNode(name, node))) continue;
    problems.error({ at, path }, `addresses: unknown node "${node}"`, suggestion(node, nodes));
  }
}
