/** The last fence of each node, and the last failover, as metrics. Pure. */
import type { FailoverStatus, FenceStatus } from '#src/api/types/fencing-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { METRICS } from './catalogue.ts';
import { type Metric, metric, type Sample, seconds, stateSamples } from './exposition.ts';

const { state: STATES } = METRICS.last_fence_state.labels;

export function fenceMetrics({
  fences,
  lastFailover,
}: Pick<StatusDocument, 'fences' | 'lastFailover'>): readonly Metric[] {
  const last = lastFences(fences);
  const each = (value: (fence: FenceStatus) => number): readonly Sample<'node'>[] =>
    last.map((fence) => ({ labels: { node: fence.node }, value: value(fence) }));
  return [
    metric(
      'last_fence_state',
      last.flatMap(({ node, state }) => stateSamples({ node }, STATES, state)),
    ),
    metric(
      'last_fence_timestamp_seconds',
      each(({ began }) => seconds(began)),
    ),
    metric(
      'last_fence_failed_attempts',
      each(({ attempts }) => attempts),
    ),
    metric('last_failover_seconds', lastFailover === undefined ? [] : phaseSamples(lastFailover)),
  ];
}

function phaseSamples({
  node,
  notice,
  delay,
  fence,
  start,
}: FailoverStatus): readonly Sample<'node' | 'phase'>[] {
  return Object.entries({ notice, delay, fence, start }).flatMap(([phase, ms]) =>
    ms === null ? [] : [{ labels: { node, phase }, value: seconds(ms) }],
  );
}

/** `fences` has the newest first. */
function lastFences(fences: readonly FenceStatus[]): readonly FenceStatus[] {
  return fences.filter(({ node }, index) => fences.findIndex((one) => one.node === node) === index);
}
