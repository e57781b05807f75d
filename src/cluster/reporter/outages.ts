/**
 * The critical states of the summary, for monitoring that reads only the conditions. The rules in views/derived are
 * not used, because a fault in them may be the reason for the summary. The simulator checks that the verdicts agree.
 */
import { state } from '#src/api/state-condition.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Condition } from '#src/conditions/types.ts';

export function outages({
  node,
  view,
  nodes,
  services,
}: Pick<StatusDocument, 'node' | 'view' | 'nodes' | 'services'>): readonly Condition[] {
  const lost = nodes.flatMap(({ name, standing }) => (view !== null && standing === 'lost' ? name : []));
  return [
    ...(view === null ? [state('view.missing', `${node} has no view of the cluster`, {})] : []),
    ...(view?.quorate === false ? [state('quorum.missing', `no quorum: ${view.reason}`, {})] : []),
    ...lost.map((name) => state('node.lost', `${name} is lost and not fenced yet`, { node: name })),
    ...services.flatMap(({ id: service, state: current, owner, only, yieldedTo, lastKnown }) => {
      if (lastKnown?.state === 'disabled') return [];
      if (view === null || lastKnown !== undefined || lost.includes(owner ?? ''))
        return state('service.unknown', `${service} may be down`, { service });
      if (['failed', 'error', 'unknown'].includes(current))
        return state('service.failed', `${service} is in state ${current}`, { service });
      const isExpected = yieldedTo === undefined && (only === undefined || view.members.includes(only));
      const isDown = isExpected && ['stopped', 'uninitialized'].includes(current);
      return isDown ? state('service.down', `${service} is not running`, { service }) : [];
    }),
    // See `publishedStates`.
  ].map((one) => ({ ...one, reportedBy: node }));
}
