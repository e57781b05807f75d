/** Converts the nodes, links and quorum device, from corosync.conf and the command line. */
import { canonicalIp } from '#src/base/address.ts';
import { DEFAULT_DEADTIME } from '#src/config/defaults.ts';
import { findNode, isSameHost } from '#src/config/node-names.ts';
import type { GivenAddress } from '../addresses.ts';
import { type Findings, longTimeoutNote, unknownNode } from '../findings.ts';
import type { XmlText } from '../xml-text.ts';
import type { Cluster } from './cluster.ts';
import type { Corosync } from './corosync.ts';
import { seconds } from './operations.ts';

export interface MembershipOptions {
  readonly addresses: readonly GivenAddress[];
  /** The address of the witness. */
  readonly witness: string | undefined;
  /** Invents the addresses that are unknown, because a simulation does not need real ones. */
  readonly isTrial: boolean;
  readonly directory: string;
}

export interface Membership {
  /** `<heartbeat>`, and `<witness>` if there is one. */
  readonly elements: readonly XmlText[];
  /** `<clusternode>` by name, without its fencing. */
  readonly nodes: ReadonlyMap<string, XmlText>;
  readonly hasWitness: boolean;
}

const DEFAULT_LINK = 'link0';

export function convertMembership(
  cluster: Cluster,
  corosync: Corosync,
  options: MembershipOptions,
  findings: Findings,
): Membership {
  const entries = cluster.nodes.map(
    ({ name, element }) =>
      corosync.nodes.find((entry) =>
        isSameHost((entry.get('name') ?? entry.get('ring0_addr'))?.value ?? '', name),
      ) ??
      corosync.nodes.find(
        (entry) => !entry.has('name') && entry.get('nodeid')?.value === element.attributes['id'],
      ),
  );
  for (const entry of corosync.nodes.filter((one) => !entries.includes(one)))
    for (const { value, place } of [entry.get('name') ?? entry.get('ring0_addr') ?? []].flat())
      findings.problem(place, `the node ${value} is not in the CIB. Use both files from the same cluster`);
  const addresses = entries.map(
    (entry) =>
      new Map<string, string>(
        [...(entry ?? [])].flatMap(([key, { value }]) =>
          /^ring\d_addr$/.test(key) ? [[`link${key[4]}`, value] as const] : [],
        ),
      ),
  );
  const names = cluster.nodes.map(({ name }) => name);
  for (const { node, link = DEFAULT_LINK, ip } of options.addresses) {
    const found = findNode(cluster.nodes, node);
    const place = { file: '--address', line: undefined };
    if (found === undefined) findings.problem(place, unknownNode(node, names));
    else if (canonicalIp(ip) === undefined) findings.problem(place, `${ip} is not an IP address`);
    else addresses[cluster.nodes.indexOf(found)]?.set(link, ip);
  }
  const named = [...new Set(addresses.flatMap((own) => [...own.keys()]))];
  const links = named.length === 0 ? [DEFAULT_LINK] : named;
  const missing: string[] = [];
  const ids = cluster.nodes.map(({ element }) => Number(element.attributes['id']));
  const keepsIds =
    ids.every((id) => Number.isInteger(id) && id >= 1 && id <= 255) && new Set(ids).size === ids.length;
  const nodes = cluster.nodes.map(({ name }, index): readonly [string, XmlText] => {
    const children = links.map((link, position) => {
      const ip = canonicalIp(addresses[index]?.get(link) ?? '');
      if (ip === undefined) missing.push(`--address ${name}${link === DEFAULT_LINK ? '' : `/${link}`}=IP`);
      return { name: 'address', attributes: { link, ip: ip ?? `198.18.${position}.${index + 1}` } };
    });
    const attributes = {
      name,
      nodeid: String(keepsIds ? ids[index] : index + 1),
      votes: entries[index]?.get('quorum_votes')?.value,
    };
    return [name, { name: 'clusternode', attributes, children }];
  });
  // An invalid corosync.conf has its own error, and may contain the addresses once it is corrected.
  if (missing.length > 0 && !options.isTrial && corosync.state !== 'invalid') {
    const cause =
      corosync.state === 'not-given'
        ? 'a CIB has no node addresses. Add --corosync FILE, or'
        : entries.includes(undefined)
          ? `corosync.conf ${corosync.nodes.length === 0 ? 'has no nodelist' : 'does not list every node'}. Add`
          : 'Picket does not resolve host names. Add';
    cluster.report.refuse(cluster.section('nodes') ?? cluster.configuration, `${cause} ${missing.join(' ')}`);
  }
  const witness = witnessOf(cluster, corosync, options, findings);
  const token = corosync.settings.get('totem.token');
  const deadtime = Number(token?.value) > DEFAULT_DEADTIME ? seconds(Number(token?.value)) : undefined;
  if (token !== undefined && deadtime !== undefined)
    findings.note(token.place, longTimeoutNote(`the token timeout of ${deadtime}`));
  const heartbeat = {
    name: 'heartbeat',
    attributes: {
      deadtime,
      auth: `${options.directory}/authkey`,
    },
    children: links.map((name) => ({ name: 'link', attributes: { name } })),
  };
  return {
    elements: [heartbeat, ...witness],
    nodes: new Map(nodes),
    hasWitness: witness.length > 0,
  };
}

function witnessOf(
  { nodes }: Cluster,
  { settings }: Corosync,
  { witness, isTrial }: MembershipOptions,
  findings: Findings,
): readonly XmlText[] {
  const device = settings.get('quorum.device.net.host');
  const address = witness ?? device?.value;
  if (address === undefined) return [];
  const place = (witness === undefined ? device?.place : undefined) ?? { file: '--witness', line: undefined };
  if (canonicalIp(address) === undefined && !isTrial)
    findings.problem(place, `${address} is not an IP address. Add --witness IP`);
  else findings.note(place, `install picket-witness on ${address} before the switch (docs/witness.md)`);
  // With the algorithm lms, the device has one vote fewer than all nodes together.
  const votes =
    settings.get('quorum.device.net.algorithm')?.value === 'lms' && nodes.length > 2
      ? String(nodes.length - 1)
      : undefined;
  return [{ name: 'witness', attributes: { address: canonicalIp(address) ?? '198.18.255.1', votes } }];
}

/** Returns `<cman>` unless the cluster has only two votes, and therefore no minority. */
export function convertQuorumPolicy(
  { nodes, properties, report, section, configuration }: Cluster,
  hasWitness: boolean,
  selfFences: boolean,
): readonly XmlText[] {
  const policy = properties.get('no-quorum-policy') ?? 'stop';
  if (nodes.length <= 2 && !hasWitness) return [];
  // A watchdog resets a node without quorum, so its services cannot keep running.
  const keepsRunning = (policy === 'freeze' || policy === 'ignore') && !selfFences;
  const converted = keepsRunning ? 'freeze' : 'stop';
  if (policy !== converted) {
    const outcome = keepsRunning ? 'keeps its services running, but starts none' : 'stops its services';
    report.note(
      section('crm_config') ?? configuration,
      `no-quorum-policy="${policy}" is not converted${selfFences ? ', because the nodes fence themselves' : ''}. A node without quorum ${outcome}`,
      { impact: 'behavior' },
    );
  }
  return [{ name: 'cman', attributes: { no_quorum_policy: converted } }];
}
