/** Replaces the findings that a link without carrier explains with one finding about its cable. */
import type { PortReport } from '#src/api/types/doctor.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { listed } from '#src/conditions/format.ts';
import { conditionsOf } from '../conditions.ts';
import { asStep, type Finding, type Symptom, sorted } from './finding.ts';
import { began, linkAddress } from './links.ts';

interface Cable {
  readonly link: string;
  /** The nodes that have no carrier. */
  readonly nodes: readonly string[];
  /** The addresses of all nodes on that link. */
  readonly addresses: readonly string[];
  readonly isReplication: boolean;
  readonly since?: Millis;
}

/** Returns the findings in the order of the report, which begins with the cables. See clusterFindings for the statuses. */
export function withCablesFirst(
  findings: readonly Finding[],
  status: StatusDocument,
  all: readonly StatusDocument[],
  ports?: PortReport,
): readonly Finding[] {
  const cables = unplugged(status, all, ports);
  const isExplained = ({ symptom }: Finding, cable: Cable): boolean =>
    symptom !== undefined && explains(cable, symptom, status);
  const causes = cables.map((cable) => {
    const effects = findings.flatMap((one) => (isExplained(one, cable) && one.symptom?.effect) || []);
    const error = findings.find((one) => isExplained(one, cable) && one.severity === 'error');
    return {
      ...cableFinding(cable, [...new Set(effects)], status),
      ...(error && { severity: error.severity }),
    };
  });
  const others = findings.filter((one) => !cables.some((cable) => isExplained(one, cable)));
  return [...causes, ...sorted(others.map(({ symptom: _, ...rest }) => rest))];
}

/** A node reports its own carrier immediately, whereas the warning about the link appears only after the deadtime. */
function unplugged(
  status: StatusDocument,
  all: readonly StatusDocument[],
  ports: PortReport | undefined,
): readonly Cable[] {
  const ends = all.flatMap(({ node, nodes }) =>
    (nodes.find(({ local }) => local)?.links ?? []).flatMap(({ name, noCarrier }) =>
      noCarrier ? { link: name, node } : [],
    ),
  );
  const drbd = ports?.tests.filter(({ purpose }) => purpose === 'drbd') ?? [];
  return [...Map.groupBy(ends, ({ link }) => link)].map(([link, same]) => {
    const addresses = status.nodes.map(({ name }) => linkAddress(status, name, link));
    const isReplication = drbd.length > 0 && drbd.every(({ address }) => addresses.includes(address));
    return { link, nodes: same.map(({ node }) => node), addresses, isReplication, ...began(link, all) };
  });
}

/** The routes of the hosts are unknown, so any link but the replication link is assumed to lead to the other devices. */
function explains(cable: Cable, symptom: Symptom, status: StatusDocument): boolean {
  switch (symptom.kind) {
    case 'link':
      return symptom.link === cable.link;
    case 'port':
      return (
        cable.addresses.includes(symptom.address) && symptom.ends.some((end) => cable.nodes.includes(end))
      );
    case 'replication':
      return cable.isReplication;
    case 'unreachable':
      return !cable.isReplication && cable.nodes.includes(symptom.from);
    case 'fence-device':
      return !cable.isReplication && hasCutOffDevices(cable, symptom.of, status);
  }
}

/** A device has a fault of its own if it failed before the link did, or if it also fails from a node that has a carrier. */
function hasCutOffDevices(
  { nodes, since = Infinity }: Cable,
  target: string,
  status: StatusDocument,
): boolean {
  const users = status.view?.members.filter((name) => name !== target) ?? [];
  const isPartial = status.nodes.find(({ name }) => name === target)?.fencing?.armed === 'partly';
  const isUnplugged = (name: string): boolean => nodes.includes(name);
  const faults = conditionsOf(status).filter(
    (one) => hasCode(one, 'fence.device-failed') && one.node === target,
  );
  return (
    (isPartial ? users.some(isUnplugged) : users.every(isUnplugged)) &&
    faults.length > 0 &&
    faults.every((one) => !one.distrusted && (one.since ?? 0) >= since)
  );
}

function cableFinding(
  { link, nodes, since }: Cable,
  effects: readonly string[],
  status: StatusDocument,
): Finding {
  const [node = status.node] = nodes;
  const impact = effects.length === 0 ? '' : `. Likely effects: ${effects.join('; ')}`;
  return {
    code: 'link.no-carrier',
    area: 'links',
    severity: 'warning',
    nodes,
    text: `link ${link} has no carrier on ${listed(nodes)}. Check the cable and the ports at its ends${impact}`,
    ...(since !== undefined && { since }),
    // This command prints the interface name, which the operator needs to find the cable.
    steps: [asStep(`ip -br address show to ${linkAddress(status, node, link)}`, node)],
  };
}
