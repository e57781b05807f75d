/** Services as metrics. Pure. A service has about 17 series, whatever happens to it. */
import type { DegradedStatus, ServiceStatus } from '#src/api/types/status.ts';
import { METRICS } from './catalogue.ts';
import { type Metric, metric, type Sample, stateSamples } from './exposition.ts';

const { state: STATES } = METRICS.service_state.labels;

export function serviceMetrics(services: readonly ServiceStatus[]): readonly Metric[] {
  const each = (value: (service: ServiceStatus) => number | boolean): readonly Sample<'service'>[] =>
    services.map((service) => ({ labels: { service: service.id }, value: value(service) }));
  return [
    metric(
      'service_state',
      services.flatMap(({ id, state }) => stateSamples({ service: id }, STATES, state)),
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
    metric(
      'service_restarts',
      each(({ restarts }) => restarts),
    ),
    metric(
      'service_failures_in_a_row',
      each(({ unsteady }) => unsteady?.count ?? 0),
    ),
    metric(
      'service_parts_down',
      each(({ partial }) => partial?.length ?? 0),
    ),
  ];
}

/** Only the node that runs them tells of them. */
export function degradedMetrics(degraded: readonly DegradedStatus[] = []): readonly Metric[] {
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
