/**
 * Determines each node's address on each link. ha.cf does not contain this: bcast and mcast list only interfaces, and
 * ucast lists addresses without their node. A wrong guess would swap the identities of two nodes, so the administrator
 * must provide the addresses.
 */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import { suggestion } from '#src/base/suggest.ts';
import { isSameNode } from '#src/config/node-names.ts';
import { type Findings, hinted, unknownNode } from './findings.ts';
import type { HaCf } from './ha-cf.ts';

/** Value of the option `--address`: NODE=IP or NODE/LINK=IP. */
export interface GivenAddress {
  readonly node: string;
  readonly link: string | undefined;
  readonly ip: string;
}

export interface AddressTable {
  /** Interfaces, in the order of ha.cf. */
  readonly links: readonly string[];
  /** Addresses by node, then by link. Complete unless a problem was reported. */
  readonly addresses: ReadonlyMap<string, ReadonlyMap<string, string>>;
}

const COMMAND_LINE = { file: '--address', line: undefined };

export function assignAddresses(
  haCf: HaCf,
  given: readonly GivenAddress[],
  findings: Findings,
): AddressTable {
  const { media } = haCf;
  const nodes = haCf.nodes.map(({ value }) => value);
  const links = [...new Set(media.map(({ device }) => device))];
  const addresses = new Map(nodes.map((node) => [node, new Map<string, string>()]));
  /** Addresses that ucast lines name on each link. */
  const named = new Map(
    links.map((link) => [
      link,
      [...new Set(media.flatMap(({ device, ip }) => (device === link && ip !== undefined ? [ip] : [])))],
    ]),
  );
  for (const option of given) {
    // A node or link that is missing from ha.cf has already been reported.
    const isKnown = nodes.some((node) => isSameNode(node, option.node));
    if (links.length === 0 || (!isKnown && !haCf.hasAllNodes)) continue;
    const found = place(option, nodes, links, named);
    if ('problem' in found) findings.problem(COMMAND_LINE, found.problem);
    else addresses.get(found.node)?.set(found.link, found.ip);
  }
  for (const link of links) {
    const ips = named.get(link) ?? [];
    complete(haCf, link, ips, addresses, findings);
    reportMissing(haCf, link, { several: links.length > 1, named: ips }, addresses, findings);
  }
  return { links, addresses };
}

function place(
  { node: name, link, ip: text }: GivenAddress,
  nodes: readonly string[],
  links: readonly string[],
  named: ReadonlyMap<string, readonly string[]>,
): { readonly node: string; readonly link: string; readonly ip: string } | { readonly problem: string } {
  const node = nodes.find((each) => each.toLowerCase() === name.toLowerCase());
  if (node === undefined) return { problem: unknownNode(name, nodes) };
  const ip = canonicalIp(text);
  const why = ip === undefined ? 'it is not an IP address' : unusableIp(ip);
  if (ip === undefined || why !== undefined)
    return { problem: `${node} cannot use the address ${text}: ${why}` };
  if (link !== undefined && !links.includes(link))
    return { problem: hinted(`unknown link "${link}"`, suggestion(link, links)) };
  const [matching, second] = links.filter((each) => named.get(each)?.includes(ip) === true);
  const only = links.length === 1 ? links[0] : undefined;
  const found = link ?? only ?? (second === undefined ? matching : undefined);
  if (found !== undefined) return { node, link: found, ip };
  return {
    problem: `${ip} could be the address of ${node} on ${links.join(' or ')}; specify the link, as in ${node}/${links[0]}=${ip}`,
  };
}

/** If exactly one node and one ucast address remain, assigns that address to that node. */
function complete(
  { nodes, file }: HaCf,
  link: string,
  named: readonly string[],
  addresses: ReadonlyMap<string, Map<string, string>>,
  findings: Findings,
): void {
  const taken = [...addresses.values()].map((each) => each.get(link));
  const free = named.filter((ip) => !taken.includes(ip));
  const [node, second] = nodes.filter(({ value }) => addresses.get(value)?.has(link) !== true);
  const [ip] = free;
  if (node === undefined || second !== undefined || ip === undefined || free.length > 1 || nodes.length < 2)
    return;
  addresses.get(node.value)?.set(link, ip);
  findings.note(
    { file, line: undefined },
    `${ip} was assigned to ${node.value} on ${link}, because it is the only remaining address`,
  );
}

function reportMissing(
  { nodes, media, file }: HaCf,
  link: string,
  { several, named }: { readonly several: boolean; readonly named: readonly string[] },
  addresses: ReadonlyMap<string, ReadonlyMap<string, string>>,
  findings: Findings,
): void {
  const missing = nodes.filter(({ value }) => addresses.get(value)?.has(link) !== true);
  if (missing.length === 0) return;
  const options = missing.map(({ value }) => `--address ${value}${several ? `/${link}` : ''}=IP`).join(' ');
  const known =
    named.length === 0 ? '' : `; the ucast lines list ${named.join(', ')}, but not the nodes they belong to`;
  findings.problem(
    media.find(({ device }) => device === link)?.place ?? { file, line: undefined },
    `the node addresses on ${link} are unknown. Add ${options}${known}`,
  );
}
