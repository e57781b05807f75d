/** The recent fences and failovers, with the duration of each phase. */
import type { FailoverStatus, FenceStatus } from '#src/api/types/fencing-status.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { fenceKey, newFence } from '#src/cluster/ledger/records.ts';
import { clockTime } from '#src/conditions/times.ts';
import { failoverLine, partsOf } from '#src/views/derived/failover.ts';
import { lastFailover } from '#src/views/last-failover.ts';
import type { FailoverView } from './model.ts';

const SHOWN = 10;

/** The fences to show. Without a view, unfinished ones were abandoned, for example after losing a fence race. */
export function standingFences({ fences, view }: StatusDocument): readonly FenceStatus[] {
  return view === null ? fences.filter(({ ended }) => ended !== null) : fences;
}

/** The daemon reports the phases of the last failover only. Earlier ones are computed here from events and fences. */
export function failoversOf(
  status: StatusDocument,
  events: readonly ClusterEvent[],
): readonly FailoverView[] {
  const last = status.lastFailover;
  const earlier = standingFences(status)
    .filter(({ id, state }) => state !== 'called-off' && id !== last?.id)
    .slice(0, SHOWN - 1)
    .flatMap((fence) => earlierOf(fence, status, events) ?? []);
  return [...(last === undefined ? [] : [last]), ...earlier]
    .toSorted((a, b) => b.at - a.at)
    .map((failover) => viewOf(failover, status));
}

function earlierOf(
  fence: FenceStatus,
  { nodes }: StatusDocument,
  events: readonly ClusterEvent[],
): FailoverStatus | undefined {
  const node = nodes.find(({ name }) => name === fence.node);
  if (node === undefined) return undefined;
  const how = { asked: fence.asked ?? false, lookFirst: false };
  const { state, began, ended, attempts, agentMs } = fence;
  const value = {
    ...newFence(node.id, 0, how, began),
    state,
    ended,
    attempts,
    // The status lacks the total duration of the fence attempt, but the agents account for most of it.
    ...(typeof agentMs === 'number' && { offMs: agentMs }),
  };
  const key = fenceKey(fence.id);
  const stamp = { epoch: { number: 0, proposer: 0, incarnation: { boot: '', count: 0 } }, version: 0 };
  return lastFailover(new Map([[key, { key, stamp, value }]]), events, () => fence.node);
}

function viewOf(failover: FailoverStatus, { at: now, fences }: StatusDocument): FailoverView {
  return {
    id: failover.id,
    at: failover.at,
    // The text contains only the time of day.
    day: clockTime(failover.at, now).slice(0, -'hh:mm:ss'.length).trimEnd(),
    text: failoverLine({ lastFailover: failover, at: failover.at }, '→') ?? '',
    spans: partsOf(failover),
    open: fences.some(({ id, state }) => id === failover.id && state !== 'fenced' && state !== 'called-off'),
  };
}
