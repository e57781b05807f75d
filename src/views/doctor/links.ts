/** Judges the links between the nodes: down, one way only, no carrier, too narrow, late. Pure. */

import type { StatusDocument } from '#src/api/types/status.ts';
import type { Step } from '#src/conditions/step.ts';
import { listed } from '#src/conditions/words.ts';
import { asStep, type Finding, type Well } from './finding.ts';

/** What says most of a link, first: one side of a broken link often knows only that it is down. */
const TELLING: readonly RegExp[] = [/no carrier/, / does not hear /, /MTU/, / does not use it yet/];

export function linkFindings(all: readonly StatusDocument[]): readonly Finding[] {
  const told = all.flatMap((one) =>
    one.warnings.flatMap((text) => {
      const link = /^link (\S+): /.exec(text)?.[1];
      return link === undefined ? [] : [{ link, text, by: one }];
    }),
  );
  const faults = [...Map.groupBy(told, ({ link }) => link)].flatMap(([link, words]): readonly Finding[] => {
    const [best] = words.toSorted((a, b) => rank(a.text) - rank(b.text));
    if (best === undefined) return [];
    const steps = [look(link, best.text, best.by)];
    return [{ area: 'links', severity: 'error', nodes: [], text: best.text, ...began(link, all), steps }];
  });
  return [...faults, ...all.flatMap(lateness)];
}

function rank(text: string): number {
  const found = TELLING.findIndex((pattern) => pattern.test(text));
  return found < 0 ? TELLING.length : found;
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

function look(link: string, text: string, { nodes, node }: StatusDocument): Step {
  const addressOf = (name: string | undefined): string =>
    nodes
      .find((one) => one.name === name)
      ?.links.find((one) => one.name === link)
      ?.address.replace(/:\d+$/, '') ?? '';
  const dark = nodes.find(
    ({ name }) => text.includes(`${name}: no carrier`) || text.includes(`${name} has no carrier`),
  );
  // Names the interface, which is what has to be found in the rack.
  if (dark !== undefined) return asStep(`ip -br address show to ${addressOf(dark.name)}`, dark.name);
  const other =
    nodes.find((one) => one.name !== node && text.includes(one.name))?.name ??
    nodes.find(({ local }) => !local)?.name;
  const size = text.includes('MTU') ? '-M do -s 1472 ' : '';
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
