/** What the status document says, as metrics. Pure. */
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { METRICS } from './catalogue.ts';
import { type Metric, metric, type Sample, seconds, stateSamples } from './exposition.ts';
import { fenceMetrics } from './fence-metrics.ts';
import { degradedMetrics, serviceMetrics } from './service-metrics.ts';
import { timingMetrics } from './timing-metrics.ts';

export function statusMetrics(status: StatusDocument): readonly Metric[] {
  return [
    ...daemonMetrics(status),
    ...viewMetrics(status),
    ...nodeMetrics(status.nodes),
    ...fenceMetrics(status),
    ...serviceMetrics(status.services),
    ...degradedMetrics(status.degraded),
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
    metric('waits', [{ value: status.waits.length }]),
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
