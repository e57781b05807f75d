/** The plans that the command line and the web page show before they move or stop services. */
import type { MovePlan } from '#src/api/types/move-plans.ts';
import type { NodePlan, PlanResult } from '#src/api/types/reboots.ts';
import type { ShutdownPlan } from '#src/api/types/shutdown-plan.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { estimateText } from '#src/conditions/estimate-text.ts';

export function rebootPlanText({ nodes, warnings }: PlanResult): string {
  return [...nodes.flatMap(nodeLines), ...warnings.map(oneLine)].join('\n');
}

function nodeLines({ node, migrate, restart, stop, estimate }: NodePlan): readonly string[] {
  const groups = {
    'Migrate live': migrate,
    'Time to migrate': estimate === undefined ? [] : [estimateText(estimate)],
    'Restart on another node': restart,
    'Down until the node is back': stop,
  };
  const lines = Object.entries(groups).flatMap(([label, ids]) =>
    ids.length === 0 ? [] : `  ${label}: ${ids.join(', ')}`,
  );
  return [`Drain ${node}`, ...(lines.length === 0 ? ['  No services to move'] : lines)];
}

const ACTIONS = { migrate: 'Migrate live', restart: 'Stop and start again', stop: 'Stop' } as const;

/** Services with the same route and reason share a line. Empty if the plan has no content. */
export function movePlanText({ moves, stays, warnings }: MovePlan): string {
  const sections = Object.entries(ACTIONS).flatMap(([action, title]) => {
    const rows = moves.filter((move) => move.action === action);
    const where = ({ from, to }: (typeof rows)[number]): string =>
      to === null || to === from ? ` on ${from}` : ` from ${from} to ${to}`;
    return section(title, rows, where);
  });
  return [
    ...sections,
    ...section('Stay', stays, ({ node }) => (node === null ? '' : ` on ${node}`)),
    ...warnings.map((warning) => `Warning: ${oneLine(warning)}`),
  ].join('\n');
}

function section<Row extends { readonly service: string; readonly why: string }>(
  title: string,
  rows: readonly Row[],
  where: (row: Row) => string,
): readonly string[] {
  const alike = Map.groupBy(rows, (row) => `${where(row)}${row.why === '' ? '' : `: ${row.why}`}`);
  const lines = [...alike].map(
    ([text, same]) => `  ${oneLine(same.map(({ service }) => service).join(', ') + text)}`,
  );
  return lines.length === 0 ? [] : [`${title}:`, ...lines];
}

/** `within` is the time limit as the operator entered it. */
export function shutdownPlanText(
  { nodes, stops, warnings }: ShutdownPlan,
  { poweroff, within }: { readonly poweroff?: boolean; readonly within?: string },
): string {
  const steps = [
    ...stops.map((group) => `Stop ${group.map(({ service, node }) => `${service} on ${node}`).join(', ')}`),
    `${poweroff === true ? 'Power off' : 'Stop picketd on'} ${nodes.join(', ')}`,
  ];
  return [
    ...steps.map((step, index) => `${index + 1}. ${step}`),
    ...(within === undefined
      ? []
      : [
          `Guests that are still running after ${within.replace(/^\d+$/, '$& seconds')} are destroyed, but each first gets at least 15 s to shut down.`,
        ]),
    ...warnings.map((warning) => `Warning: ${warning}`),
  ].join('\n');
}
