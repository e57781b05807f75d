/**
 * The catalog of events, each with its meaning, level, scope and fields. The compiler checks every emitted event against
 * it, and `<notify events="...">`, the log and docs/events.md use it.
 */
import type { AboutField, DataField } from './fields.ts';

/** `warning` marks the events that an administrator should not miss. */
type Level = 'info' | 'warning';

/** All members derive a `cluster` event from the ledger, so only the coordinator sends it to `<notify>` targets. */
export type EventScope = 'node' | 'cluster';

interface EventRule<Field extends AboutField | DataField = AboutField | DataField> {
  readonly level: Level;
  readonly scope: EventScope;
  readonly meaning: string;
  readonly fields: readonly Field[];
}

/** Returns a function that defines the events of one scope: `nodeEvent('info', 'the meaning', 'node', 'failover')`. */
function rules(scope: EventScope) {
  return <const Field extends AboutField | DataField = never>(
    level: Level,
    meaning: string,
    ...fields: readonly Field[]
  ): EventRule<Field> => ({ level, scope, meaning, fields });
}
const nodeEvent = rules('node');
const clusterEvent = rules('cluster');

const WEB_LINK = ['id', 'who', 'role', 'by', 'until'] as const;

/** Grouped by subject: `failed` under `fence` defines `fence.failed`. */
const CATALOG = {
  backup: {
    aborted: clusterEvent(
      'info',
      'the backup of a guest failed or was interrupted',
      'service',
      'node',
      'reason',
    ),
    completed: clusterEvent('info', 'the backup of a guest is complete', 'service', 'node', 'ms'),
    failed: clusterEvent('warning', 'a scheduled backup run failed or was interrupted', 'node', 'reason'),
    started: clusterEvent('info', 'the backup of a guest has started', 'service', 'node'),
  },
  cluster: {
    locked: clusterEvent('info', '`picket lock`: no services are started'),
    maintenance: clusterEvent('info', '`picket maintenance on`: all services are unmanaged'),
    'maintenance-over': clusterEvent('info', '`picket maintenance off`: services are managed again'),
    reboot: clusterEvent('info', '`picket reboot --all` has started, is complete, or was canceled'),
    'reboot-failed': clusterEvent('warning', '`picket reboot --all` stopped at a problem'),
    shutdown: clusterEvent('warning', '`picket shutdown`: all services stop, and all nodes leave'),
    'shutdown-canceled': clusterEvent('info', '`picket shutdown --cancel`: the services start again'),
    unlocked: clusterEvent('info', '`picket unlock`: services can start again'),
  },
  config: {
    followed: clusterEvent(
      'info',
      'the new cluster.xml was applied to a service',
      'service',
      'version',
      'digest',
    ),
    'in-force': clusterEvent('info', 'a cluster.xml version is active on all members', 'version', 'digest'),
    removed: clusterEvent(
      'info',
      'a service was stopped because it was removed from cluster.xml',
      'service',
      'version',
      'digest',
    ),
  },
  drbd: {
    claimed: nodeEvent(
      'info',
      'a running node will be fenced because DRBD lost it and suspended I/O',
      'node',
    ),
    connected: nodeEvent('info', 'the peer reconnected, and no node was fenced', 'node', 'resource', 'why'),
    'difference-cleared': nodeEvent(
      'info',
      'a resync or a write has replaced blocks that differed in one or two comparisons',
      'resource',
    ),
    'difference-overwritten': nodeEvent(
      'warning',
      'a resync or a write has replaced blocks with a confirmed difference',
      'resource',
    ),
    'data-proven': nodeEvent('info', 'the witness proved that this copy is current', 'node', 'resource'),
    'data-chosen': nodeEvent(
      'info',
      '`picket drbd use-data`: an operator chose this copy',
      'node',
      'resource',
      'who',
    ),
    fenced: nodeEvent(
      'info',
      'the peer is confirmed off, so DRBD can continue without it',
      'node',
      'resource',
      'why',
    ),
    frozen: nodeEvent(
      'info',
      'writes are suspended until the peer is confirmed off',
      'node',
      'resource',
      'why',
    ),
    lost: nodeEvent('info', 'DRBD lost its connection to its peer', 'node', 'resource', 'why'),
    outdated: nodeEvent(
      'info',
      'the peer has marked its copy as Outdated, so DRBD can continue without a fence',
      'node',
      'resource',
      'why',
    ),
    'resume-failed': nodeEvent('info', 'DRBD I/O could not be resumed', 'node', 'resource', 'why'),
    resumed: nodeEvent('info', 'suspended writes were resumed', 'node', 'resource', 'why'),
    synced: nodeEvent('info', 'both copies are up to date again', 'node', 'resource', 'handler'),
  },
  fence: {
    'called-off': clusterEvent(
      'info',
      'the fence was canceled because the node rejoined',
      'node',
      'failover',
    ),
    'delay-kept': nodeEvent(
      'info',
      'the fence delay applies because the BMC timer does not show that the node is dead',
      'node',
      'failover',
    ),
    'delay-skipped': nodeEvent(
      'info',
      'the fence delay is skipped because the BMC timer shows that the node cannot fence its peer',
      'node',
      'failover',
    ),
    'device-failed': nodeEvent('warning', 'a fence device does not work from this node', 'node'),
    'device-ok': nodeEvent('info', 'a fence device works again', 'node'),
    'drill-failed': clusterEvent(
      'warning',
      '`picket drill`: the power-off, the power-on, the watchdog or the boot failed',
      'node',
    ),
    'drill-passed': clusterEvent(
      'info',
      '`picket drill`: the node was powered off or reset, and has rejoined',
      'node',
    ),
    failed: nodeEvent(
      'warning',
      'a fence attempt failed and will be retried',
      'node',
      'failover',
      'method',
      'device',
      'agent',
      'reason',
      'round',
      'retryAt',
      'from',
    ),
    helping: nodeEvent('info', 'the fence was delegated to another member', 'node', 'failover', 'from'),
    isolated: nodeEvent(
      'warning',
      'the fence is held back because this node appears to be isolated, or was until recently',
      'node',
      'failover',
    ),
    spared: nodeEvent(
      'warning',
      'a host without a daemon is not fenced, because no service is waiting for that',
      'node',
      'failover',
    ),
    'letting-in': nodeEvent(
      'info',
      'the node sends heartbeats again, so it is admitted instead of fenced',
      'node',
      'failover',
      'reading',
    ),
    'power-on-failed': nodeEvent('warning', 'a fenced node could not be powered on', 'node', 'failover'),
    'powered-on': nodeEvent('info', 'a node was powered on', 'node', 'failover'),
    'ran-twice': nodeEvent(
      'warning',
      'services kept running on this node while it was recorded as off',
      'node',
    ),
    'recorded-off': nodeEvent(
      'warning',
      'this node is recorded as off, so it pauses its guests and stops its other services',
      'node',
    ),
    restoring: nodeEvent('info', 'a node is being powered on', 'node', 'failover'),
    shot: nodeEvent(
      'info',
      'a power command was sent to a fence device',
      'node',
      'failover',
      'method',
      'device',
      'agent',
      'action',
    ),
    started: clusterEvent('info', 'fencing of a node started', 'node', 'failover'),
    succeeded: nodeEvent(
      'info',
      'the node is confirmed off',
      'node',
      'failover',
      'method',
      'evidence',
      'agentMs',
      'shotMs',
      'from',
    ),
    'test-failed': nodeEvent('warning', '`picket fence --test`: the node cannot be fenced', 'node', 'paths'),
    'test-passed': nodeEvent('info', '`picket fence --test`: the node can be fenced', 'node', 'paths'),
    waiting: nodeEvent(
      'info',
      'the fence is delayed by `delay` or by the fencing priority',
      'node',
      'failover',
    ),
  },
  guest: {
    'define-failed': nodeEvent('info', 'libvirt rejected the definition of a guest', 'service', 'node'),
    defined: nodeEvent('info', 'libvirt has the latest definition of a guest', 'service', 'node'),
    'devices-accepted': nodeEvent(
      'info',
      'an operator accepted different devices for a guest',
      'service',
      'node',
    ),
    edited: nodeEvent('info', 'an operator edited the stored definition of a guest', 'service', 'node'),
    reattached: nodeEvent('info', 'the port of a guest was attached to its bridge again', 'service', 'node'),
  },
  health: {
    back: nodeEvent('info', 'a health check of this node passes again'),
    failed: nodeEvent('info', 'a health check of this node failed, so its services may move'),
  },
  hardware: {
    fault: nodeEvent(
      'warning',
      'a RAID array, bond, power supply, fan or temperature sensor has a fault',
      'node',
    ),
    ok: nodeEvent('info', 'a hardware fault has cleared', 'node'),
  },
  key: {
    rotated: nodeEvent('info', '`picket key rotate`: this node no longer accepts the old key'),
  },
  link: {
    down: nodeEvent('info', 'heartbeats from a node do not pass on a link', 'node', 'link'),
    fault: nodeEvent(
      'info',
      'a link has a fault, such as a wrong address, a bad cable or a firewall rule',
      'link',
    ),
    ok: nodeEvent('info', 'a link fault has cleared', 'link'),
    up: nodeEvent('info', 'heartbeats pass on the link in both directions', 'node', 'link'),
  },
  network: {
    down: nodeEvent(
      'warning',
      'a network that guests use has lost its uplink on this node, or no longer passes probes',
      'node',
    ),
    up: nodeEvent('info', 'a network that guests use has an uplink again on this node', 'node'),
  },
  node: {
    fenced: clusterEvent(
      'info',
      'a node is confirmed off, so its services can start elsewhere',
      'node',
      'failover',
    ),
    held: clusterEvent(
      'info',
      'a node is restarting its daemon or cannot write its state, and the cluster waits for it',
      'node',
    ),
    joined: clusterEvent('info', 'a node joined the cluster', 'node'),
    left: clusterEvent('info', 'a node left the cluster cleanly', 'node'),
    'let-in': clusterEvent('info', '`picket online`: an excluded node is admitted', 'node'),
    lost: clusterEvent('warning', 'a node stopped responding and must be fenced', 'node', 'failover'),
    never: clusterEvent('info', 'a node in cluster.xml has never joined', 'node'),
    online: clusterEvent('info', 'a node is no longer in standby', 'node'),
    'reboot-failed': clusterEvent('info', '`picket reboot`: the reboot was aborted', 'node'),
    reboots: clusterEvent(
      'info',
      '`picket reboot`: the services have moved, and the node is rebooting',
      'node',
    ),
    standby: clusterEvent('info', '`picket standby`, `picket reboot`: services move off the node', 'node'),
    'stays-out': nodeEvent(
      'warning',
      'a node is excluded because it and a member fenced each other too often',
      'node',
    ),
  },
  notify: {
    failed: nodeEvent('warning', 'a `<notify>` target failed; this event is never sent to a target'),
    ok: nodeEvent('info', 'a `<notify>` target works again; this event is never sent to a target'),
  },
  peer: {
    dead: nodeEvent(
      'warning',
      'no heartbeat from a node on any link for deadtime, or for less if `evidence` shows that it is off or has crashed',
      'node',
      'silentFor',
      'deafFor',
      'evidence',
    ),
    late: nodeEvent('warning', 'no heartbeat from a node for warntime', 'node', 'silentFor', 'deafFor'),
    left: nodeEvent('info', 'a node announced that it has left', 'node', 'silentFor'),
    suspect: nodeEvent(
      'warning',
      'a host is reachable, but picketd is not listening on it',
      'node',
      'silentFor',
    ),
    unknown: nodeEvent('info', 'no heartbeat has been received from a node yet', 'node', 'silentFor'),
    up: nodeEvent('info', 'heartbeats are received from a node', 'node', 'silentFor'),
  },
  ping: {
    back: nodeEvent('info', 'a ping target responds again'),
    failed: nodeEvent('warning', 'a ping target does not respond'),
  },
  quorum: {
    frozen: nodeEvent(
      'info',
      'quorum was not regained in time; services stay in their current state',
      'services',
    ),
    lost: nodeEvent(
      'warning',
      'this node lost quorum and starts no services',
      'until',
      'policy',
      'rgmanager',
    ),
    regained: nodeEvent('info', 'this node regained quorum'),
    'stop-failed': nodeEvent('warning', 'a service could not be stopped and may still be running', 'service'),
    stopped: nodeEvent('info', 'services were stopped because quorum was lost', 'services'),
    stopping: nodeEvent('warning', 'quorum was not regained in time; services are being stopped', 'services'),
  },
  readiness: {
    lost: clusterEvent('warning', 'the failure of one node would leave services down', 'services'),
    restored: clusterEvent('info', 'the cluster can survive the failure of any one node again'),
  },
  reporting: {
    failed: nodeEvent(
      'warning',
      'a reporting feature failed, and is restarted automatically',
      'node',
      'resource',
    ),
  },
  resource: {
    degraded: nodeEvent(
      'warning',
      'a resource is running but degraded, such as a disk that is not replicated',
      'service',
      'node',
      'resource',
    ),
    failed: nodeEvent('warning', 'the monitor of a resource failed', 'service', 'node', 'resource'),
    leaving: nodeEvent(
      'info',
      'a non-critical resource failed and is being stopped',
      'service',
      'node',
      'resource',
    ),
    'left-stopped': nodeEvent(
      'info',
      'a resource stays stopped while its service keeps running',
      'service',
      'node',
      'resource',
    ),
    locked: nodeEvent(
      'warning',
      'a start waits for the disk lock of a fenced node',
      'service',
      'node',
      'resource',
    ),
    'may-run': nodeEvent(
      'info',
      'a resource could not be stopped; its service keeps running',
      'service',
      'node',
      'resource',
    ),
    recovered: nodeEvent('info', 'a failed resource is running again', 'service', 'node', 'resource'),
    recovering: nodeEvent(
      'info',
      'a resource is restarted independently of its service',
      'service',
      'node',
      'resource',
    ),
    retried: nodeEvent('info', 'a resource failed to start and is retried', 'service', 'node', 'resource'),
    'start-failed': nodeEvent('warning', 'a resource failed to start', 'service', 'node', 'resource', 'ms'),
    started: nodeEvent('info', 'a resource started', 'service', 'node', 'resource', 'ms'),
    starting: nodeEvent('info', 'a resource is starting', 'service', 'node', 'resource', 'ms'),
    'stop-failed': nodeEvent(
      'warning',
      'a resource failed to stop and may still be running',
      'service',
      'node',
      'resource',
      'ms',
    ),
    stopped: nodeEvent('info', 'a resource stopped', 'service', 'node', 'resource', 'ms'),
    stopping: nodeEvent('info', 'a resource is stopping', 'service', 'node', 'resource', 'ms'),
    well: nodeEvent('info', 'a degraded resource is healthy again', 'service', 'node', 'resource'),
  },
  service: {
    checking: clusterEvent(
      'info',
      'Picket is probing whether the service runs on the node',
      'service',
      'node',
      'failedAt',
      'reason',
    ),
    disabled: clusterEvent('info', 'the service is disabled until `picket enable`', 'service'),
    error: clusterEvent(
      'warning',
      'the service is active on two nodes, or its record is inconsistent',
      'service',
      'node',
    ),
    failed: clusterEvent(
      'warning',
      'the service failed to stop, and cannot start until that is resolved',
      'service',
      'node',
      'rgmanager',
    ),
    'forced-off': clusterEvent(
      'warning',
      'a guest was powered off without a clean shutdown, and may have lost data',
      'service',
      'node',
    ),
    frozen: clusterEvent('info', '`picket freeze`: the service is unmanaged', 'service'),
    migrating: clusterEvent('info', 'a guest is being live-migrated', 'service', 'node'),
    partial: clusterEvent(
      'info',
      'the service is running, but some of its resources are down',
      'service',
      'node',
      'partial',
    ),
    recovering: clusterEvent(
      'warning',
      'a resource failed, and the service is restarted on the same or another node',
      'service',
      'node',
      'rgmanager',
      'failedAt',
    ),
    started: clusterEvent(
      'info',
      'the service is running on the node',
      'service',
      'node',
      'failover',
      'pauseMs',
    ),
    starting: clusterEvent('info', 'the service is starting on the node', 'service', 'node', 'failover'),
    stopped: clusterEvent('info', 'the service is not running on any node', 'service', 'failedAt'),
    stopping: clusterEvent(
      'info',
      'the service is stopping',
      'service',
      'node',
      'rgmanager',
      'failedAt',
      'reason',
    ),
    thawed: clusterEvent('info', '`picket thaw`: the service is managed again', 'service'),
    unencrypted: clusterEvent(
      'warning',
      'no longer emitted, because such a migration is encrypted',
      'service',
      'node',
    ),
    uninitialized: clusterEvent('info', 'the service has no recorded state yet', 'service', 'node'),
    unknown: clusterEvent(
      'warning',
      'the state of the service was set by a newer version of Picket',
      'service',
      'node',
    ),
    whole: clusterEvent('info', 'all resources of the service are running again', 'service', 'node'),
  },
  unfence: {
    failed: nodeEvent('warning', 'a node could not unfence itself', 'node'),
    started: nodeEvent('info', 'a node is restoring the access that fencing revoked (`<unfence>`)', 'node'),
    succeeded: nodeEvent('info', 'a node has unfenced itself', 'node'),
  },
  view: {
    active: nodeEvent('info', 'the members agreed on a new view', 'epoch', 'members', 'coordinator'),
  },
  watchdog: {
    armed: nodeEvent(
      'info',
      'the watchdog is armed, and resets this node unless it is fed',
      'timeout',
      'identity',
    ),
    failed: nodeEvent('info', 'the watchdog could not be opened or fed'),
    fed: nodeEvent('info', 'the watchdog is fed again, so this node will not be reset'),
    starving: nodeEvent('info', 'the watchdog is no longer fed and is about to reset this node', 'until'),
    stopped: nodeEvent('info', 'the watchdog was stopped because this node runs no services'),
    'timer-failed': nodeEvent('warning', 'the BMC timer cannot be fed; the host is not reset'),
    'timer-fed': nodeEvent('info', 'the BMC timer is being fed, so a peer can detect a crash from it'),
  },
  web: {
    command: clusterEvent('info', 'a command was started from the web page', ...WEB_LINK),
    issued: clusterEvent('info', '`picket web`: a link to the web page was issued', ...WEB_LINK),
    revoked: clusterEvent('info', 'a link to the web page was revoked', ...WEB_LINK),
  },
  witness: {
    back: nodeEvent('info', 'the witness responds again'),
    silent: nodeEvent('warning', 'the witness does not respond, so it cannot vote if the nodes lose contact'),
    suspended: nodeEvent(
      'info',
      'two nodes use the two-node rule until both reach their optional witness again',
    ),
  },
} as const;

type Catalog = typeof CATALOG;
type Subject = keyof Catalog;

export type EventName = { [About in Subject]: `${About}.${keyof Catalog[About] & string}` }[Subject];

export const EVENTS: ReadonlyMap<string, EventRule> = new Map(
  Object.entries(CATALOG).flatMap(([about, events]) =>
    Object.entries<EventRule>(events).map(([name, rule]) => [`${about}.${name}`, rule] as const),
  ),
);

/** Further names that `<notify events>` accepts. The events keep their released names. */
export const EVENT_ALIASES: ReadonlyMap<string, EventName> = new Map([
  ['config.applied', 'config.in-force'],
  ['fence.admitting', 'fence.letting-in'],
  ['fence.canceled', 'fence.called-off'],
  ['fence.command-sent', 'fence.shot'],
  ['node.admitted', 'node.let-in'],
  ['node.excluded', 'node.stays-out'],
  ['resource.healthy', 'resource.well'],
  ['service.complete', 'service.whole'],
  ['watchdog.expiring', 'watchdog.starving'],
]);

export const EVENT_NAMES: readonly string[] = [...EVENTS.keys()];
