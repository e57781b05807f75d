/** Checks the links between the nodes: down, one-way, no carrier, MTU too small, or late heartbeats. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { listed } from '#src/conditions/format.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { conditionsOf } from '../conditions.ts';
import { asStep, findingOf, type HealthyArea } from './finding.ts';

/** The most specific fault comes first, because one end of a broken link often only detects that it is down. */
const MOST_SPECIFIC: readonly Code[] = [
  'link.no-carrier',
  'link.one-way',
  'link.mtu',
  'link.unbound',
  'link.down',
];

export function linkFindings(all: readonly StatusDocument[]): readonly Finding[] {
  const reports = MOST_SPECIFIC.flatMap((code) =>
    all.flatMap((by) => conditionsOf(by).flatMap((fault) => (hasCode(fault, code) ? [{ fault, by }] : []))),
  );
  const faults = [...Map.groupBy(reports, ({ fault }) => fault.link ?? '')].flatMap(
    ([link, [best]]): readonly Finding[] => {
      if (best === undefined) return [];
      const steps = [diagnosticStep(best.fault, best.by)];
      const symptom = { kind: 'link', link } as const;
      return [
        findingOf(best.fault, { nodes: [], text: best.fault.text, ...began(link, all), steps, symptom }),
      ];
    },
  );
  return [...faults, ...all.flatMap(lateness)];
}

/** When heartbeats stopped on the link, according to the earliest report. */
export function began(link: string, all: readonly StatusDocument[]): Pick<Finding, 'since'> {
  const silences = all.flatMap(({ at, nodes }) =>
    nodes.flatMap(({ links, local }) =>
      links.flatMap(({ name, up, silentFor }) =>
        name === link && !local && !up && silentFor !== null && silentFor > 1_000 ? [at - silentFor] : [],
      ),
    ),
  );
  return silences.length === 0 ? {} : { since: Math.min(...silences) };
}

export function linkAddress(
  { nodes }: StatusDocument,
  node: string | undefined,
  link: string | undefined,
): string {
  const links = nodes.find(({ name }) => name === node)?.links ?? [];
  return links.find(({ name }) => name === link)?.address.replace(/:\d+$/, '') ?? '';
}

function diagnosticStep(fault: Condition, status: StatusDocument): Step {
  const { nodes, node } = status;
  const addressOf = (name: string | undefined): string => linkAddress(status, name, fault.link);
  const unplugged = hasCode(fault, 'link.no-carrier')
    ? nodes.find(({ name }) => name === fault.node)
    : undefined;
  // This command prints the interface name, which the operator needs to find the cable.
  if (unplugged !== undefined)
    return asStep(`ip -br address show to ${addressOf(unplugged.name)}`, unplugged.name);
  const other = fault.nodes?.find((name) => name !== node) ?? nodes.find(({ local }) => !local)?.name;
  const size = hasCode(fault, 'link.mtu') ? '-M do -s 1472 ' : '';
  return asStep(`ping -c 3 ${size}-I ${addressOf(node)} ${addressOf(other)}`, node);
}

function lateness({ timing, node }: StatusDocument): readonly Finding[] {
  const { proposal, warntime, deadtime } = timing ?? {};
  if (!proposal || deadtime === undefined || warntime === undefined) return [];
  if (proposal.deadtime <= deadtime) return [];
  const text = `heartbeats reach ${node} too late for a deadtime of ${deadtime / 1_000} s; use at least ${Math.ceil(proposal.deadtime / 100) / 10} s`;
  return [finding('link.late', node, text, [asStep('picket status --timing', node)])];
}

export function healthyLinks({ nodes }: StatusDocument): readonly HealthyArea[] {
  const others = nodes.filter(({ local, peer }) => !local && peer === 'up');
  const names = others[0]?.links.map(({ name }) => name) ?? [];
  if (names.length === 0) return [];
  const verb = names.length === 1 ? 'is' : 'are';
  return [{ area: 'links', text: `${listed(names)} ${verb} up in both directions` }];
}
