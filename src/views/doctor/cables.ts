/** Replaces the findings that a link without carrier explains with one finding about its cable. */
import type { PortReport } from '#src/api/types/doctor.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { type Finding, finding, type Symptom } from '#src/conditions/findings.ts';
import { listed } from '#src/conditions/format.ts';
import { conditionsOf } from '../conditions.ts';
import { asStep, sorted } from './finding.ts';
import { began, linkAddress } from './links.ts';
import { NOT_REPLICATED } from './ports.ts';

interface Cable {
  readonly link: string;
  /** The nodes that have no carrier. */
  readonly nodes: readonly string[];
  /** The addresses of all nodes on that link. */
  readonly addresses: readonly string[];
  readonly isReplication: boolean;
  readonly since?: Millis | undefined;
}

/** Returns the findings in the order of the report, which begins with the cables. See clusterFindings for the statuses. */
export function withCablesFirst(
  findings: readonly Finding[],
  status: StatusDocument,
  all: readonly StatusDocument[],
  ports?: PortReport,
): readonly Finding[] {
  const cables = unplugged(status, all, ports);
  const isExplained = ({ symptom, isUnreplicated }: Finding, cable: Cable): boolean =>
    isUnreplicated ? cable.isReplication : symptom !== undefined && explains(cable, symptom, status);
  const causes = cables.map((cable) =>
    cableFinding(
      cable,
      findings.filter((one) => isExplained(one, cable)),
      status,
    ),
  );
  const others = findings.filter((one) => !cables.some((cable) => isExplained(one, cable)));
  return [...causes, ...sorted(others)];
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
  explained: readonly Finding[],
  status: StatusDocument,
): Finding {
  const [node = status.node] = nodes;
  const effects = explained.flatMap((one) =>
    one.isUnreplicated ? NOT_REPLICATED : (one.symptom?.effect ?? []),
  );
  const impact = effects.length === 0 ? '' : `. Likely effects: ${[...new Set(effects)].join('; ')}`;
  const text = `link ${link} has no carrier on ${listed(nodes)}. Check the cable and the ports at its ends${impact}`;
  // This command prints the interface name, which the operator needs to find the cable.
  const step = asStep(`ip -br address show to ${linkAddress(status, node, link)}`, node);
  const severity = explained.find((one) => one.severity === 'error')?.severity ?? 'warning';
  return finding('link.no-carrier', node, text, [step], { severity, nodes, since });
}
