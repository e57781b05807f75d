/** Reports failed and missing fencing drills. Neither affects the exit code. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { drillText } from '#src/conditions/drill.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { listed } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Note } from './finding.ts';

export function drillFindings({ nodes }: StatusDocument): readonly Finding[] {
  return nodes.flatMap(({ name, drill, reboot }): readonly Finding[] => {
    // The aborted directive is reported instead for as long as it exists.
    if (typeof drill?.failed !== 'string' || reboot?.drill === true) return [];
    const more = { area: 'fencing', severity: 'warning', since: drill.at } as const;
    return [finding('drill.failed', name, drillText(name, drill), [picket('drill', name)], more)];
  });
}

export function drillNotes(status: StatusDocument): readonly Note[] {
  const nodes = status.nodes.flatMap(({ name, drill }) => (drill === null ? name : []));
  if (nodes.length === 0 || status.nodes.length < 2) return [];
  const text = `${listed(nodes)} ${nodes.length === 1 ? 'has' : 'have'} never had a fencing drill`;
  return [
    {
      area: 'fencing',
      nodes,
      text,
      remedies: [`drain a node and test a real power-off with: picket drill ${nodes[0]}`],
    },
  ];
}
