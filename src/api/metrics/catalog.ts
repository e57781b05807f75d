/**
 * The catalog of metrics. The compiler checks every sample against it, and its help texts appear in `/metrics` and in
 * docs/monitoring.md. Names and labels must not change, because users' dashboards and alerts depend on them.
 */
import { EVENT_NAMES } from '#src/conditions/events/catalog.ts';

/** The labels of a metric and their possible values. Null means that the values depend on the cluster. */
type Labels = Readonly<Record<string, readonly string[] | null>>;

interface MetricRule {
  readonly type: 'gauge' | 'counter';
  /** One line of plain text, without Markdown. */
  readonly help: string;
  readonly labels: Labels;
}

const NODE = { node: null };
const LINK = { node: null, link: null };
const SERVICE = { service: null };
const GUEST = { guest: null };
const RESOURCE = { service: null, resource: null };
const PERCENTILES = { ...LINK, percentile: ['50', '99', '100'] };

const gauge = <const Known extends Labels = Record<never, null>>(help: string, labels?: Known) =>
  ({ type: 'gauge', help, labels: labels ?? ({} as Known) }) as const;
const counter = <const Known extends Labels = Record<never, null>>(help: string, labels?: Known) =>
  ({ type: 'counter', help, labels: labels ?? ({} as Known) }) as const;

/** The metrics by name, without the `picket_` prefix. */
export const METRICS = {
  up: gauge('Whether the daemon responds.'),
  info: gauge('Version, node and cluster of the daemon; always 1.', {
    version: null,
    node: null,
    // Users commonly add a `cluster` label to their targets, which would conflict.
    cluster_name: null,
  }),
  config_version: gauge('Version of cluster.xml in use on this node.'),
  status_timestamp_seconds: gauge("Time of this response, by this node's clock."),
  warnings: gauge('Number of current warnings; see picket status.'),
  waits: gauge('Number of current waits; see picket status.'),
  conditions: gauge('Number of current conditions with this code.', {
    code: null,
    severity: ['error', 'warning', 'info'],
    area: null,
  }),
  locked: gauge('Whether an operator has locked the cluster, so that no service is started.'),
  maintenance: gauge('Whether the cluster is in maintenance mode, in which no service is managed.'),

  quorate: gauge("Whether this node's partition has quorum and may fence."),
  may_start: gauge("Whether this node's partition may start services."),
  coordinator: gauge('Whether this node is the coordinator, which decides where services run.'),
  members: gauge("Number of members in this node's view; 0 while the node is joining."),
  witness_reachable: gauge('Whether the witness responds to this node; absent without a witness.'),

  node_state: gauge(
    'Membership state of the node; lost means not yet fenced, and held means that its daemon is restarting or cannot write its state.',
    {
      ...NODE,
      state: ['member', 'left', 'held', 'lost', 'fenced', 'never'],
    },
  ),
  node_heard_state: gauge(
    'Heartbeat state of the peer on this node; late after warntime and dead after deadtime.',
    {
      ...NODE,
      state: ['unknown', 'up', 'late', 'dead', 'left'],
    },
  ),
  node_standby: gauge('Whether the node is in standby and accepts no services.', NODE),
  node_fencing_armed: gauge(
    'Whether the node could be fenced now; partly if only some of the other nodes can fence it.',
    { ...NODE, state: ['yes', 'partly', 'no', 'unknown'] },
  ),
  node_failover_readiness: gauge(
    'Whether the services would recover if the node failed now; absent in a cluster of one node.',
    { ...NODE, state: ['ready', 'not-ready', 'checking', 'unknown'] },
  ),
  node_failover_services_down: gauge('Number of services that would stay down if the node failed now.', NODE),
  guest_trial_timestamp_seconds: gauge(
    'Time of a recent successful trial start of the guest on a standby node; 0 if the guest is not proven there.',
    { guest: null, ...NODE },
  ),
  node_fencing_proof_timestamp_seconds: gauge(
    'Time of the last successful fence or fence test of the node.',
    NODE,
  ),
  node_watchdog_armed: gauge('Whether the watchdog of the node is armed; absent without a watchdog.', NODE),
  node_health_failing: gauge('Number of failing health checks on the node.', NODE),
  link_up: gauge('Whether heartbeats pass over the link in both directions.', LINK),

  last_fence_state: gauge('State or outcome of the last fence of the node.', {
    ...NODE,
    state: ['waiting', 'running', 'retrying', 'fenced', 'called-off'],
  }),
  last_fence_timestamp_seconds: gauge('Start time of the last fence of the node.', NODE),
  last_fence_failed_attempts: gauge('Number of failed attempts in the last fence of the node.', NODE),
  last_failover_seconds: gauge(
    'Duration of each phase of the last failover from the node: notice (until the node was declared lost), delay (until the first fence command), fence (until it was confirmed off) and start (until the last service started).',
    { ...NODE, phase: ['notice', 'delay', 'fence', 'start'] },
  ),

  service_state: gauge('State of the service; unknown if this node is not a member.', {
    ...SERVICE,
    state: [
      ...(['uninitialized', 'stopped', 'starting', 'started', 'migrating', 'checking'] as const),
      ...(['stopping', 'recovering', 'failed', 'disabled', 'error', 'unknown'] as const),
    ],
  }),
  service_owner: gauge('Node that is or may be running the service.', { ...SERVICE, ...NODE }),
  service_frozen: gauge('Whether an operator has frozen the service, so that it is not managed.', SERVICE),
  service_restarts: gauge(
    'Number of service restarts that count against max_restarts or, without that limit, since an operator enabled the service.',
    SERVICE,
  ),
  service_failures_in_a_row: gauge(
    'Number of consecutive failures of a flapping service; 0 once it has run for a minute.',
    SERVICE,
  ),
  service_parts_down: gauge('Number of independent resources that are down while the service runs.', SERVICE),
  resource_degraded: gauge(
    'Whether the resource is degraded on this node, for example a disk without its replica.',
    RESOURCE,
  ),
  drbd_resync_ratio: gauge(
    'Progress of a DRBD resync from 0 to 1, reported by the node that uses the device; absent without a resync.',
    RESOURCE,
  ),

  guest_backup_timestamp_seconds: gauge(
    'Start time of the last good backup of the guest; 0 if it has none, and absent if the cluster has no backups.',
    GUEST,
  ),
  guest_backup_duration_seconds: gauge('Duration of the last good backup of the guest.', GUEST),
  guest_backup_running: gauge('Whether a backup of the guest is running.', GUEST),
  guest_backup_progress_ratio: gauge(
    'Progress of the running backup from 0 to 1; absent while unknown.',
    GUEST,
  ),
  guest_backup_failed: gauge('Whether the last scheduled backup of the guest failed.', GUEST),
  guest_backup_overdue: gauge('Whether a scheduled backup of the guest is overdue.', GUEST),

  heartbeat_age_seconds: gauge('Time since the last heartbeat from the node on the link.', LINK),
  heartbeat_late_seconds: gauge(
    'Percentiles of the heartbeat delay since the daemon started; 100 is the maximum.',
    PERCENTILES,
  ),
  heartbeat_round_trip_seconds: gauge(
    'Percentiles of the heartbeat round-trip time since the daemon started; 100 is the maximum.',
    PERCENTILES,
  ),
  heartbeat_limit_seconds: gauge('Heartbeat timing configured in cluster.xml.', {
    limit: ['keepalive', 'warntime', 'deadtime'],
  }),
  heartbeats_unsent_total: counter('Number of heartbeats that the kernel failed to send.'),
  daemon_longest_pause_seconds: gauge('Longest stall of the daemon since it started.'),

  events_total: counter(
    'Number of events on this node since its daemon started. Every member counts cluster-wide events, so aggregate with max, not sum.',
    { event: EVENT_NAMES },
  ),
} as const satisfies Readonly<Record<string, MetricRule>>;

export type MetricName = keyof typeof METRICS;
export type LabelOf<Name extends MetricName> = keyof (typeof METRICS)[Name]['labels'] & string;
