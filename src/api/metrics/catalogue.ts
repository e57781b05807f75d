/**
 * All metrics: type, labels and meaning. The compiler checks every sample against them; `/metrics` has the meanings as help,
 * docs/monitoring.md as a table. Names and labels stay as they are: dashboards and alerts of users hold them.
 */
import { EVENT_NAMES } from '#src/conditions/events/catalogue.ts';

/** Labels of a metric, with the values that they can take; null: whatever the cluster has. */
type Labels = Readonly<Record<string, readonly string[] | null>>;

interface MetricRule {
  readonly type: 'gauge' | 'counter';
  /** One line for people who look for a metric. */
  readonly help: string;
  readonly labels: Labels;
}

const NODE = { node: null };
const LINK = { node: null, link: null };
const SERVICE = { service: null };
const RESOURCE = { service: null, resource: null };
const PERCENTILES = { ...LINK, percentile: ['50', '99', '100'] };

const gauge = <const Known extends Labels = Record<never, null>>(help: string, labels?: Known) =>
  ({ type: 'gauge', help, labels: labels ?? ({} as Known) }) as const;
const counter = <const Known extends Labels = Record<never, null>>(help: string, labels?: Known) =>
  ({ type: 'counter', help, labels: labels ?? ({} as Known) }) as const;

/** Rules by the name without `picket_`. */
export const METRICS = {
  up: gauge('The daemon answers.'),
  info: gauge('The daemon that answers: its version, its node and the cluster; always 1.', {
    version: null,
    node: null,
    // `cluster` alone is what people label their targets with.
    cluster_name: null,
  }),
  config_version: gauge('Version of cluster.xml in use on this node.'),
  status_timestamp_seconds: gauge("Time of this answer by this node's clock."),
  warnings: gauge('Standing warnings, see picket status.'),
  waits: gauge('Things that Picket waits for, see picket status.'),
  conditions: gauge('Number of current warnings and waits with this [code](conditions.md).', {
    code: null,
    severity: ['error', 'warning', 'info'],
    area: null,
  }),
  locked: gauge('An operator has locked the cluster: nothing is started.'),
  maintenance: gauge('Maintenance by an operator: all services are left alone.'),

  quorate: gauge('This node belongs to a group of nodes that has quorum: it may fence.'),
  may_start: gauge('This node belongs to a group of nodes that may start services.'),
  coordinator: gauge('This node decides where services run.'),
  members: gauge('Nodes that this node agrees with about who is a member; 0 while it joins.'),
  witness_reachable: gauge('The witness has answered this node; only with a witness.'),

  node_state: gauge('What the cluster knows of a node: lost is not fenced yet, held restarts its daemon.', {
    ...NODE,
    state: ['member', 'left', 'held', 'lost', 'fenced', 'never'],
  }),
  node_heard_state: gauge('How this node hears another one: late after warntime, dead after deadtime.', {
    ...NODE,
    state: ['unknown', 'up', 'late', 'dead', 'left'],
  }),
  node_standby: gauge('The node is in standby: it takes no services.', NODE),
  node_fencing_armed: gauge(
    'Whether the node could be fenced now: partly when only some of the others can do it.',
    { ...NODE, state: ['yes', 'partly', 'no', 'unknown'] },
  ),
  node_fencing_proof_timestamp_seconds: gauge('Last time that fencing the node was tested or done.', NODE),
  node_watchdog_armed: gauge('The watchdog resets the node unless it is fed; only with a watchdog.', NODE),
  node_health_failing: gauge('Health checks of the node that fail.', NODE),
  link_up: gauge('Heartbeats pass on the link in both directions.', LINK),

  last_fence_state: gauge('How the last fence of the node stands or ended.', {
    ...NODE,
    state: ['waiting', 'running', 'retrying', 'fenced', 'called-off'],
  }),
  last_fence_timestamp_seconds: gauge('When the last fence of the node began.', NODE),
  last_fence_failed_attempts: gauge('Failed attempts of the last fence of the node.', NODE),
  last_failover_seconds: gauge(
    'Where the time of the last failover from the node went: notice until it counted as lost, delay until the first order to a fence device, fence until it was off, start until the last service ran.',
    { ...NODE, phase: ['notice', 'delay', 'fence', 'start'] },
  ),

  service_state: gauge('State of the service; unknown from a node that is no member.', {
    ...SERVICE,
    state: [
      ...(['uninitialized', 'stopped', 'starting', 'started', 'migrating', 'checking'] as const),
      ...(['stopping', 'recovering', 'failed', 'disabled', 'error', 'unknown'] as const),
    ],
  }),
  service_owner: gauge('The node that runs the service, or may run it.', { ...SERVICE, ...NODE }),
  service_frozen: gauge('An operator has frozen the service: nobody looks after it.', SERVICE),
  service_restarts: gauge(
    'Restarts of the service that still count: against max_restarts, or since an operator asked for it.',
    SERVICE,
  ),
  service_failures_in_a_row: gauge(
    'Failures of a service that starts and does not stay up; 0 once it has run for a minute.',
    SERVICE,
  ),
  service_parts_down: gauge('Independent resources that are down while the service runs.', SERVICE),
  resource_degraded: gauge(
    'The resource runs on this node, but not well: a disk without its copy, for example.',
    RESOURCE,
  ),
  drbd_resync_ratio: gauge(
    'How far the resync of a DRBD device is, 0 to 1, from the node that has it in use; absent without one.',
    RESOURCE,
  ),

  heartbeat_age_seconds: gauge('Time since the last heartbeat of the node on the link.', LINK),
  heartbeat_late_seconds: gauge(
    'How much later than due heartbeats came since the daemon started, as percentiles; 100 is the latest.',
    PERCENTILES,
  ),
  heartbeat_round_trip_seconds: gauge(
    'Time from a heartbeat to its answer since the daemon started, as percentiles; 100 is the longest.',
    PERCENTILES,
  ),
  heartbeat_limit_seconds: gauge('Times of cluster.xml.', { limit: ['keepalive', 'warntime', 'deadtime'] }),
  heartbeats_unsent_total: counter('Heartbeats that the kernel did not send.'),
  daemon_longest_pause_seconds: gauge('Longest time that the daemon stood still since it started.'),

  events_total: counter(
    'Events of this node since its daemon started. What all members know, each of them counts: take max, not sum.',
    { event: EVENT_NAMES },
  ),
} as const satisfies Readonly<Record<string, MetricRule>>;

export type MetricName = keyof typeof METRICS;
export type LabelOf<Name extends MetricName> = keyof (typeof METRICS)[Name]['labels'] & string;
