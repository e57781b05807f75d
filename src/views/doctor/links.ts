/** Judges the links between the nodes: down, one way only, no carrier, too narrow, late. Pure. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import { conditionsOf } from '#src/conditions/legacy.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { listed } from '#src/conditions/words.ts';
import { asStep, type Finding, type Well } from './finding.ts';

/** What says most of a link, first: one side of a broken link often knows only that it is down. */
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
      const steps = [look(best.fault, best.by)];
      return [
        { area: 'links', severity: 'error', nodes: [], text: best.fault.text, ...began(link, all), steps },
      ];
    },
  );
  return [...faults, ...all.flatMap(lateness)];
}

/** Since when nothing is heard on the link, by whoever has heard nothing for longest. */
function began(link: string, all: readonly StatusDocument[]): Pick<Finding, 'since'> {
  const silences = all.flatMap(({ at, nodes }) =>
    nodes.flatMap(({ links, local }) =>
      links.flatMap(({ name, up, silentFor }) =>
        name === link && !local && !up && silentFor !== null && silentFor > 1_000 ? [at - silentFor] : [],
      ),
    ),
  );
  return silences.length === 0 ? {} : { since: Math.min(...silences) };
}

function look(fault: Condition, { nodes, node }: StatusDocument): Step {
  const addressOf = (name: string | undefined): string =>
    nodes
      .find((one) => one.name === name)
      ?.links.find((one) => one.name === fault.link)
      ?.address.replace(/:\d+$/, '') ?? '';
  const dark = hasCode(fault, 'link.no-carrier') ? nodes.find(({ name }) => name === fault.node) : undefined;
  // Names the interface, which is what has to be found in the rack.
  if (dark !== undefined) return asStep(`ip -br address show to ${addressOf(dark.name)}`, dark.name);
  const other = fault.nodes?.find((name) => name !== node) ?? nodes.find(({ local }) => !local)?.name;
  const size = hasCode(fault, 'link.mtu') ? '-M do -s 1472 ' : '';
  return asStep(`ping -c 3 ${size}-I ${addressOf(node)} ${addressOf(other)}`, node);
}

function lateness({ timing, node }: StatusDocument): readonly Finding[] {
  const { proposal, warntime, deadtime } = timing ?? {};
  if (!proposal || deadtime === undefined || warntime === undefined) return [];
  if (proposal.deadtime <= deadtime) return [];
  const text = `heartbeats come so late at ${node} that a deadtime of ${deadtime / 1_000} s is too short; ${Math.ceil(proposal.deadtime / 100) / 10} s would do`;
  return [
    {
      area: 'links',
      severity: 'warning',
      nodes: [node],
      text,
      steps: [asStep('picket status --timing', node)],
    },
  ];
}

export function linksWell({ nodes }: StatusDocument): readonly Well[] {
  const others = nodes.filter(({ local, peer }) => !local && peer === 'up');
  const names = others[0]?.links.map(({ name }) => name) ?? [];
  if (names.length === 0) return [];
  const verb = names.length === 1 ? 'is' : 'are';
  return [{ area: 'links', text: `${listed(names)} ${verb} up, both ways` }];
}
