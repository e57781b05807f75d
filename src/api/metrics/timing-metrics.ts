/** Heartbeats as this node hears them, like `picket status --timing`. Pure. */
import type { Percentiles, StatusDocument, TimingStatus } from '#src/api/types/status.ts';
import { type Metric, metric, type Sample, seconds } from './exposition.ts';

export function timingMetrics({ nodes, timing }: StatusDocument): readonly Metric[] {
  const silence = metric(
    'heartbeat_age_seconds',
    nodes.flatMap(({ name, links, local }) =>
      links.flatMap((link) =>
        local || link.silentFor === null
          ? []
          : [{ labels: { node: name, link: link.name }, value: seconds(link.silentFor) }],
      ),
    ),
  );
  if (timing === undefined) return [silence];
  const { keepalive, warntime, deadtime, longestPause, failedSends } = timing;
  return [
    silence,
    metric(
      'heartbeat_late_seconds',
      percentiles(timing, ({ late }) => late),
    ),
    metric(
      'heartbeat_round_trip_seconds',
      percentiles(timing, ({ roundTrip }) => roundTrip),
    ),
    metric(
      'heartbeat_limit_seconds',
      Object.entries({ keepalive, warntime, deadtime }).map(([limit, ms]) => ({
        labels: { limit },
        value: seconds(ms),
      })),
    ),
    metric('heartbeats_unsent_total', [{ value: failedSends }]),
    metric('daemon_longest_pause_seconds', [{ value: seconds(longestPause) }]),
  ];
}

function percentiles(
  { links }: TimingStatus,
  of: (link: TimingStatus['links'][number]) => Percentiles,
): readonly Sample<'node' | 'link' | 'percentile'>[] {
  return links.flatMap((one) => {
    const { count, p50, p99, max } = of(one);
    if (count === 0) return [];
    return Object.entries({ 50: p50, 99: p99, 100: max }).map(([percentile, ms]) => ({
      labels: { node: one.node, link: one.link, percentile },
      value: seconds(ms),
    }));
  });
}
