/** The document of `picket status`: the whole cluster as one node sees it. Fields are only ever added. */

import * as v from 'valibot';
import { AREAS } from '#src/conditions/kinds.ts';
import type { Condition as ReportedCondition } from '#src/conditions/types.ts';
import {
  ExpectedFailover,
  FailoverStatus,
  FenceStatus,
  NodeFencing,
  Speedup,
  WatchdogStatus,
} from './fencing-status.ts';
import { OperationStatus } from './in-progress.ts';
import { Readiness } from './readiness.ts';
import {
  described,
  duration,
  flag,
  type Infer,
  integer,
  list,
  nullable,
  number,
  object,
  oneOf,
  onlyTrue,
  optional,
  schemaOf,
  text,
  time,
} from './schema.ts';
import { MigrationEstimate, nodeMemory, progressFields, trialFields } from './shared-status.ts';
import { Step, steps } from './step.ts';

export const Condition = schemaOf<ReportedCondition>()(
  object({
    code: text('A stable identifier, such as `fence.device-failed`; later versions may add codes'),
    kind: oneOf(['warning', 'wait', 'state']),
    severity: oneOf(['error', 'warning', 'info']),
    area: oneOf(AREAS),
    text: text('The message; also the entry in `warnings`, or `what` of the entry in `waits`'),
    summary: optional(text('The text without its remedy')),
    steps,
    action: optional(described(Step, 'The command to run first, if it is not in `steps`')),
    ends: optional(
      list(
        object({ text: text(), steps, manual: optional(onlyTrue()) }),
        'The ways in which a wait ends, or the remedies for a warning',
      ),
    ),
    reportedBy: optional(text('The peer that published a warning, or the queried node for a state')),
    node: optional(text()),
    nodes: optional(list(text(), 'Other nodes that are involved or waited for')),
    alive: optional(list(text(), 'Those of `nodes` that are outside the view but still send heartbeats')),
    service: optional(text()),
    resource: optional(text()),
    link: optional(text()),
    device: optional(text('Label of a fence device')),
    cause: optional(text('The underlying error or reason')),
    since: optional(time()),
    until: optional(nullable(time('When a wait ends automatically'))),
    idle: optional(flag('The missing node cannot be running a service, so it delays none')),
    drbd: optional(text('The name of the DRBD resource, if `resource` is the ID of one')),
    distrusted: optional(flag('The fence device reported a live node as off')),
    onlyDamage: optional(flag('No backup run has failed, but a stored backup is damaged or missing')),
    retries: optional(flag('A failed operation is retried at `until`, and may fail again')),
  }),
);

export type Absence = Infer<typeof absence>;
const absence = oneOf(['not-member', 'no-response', 'too-old'], 'Why a node gave no report');

/** The first fields of one node's part in a result. `problem` is the description of that field. */
export function nodeReport(problem: string) {
  return { node: text(), problem: text(problem), absence: optional(absence) };
}

const directive = { who: text('Name of the operator; empty if unknown'), since: time() };

/** An operator's directive that is in effect. */
/** Who gave a directive, and when. Generated clients use this name, as it is part of the OpenAPI document. */
export type Said = Infer<typeof Said>;
export const Said = object(directive);

export type DegradedStatus = Infer<typeof DegradedStatus>;
export const DegradedStatus = object({
  service: text(),
  resource: text(),
  why: text(),
  percent: nullable(number('Progress of a DRBD resync, 0 to 100')),
});

export type AdvisedWarning = Infer<typeof AdvisedWarning>;
export const AdvisedWarning = object({
  warning: text('The same text as in `warnings`'),
  steps,
  node: optional(text('The node that cannot be authenticated, or that a faulty device would fence')),
  deviceFault: optional(text('Why the fence device does not work; a wait may report the same')),
  since: optional(time()),
});

export type Percentiles = Infer<typeof Percentiles>;
export const Percentiles = object({ count: integer(), p50: duration(), p99: duration(), max: duration() });

export type TimingStatus = Infer<typeof TimingStatus>;
export const TimingStatus = object({
  keepalive: duration(),
  warntime: duration(),
  deadtime: duration(),
  longestPause: duration('Longest stall of this daemon'),
  failedSends: integer('Datagrams that the kernel did not send'),
  links: list(
    object({
      node: text(),
      link: text(),
      roundTrip: Percentiles,
      late: described(Percentiles, 'How much the interval between heartbeats exceeded the keepalive'),
    }),
  ),
  proposal: nullable(
    object({ warntime: duration(), deadtime: duration() }, 'Values that fit the measurements'),
  ),
  failover: optional(
    list(ExpectedFailover, 'Expected time from a failure until the services start elsewhere'),
  ),
  speedups: optional(list(Speedup, 'Changes that would shorten those times')),
});

/** A pending reboot or required reset. It lasts until the node rejoins after booting, or until `picket online`. */
export type RebootStatus = Infer<typeof RebootStatus>;
export const RebootStatus = object({
  ...directive,
  failed: nullable(text('Why the node was not rebooted; null while the reboot is in progress')),
  reset: optional(text('Why the host requires a reset; absent for a reboot')),
  drill: optional(onlyTrue('The node is powered off for `picket drill`')),
  watchdog: optional(onlyTrue('That drill tests the watchdog instead of the fence devices')),
});

export type DrillStatus = Infer<typeof DrillStatus>;
export const DrillStatus = object({
  at: time(),
  failed: nullable(text('Why the drill failed; null if it passed')),
  method: optional(text('The fence method that powered the node off')),
  offMs: optional(duration('From the power-off command until the power read off')),
  bootMs: optional(duration('From then until the node rejoined')),
  resetMs: optional(duration('In a watchdog drill, from the last feeding until the reset')),
});

export type RollingRebootStatus = Infer<typeof RollingRebootStatus>;
export const RollingRebootStatus = object({
  ...directive,
  state: oneOf(['running', 'done', 'failed', 'canceled']),
  remaining: list(text(), 'Nodes that have not rejoined after a reboot yet, in order'),
  failed: optional(text('Why the sequence stopped')),
});

/** A `<health>` entry of cluster.xml on one node. */
export type NodeHealth = Infer<typeof NodeHealth>;
export const NodeHealth = object({
  name: text(),
  state: oneOf(['ok', 'failing', 'unknown'], '`unknown`: not checked since the node booted'),
  since: nullable(time()),
  why: text(),
});

export type NodeStatus = Infer<typeof NodeStatus>;
export const NodeStatus = object({
  id: integer(),
  name: text(),
  local: flag(),
  standing: text('State in the ledger: member, left, lost, held, fenced or never'),
  peer: oneOf(['self', 'unknown', 'up', 'late', 'dead', 'left'], 'State in the local failure detector'),
  version: optional(text('Last reported Picket version; absent if the node has sent no heartbeat')),
  commit: optional(text('Commit from which that version was built')),
  since: time(),
  why: text(),
  summary: optional(text('`why` without its remedy; absent if it has none')),
  steps: optional(steps),
  powerOn: optional(
    oneOf(['pending', 'manual'], 'A fenced node is being powered on, or an operator must power it on'),
  ),
  health: optional(list(NodeHealth, 'Only for members, and only with `<health>` or `<unfence>`')),
  memory: optional(described(nodeMemory, 'Last reported figures; only in a cluster with guests')),
  watchdog: optional(WatchdogStatus),
  standby: optional(described(Said, 'The node accepts no services and moves its own away')),
  drainEstimate: optional(described(MigrationEstimate, 'The migrations that remain during a standby')),
  reboot: optional(RebootStatus),
  drill: optional(
    described(
      nullable(DrillStatus),
      'The last fencing drill; null if there was none, and absent without power fencing',
    ),
  ),
  watchdogDrill: optional(described(DrillStatus, 'The last watchdog drill, even if it was interrupted')),
  fencing: optional(described(NodeFencing, 'Whether the node could be fenced now')),
  links: list(
    object({
      name: text(),
      address: text(),
      up: flag(),
      silentFor: nullable(duration('Age of the last heartbeat on this link')),
      reason: text('Why the link is not up'),
      silent: optional(onlyTrue('The link is down, and nothing is known except that no heartbeats arrive')),
      noCarrier: optional(onlyTrue('The interface has no carrier; reported only for the local node')),
    }),
  ),
});

/** A live migration, as the owner reports it. */
export type MigrationStatus = Infer<typeof MigrationStatus>;
export const MigrationStatus = object({
  to: text(),
  by: oneOf(['operator', 'picket']),
  since: time(),
  ...progressFields,
});

/** An independent resource that is down, including all resources nested in it. */
export type ServicePartStatus = Infer<typeof ServicePartStatus>;
export const ServicePartStatus = object({
  resource: text(),
  state: oneOf(
    ['stopped', 'retried', 'may-run'],
    '`stopped`: until `picket convalesce`. `retried`: the start is retried. `may-run`: the stop failed.',
  ),
  why: text(),
});

export type ServiceStatus = Infer<typeof ServiceStatus>;
export const ServiceStatus = object({
  id: text(),
  state: text("rgmanager's state names, or `unknown` on a node without a view or without quorum"),
  lastKnown: optional(
    object({ state: text(), owner: nullable(text()), at: time() }, "With `unknown`: this node's last record"),
  ),
  owner: nullable(text()),
  lastOwner: nullable(text()),
  frozen: flag(),
  frozenBy: optional(Said),
  displacedFrom: optional(text('Node whose standby moved the guest, and to which it has yet to return')),
  disabledBy: optional(Said),
  yieldedTo: optional(list(text(), 'The service is stopped because it yields to these, and no node is free')),
  only: optional(text('The node of this instance, for a service with instances="all"')),
  hasGuest: optional(flag('The service contains a libvirt guest')),
  partial: optional(list(ServicePartStatus, 'Independent resources that are down while the service runs')),
  migration: optional(MigrationStatus),
  notTo: optional(
    list(object({ node: text(), at: time(), why: text() }), 'Recent failed migrations by target'),
  ),
  trials: optional(
    list(object({ node: text(), ...trialFields }), 'The trial starts of its guests on the other nodes'),
  ),
  restarts: integer(),
  unsteady: optional(
    object(
      {
        node: text(),
        since: time('First failure'),
        last: time('Last failure'),
        count: integer(),
        why: text(),
      },
      'The service is flapping; absent once it has run for a minute',
    ),
  ),
  since: time(),
  why: text(),
  summary: optional(text('`why` without its remedy; absent if it has none')),
  steps: optional(steps),
});

export type WitnessStatus = Infer<typeof WitnessStatus>;
export const WitnessStatus = object({
  address: text(),
  port: integer(),
  votes: integer(),
  reachable: flag('The witness responded to this node within the deadtime'),
  silentFor: nullable(duration('Age of the last response')),
  holders: list(text(), 'Members of the view that holds the vote, as last reported'),
  ours: flag('This node may count the vote now'),
  since: nullable(time('Since when this node may count the vote')),
  why: text('Why the vote was requested but not granted'),
  diskFault: optional(text('Why the witness may be unable to store its next vote')),
});

/** The state that the lock manager (DLM) keeps for a shared file system or volume group. */
export type LockspaceStatus = Infer<typeof LockspaceStatus>;
export const LockspaceStatus = object({
  name: text(),
  state: oneOf(['running', 'blocked'], '`blocked`: lock requests, mounts and unmounts wait'),
  nodes: list(text(), 'Nodes that have joined or are waiting to join'),
  waitsFor: list(text(), 'Nodes that must respond or be confirmed off before the lockspace resumes'),
  since: time(),
  why: text('Why the lockspace is blocked; otherwise empty'),
});

export type GuestBackupStatus = Infer<typeof GuestBackupStatus>;
export const GuestBackupStatus = object({
  guest: text(),
  service: text(),
  running: nullable(
    object({
      node: text('The node on which the command runs'),
      pid: integer(),
      since: time(),
      target: text(),
      percent: nullable(number('0 to 100; null while unknown')),
    }),
  ),
  lastGood: nullable(
    object({
      at: time('When the backup started, which is the age of its data'),
      took: duration(),
      node: text(),
      target: text(),
      consistency: optional(text('frozen, crash-consistent or stopped')),
    }),
  ),
  noGoodReason: optional(
    oneOf(['damaged', 'omitted'], 'Why `lastGood` is null, unless the guest has had no backup yet'),
  ),
  lastFailure: nullable(
    object(
      { at: time(), node: text(), target: text(), error: text() },
      'The result of the last backup, if it failed',
    ),
  ),
});

export type BackupScheduleStatus = Infer<typeof BackupScheduleStatus>;
export const BackupScheduleStatus = object({
  target: text(),
  node: text('The node of the last run'),
  lastRun: time('When the last run started'),
  running: flag('That run is still in progress'),
  next: time('The end of the last period in which a node checked the schedule'),
  guests: list(text()),
  failed: list(text(), 'The guests whose last scheduled backup failed'),
  error: nullable(text('Why the first of them failed, or else why the last run failed')),
  onlyDamage: optional(
    flag('No run has failed, but stored backups of the `failed` guests are damaged or missing'),
  ),
  overdue: list(text(), 'The guests whose scheduled backup is overdue'),
});

export type BackupsStatus = Infer<typeof BackupsStatus>;
export const BackupsStatus = object({
  guests: list(GuestBackupStatus, 'All guests in cluster.xml'),
  schedules: list(BackupScheduleStatus),
});

/** Something that Picket is waiting for. */
export type Wait = Infer<typeof Wait>;
export const Wait = object({
  what: text(),
  service: optional(text('The waiting service, if there is exactly one')),
  since: time(),
  until: nullable(time('When the wait ends automatically')),
  retries: optional(onlyTrue('A failed action is retried at `until`, and may fail again')),
  ends: text('The event or command that ends the wait'),
  steps: optional(steps),
});

export type StatusDocument = Infer<typeof StatusDocument>;
export const StatusDocument = object({
  version: text(),
  commit: optional(text('Commit from which the package of the reporting daemon was built')),
  nodesToUpgrade: optional(list(text('A node with an earlier release. New features wait for its upgrade'))),
  cluster: text(),
  configVersion: integer(),
  configDigest: optional(text('SHA-256 of that version of cluster.xml')),
  node: text('The queried node'),
  nodeId: integer(),
  at: time('When this document was created'),
  state: oneOf(['joining', 'member', 'leaving']),
  view: nullable(
    object({
      epoch: integer(),
      members: list(text()),
      coordinator: text(),
      quorate: flag('This view may fence'),
      mayStart: flag('This view may start services'),
      reason: text('Why it may not'),
    }),
  ),
  viewEnded: optional(time('Without a view: when the last one ended')),
  nodes: list(NodeStatus),
  services: list(ServiceStatus),
  fences: list(FenceStatus, 'Recent fences, newest first'),
  lastFailover: v.optional(FailoverStatus),
  readiness: v.optional(Readiness),
  rebalance: v.optional(
    object(
      { node: text(), moves: integer('The number of guests that would migrate') },
      'One node runs all services, and `picket rebalance` would migrate some of them',
    ),
  ),
  eventsAfter: optional(integer('Events since this daemon started have a higher sequence number')),
  conditions: optional(list(Condition, 'All waits, warnings and states as data')),
  waits: list(Wait),
  lockspaces: optional(list(LockspaceStatus)),
  witness: optional(WitnessStatus),
  operations: optional(list(OperationStatus, 'The long operations in progress')),
  backups: optional(described(BackupsStatus, 'Absent until a backup or a schedule has been recorded')),
  clusterId: optional(
    text('The random ID that marks the backups of this cluster; absent until the first backup'),
  ),
  rollingReboot: optional(described(RollingRebootStatus, 'The last `picket reboot --all`')),
  locked: optional(described(Said, 'The cluster is locked: no service is started')),
  maintenance: optional(described(Said, 'Maintenance mode: no service is managed')),
  warnings: list(text()),
  degraded: optional(list(DegradedStatus, 'Degraded resources on this node, also listed in `warnings`')),
  advice: optional(list(AdvisedWarning, 'Details of some of the warnings')),
  timing: optional(described(TimingStatus, 'Heartbeat timing as measured by the queried node')),
});

export type ClusterEvent = Infer<typeof ClusterEvent>;
export const ClusterEvent = object({
  sequence: integer('Unique on this node; increases by one while the daemon runs'),
  at: time(),
  name: text('A stable name, such as `node.fenced`'),
  node: optional(text()),
  service: optional(text()),
  failover: optional(text('An id shared by all events that follow from the loss of one node')),
  message: text(),
  data: optional(
    described<Readonly<Record<string, unknown>>>(v.record(v.string(), v.unknown()), 'Depends on `name`'),
  ),
  parts: optional(
    object({
      kind: optional(text('How the service has reached its state, such as `start-failed`')),
      cause: optional(text('The reason in `message`')),
    }),
  ),
  clockStep: optional(duration("How far the host's clock was set since the previous event")),
});

/** The answer of `picket why`. It is built from records that every node has. */
export type Why = Infer<typeof Why>;
export const Why = object({
  about: oneOf(['service', 'node']),
  name: text(),
  is: text('The state, as a phrase that follows the name: "runs on node1"'),
  since: nullable(time()),
  because: list(text(), 'The causes, starting with the first'),
  next: list(object({ text: text(), steps }), 'Remedies, best first; empty if none is needed'),
  known: list(object({ at: time(), text: text() }), 'Earlier observations and actions, oldest first'),
});
