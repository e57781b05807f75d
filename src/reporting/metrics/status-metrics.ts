/** Converts the status document to metrics. */

import { METRICS } from '#src/api/metrics/catalog.ts';
import { type Metric, metric, type Sample, seconds, stateSamples } from '#src/api/metrics/exposition.ts';
import type { FailoverStatus, FenceStatus } from '#src/api/types/fencing-status.ts';
import type {
  DegradedStatus,
  GuestBackupStatus,
  NodeStatus,
  Percentiles,
  ServiceStatus,
  StatusDocument,
  TimingStatus,
} from '#src/api/types/status.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';

const FENCE_STATES = METRICS.last_fence_state.labels.state;

const SERVICE_STATES = METRICS.service_state.labels.state;

export function statusMetrics(status: StatusDocument): readonly Metric[] {
  return [
    ...daemonMetrics(status),
    ...viewMetrics(status),
    ...nodeMetrics(status.nodes),
    ...readinessMetrics(status),
    ...fenceMetrics(status),
    ...serviceMetrics(status),
    ...degradedMetrics(status.degraded),
    ...backupMetrics(status),
    ...timingMetrics(status),
  ];
}

function daemonMetrics(status: StatusDocument): readonly Metric[] {
  const { version, cluster, node } = status;
  return [
    metric('info', [{ labels: { version, node, cluster_name: cluster }, value: 1 }]),
    metric('config_version', [{ value: status.configVersion }]),
    metric('status_timestamp_seconds', [{ value: seconds(status.at) }]),
    metric('warnings', [{ value: status.warnings.length }]),
    metric('waits', missingDetails(status) ? [] : [{ value: status.waits.length }]),
    metric(
      'conditions',
      [
        ...Map.groupBy(
          status.conditions ?? [],
          ({ code, severity, area }) => `${code} ${severity} ${area}`,
        ).values(),
      ].flatMap((same) =>
        same
          .slice(0, 1)
          .map(({ code, severity, area }) => ({ labels: { code, severity, area }, value: same.length })),
      ),
    ),
    metric('locked', [{ value: status.locked !== undefined }]),
    metric('maintenance', [{ value: status.maintenance !== undefined }]),
  ];
}

function viewMetrics({ view, node, witness }: StatusDocument): readonly Metric[] {
  return [
    metric('quorate', [{ value: view?.quorate ?? false }]),
    metric('may_start', [{ value: view?.mayStart ?? false }]),
    metric('coordinator', [{ value: view?.coordinator === node }]),
    metric('members', [{ value: view?.members.length ?? 0 }]),
    metric('witness_reachable', witness === undefined ? [] : [{ value: witness.reachable }]),
  ];
}

function nodeMetrics(nodes: readonly NodeStatus[]): readonly Metric[] {
  const each = (value: (node: NodeStatus) => number | boolean | undefined): readonly Sample<'node'>[] =>
    nodes.flatMap((node) => {
      const found = value(node);
      return found === undefined ? [] : [{ labels: { node: node.name }, value: found }];
    });
  const states = (
    name: 'node_state' | 'node_heard_state' | 'node_fencing_armed',
    of: (node: NodeStatus) => string | undefined,
  ): Metric =>
    metric(
      name,
      nodes.flatMap((node) => {
        const state = of(node);
        const known = METRICS[name].labels.state;
        return state === undefined ? [] : stateSamples({ node: node.name }, known, state);
      }),
    );
  return [
    states('node_state', ({ standing }) => standing),
    states('node_heard_state', ({ peer }) => (peer === 'self' ? undefined : peer)),
    metric(
      'node_standby',
      each(({ standby }) => standby !== undefined),
    ),
    states('node_fencing_armed', ({ fencing }) => fencing?.armed),
    metric(
      'node_fencing_proof_timestamp_seconds',
      each(({ fencing }) => (fencing?.proven ? seconds(fencing.proven.at) : undefined)),
    ),
    metric(
      'node_watchdog_armed',
      each(({ watchdog }) => watchdog?.armed),
    ),
    metric(
      'node_health_failing',
      each(({ health }) => health?.filter(({ state }) => state === 'failing').length),
    ),
    metric(
      'link_up',
      nodes
        .filter(({ local }) => !local)
        .flatMap(({ name, links }) =>
          links.map((link) => ({ labels: { node: name, link: link.name }, value: link.up })),
        ),
    ),
  ];
}

function readinessMetrics({ readiness, services }: StatusDocument): readonly Metric[] {
  const nodes = readiness?.nodes ?? [];
  const known = METRICS.node_failover_readiness.labels.state;
  return [
    metric(
      'node_failover_readiness',
      nodes.flatMap(({ node, state }) => stateSamples({ node }, known, state)),
    ),
    metric(
      'node_failover_services_down',
      nodes.map(({ node, down }) => ({ labels: { node }, value: down.length })),
    ),
    metric(
      'guest_trial_timestamp_seconds',
      services.flatMap(({ trials = [] }) =>
        trials.map(({ guest, node, at = 0 }) => ({ labels: { guest, node }, value: at / 1000 })),
      ),
    ),
  ];
}

/** The last fence of each node, and the last failover, as metrics. */
function fenceMetrics({
  fences,
  lastFailover,
}: Pick<StatusDocument, 'fences' | 'lastFailover'>): readonly Metric[] {
  const last = lastFences(fences);
  const each = (value: (fence: FenceStatus) => number): readonly Sample<'node'>[] =>
    last.map((fence) => ({ labels: { node: fence.node }, value: value(fence) }));
  return [
    metric(
      'last_fence_state',
      last.flatMap(({ node, state }) => stateSamples({ node }, FENCE_STATES, state)),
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

/** `fences` is sorted newest first. */
function lastFences(fences: readonly FenceStatus[]): readonly FenceStatus[] {
  return fences.filter(({ node }, index) => fences.findIndex((one) => one.node === node) === index);
}

/** The heartbeat timing that this node measures, as in `picket status --timing`. */
function timingMetrics({ nodes, timing }: StatusDocument): readonly Metric[] {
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

// A service has about 17 series, regardless of its state.

function serviceMetrics(status: StatusDocument): readonly Metric[] {
  const { services } = status;
  const each = (value: (service: ServiceStatus) => number | boolean): readonly Sample<'service'>[] =>
    services.map((service) => ({ labels: { service: service.id }, value: value(service) }));
  return [
    metric(
      'service_state',
      services.flatMap(({ id, state }) => stateSamples({ service: id }, SERVICE_STATES, state)),
    ),
    metric(
      'service_owner',
      services.flatMap(({ id, owner }) =>
        owner === null ? [] : [{ labels: { service: id, node: owner }, value: 1 }],
      ),
    ),
    metric(
      'service_frozen',
      each(({ frozen }) => frozen),
    ),
    metric('service_restarts', missingDetails(status) ? [] : each(({ restarts }) => restarts)),
    metric(
      'service_failures_in_a_row',
      missingDetails(status) ? [] : each(({ unsteady }) => unsteady?.count ?? 0),
    ),
    metric(
      'service_parts_down',
      each(({ partial }) => partial?.length ?? 0),
    ),
  ];
}

/** Only the node that runs a resource reports it. */
function degradedMetrics(degraded: readonly DegradedStatus[] = []): readonly Metric[] {
  return [
    metric(
      'resource_degraded',
      degraded.map(({ service, resource }) => ({ labels: { service, resource }, value: 1 })),
    ),
    metric(
      'drbd_resync_ratio',
      degraded.flatMap(({ service, resource, percent }) =>
        percent === null ? [] : [{ labels: { service, resource }, value: percent / 100 }],
      ),
    ),
  ];
}

function backupMetrics({ backups }: StatusDocument): readonly Metric[] {
  const { guests = [], schedules = [] } = backups ?? {};
  const each = (
    value: (one: GuestBackupStatus) => number | boolean | undefined,
  ): readonly Sample<'guest'>[] =>
    guests.flatMap((one) => {
      const found = value(one);
      return found === undefined ? [] : [{ labels: { guest: one.guest }, value: found }];
    });
  const listedAs = (problem: 'failed' | 'overdue') =>
    each(({ guest }) => schedules.some((schedule) => schedule[problem].includes(guest)));
  return [
    metric(
      'guest_backup_timestamp_seconds',
      each(({ lastGood }) => seconds(lastGood?.at ?? 0)),
    ),
    metric(
      'guest_backup_duration_seconds',
      each(({ lastGood }) => (lastGood ? seconds(lastGood.took) : undefined)),
    ),
    metric(
      'guest_backup_running',
      each(({ running }) => running !== null),
    ),
    metric(
      'guest_backup_progress_ratio',
      each(({ running }) => (typeof running?.percent === 'number' ? running.percent / 100 : undefined)),
    ),
    metric('guest_backup_failed', listedAs('failed')),
    metric('guest_backup_overdue', listedAs('overdue')),
  ];
}
