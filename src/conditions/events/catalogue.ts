/**
 * All events: what each means, whether it is an alarm, who tells it, and its fields. The compiler checks every event that
 * is sent against them; `<notify events="...">`, the log and docs/events.md read them.
 */
import type { AboutField, DataField } from './fields.ts';

/** `warning`: an administrator should not miss it. */
type Level = 'info' | 'warning';

/** `cluster`: all members learn of it from the ledger, so it is told to `<notify>` once, by the coordinator. */
export type EventScope = 'node' | 'cluster';

interface EventRule<Field extends AboutField | DataField = AboutField | DataField> {
  readonly level: Level;
  readonly scope: EventScope;
  readonly meaning: string;
  readonly fields: readonly Field[];
}

/** Writer of rules: `here('info', 'what it means', 'node', 'failover')`. */
function rules(scope: EventScope) {
  return <const Field extends AboutField | DataField = never>(
    level: Level,
    meaning: string,
    ...fields: readonly Field[]
  ): EventRule<Field> => ({ level, scope, meaning, fields });
}
const here = rules('node');
const once = rules('cluster');

/** Rules by subject: `failed` of `fence` is `fence.failed`. */
const CATALOGUE = {
  cluster: {
    locked: once('info', '`picket lock`: nothing is started'),
    maintenance: once('info', '`picket maintenance on`: all services are left alone'),
    'maintenance-over': once('info', '`picket maintenance off`'),
    unlocked: once('info', '`picket unlock`'),
  },
  config: {
    followed: once('info', 'a service runs as the new cluster.xml says', 'service', 'version', 'digest'),
    'in-force': once('info', 'a version of cluster.xml is in force on all members', 'version', 'digest'),
    removed: once('info', 'a service that is no longer in it is stopped', 'service', 'version', 'digest'),
  },
  drbd: {
    claimed: here('info', 'a living node is to be fenced: DRBD has lost it, and is frozen', 'node'),
    connected: here('info', 'the lost peer is back; nobody was fenced', 'node', 'resource', 'why'),
    'data-chosen': here('info', '`picket drbd use-data`: this copy counts', 'node', 'resource', 'who'),
    fenced: here('info', 'the peer is proven off: DRBD may go on without it', 'node', 'resource', 'why'),
    frozen: here('info', 'no proof yet that the peer is off: writes wait', 'node', 'resource', 'why'),
    lost: here('info', 'DRBD has lost its peer, and asks to have it fenced', 'node', 'resource', 'why'),
    'resume-failed': here('info', 'DRBD could not be told to go on', 'node', 'resource', 'why'),
    resumed: here('info', 'writes that waited go on', 'node', 'resource', 'why'),
    synced: here('info', 'all data is on both sides again', 'node', 'resource', 'handler'),
  },
  fence: {
    'called-off': once('info', 'the node is a member again; it was not shot', 'node', 'failover'),
    'delay-kept': here(
      'info',
      'the watchdog of its BMC does not show that the node is dead',
      'node',
      'failover',
    ),
    'delay-skipped': here(
      'info',
      'the watchdog of its BMC shows that the node can not shoot',
      'node',
      'failover',
    ),
    'device-failed': here('warning', 'a fence device does not work from here', 'node'),
    'device-ok': here('info', 'a fence device works again', 'node'),
    failed: here(
      'warning',
      'an attempt failed; the next one follows',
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
    helping: here('info', 'another member is asked to fence the node', 'node', 'failover', 'from'),
    isolated: here('warning', 'not shot: this node seems to be the one that is cut off', 'node', 'failover'),
    'letting-in': here(
      'info',
      'the node is heard again: it is let in, not shot',
      'node',
      'failover',
      'reading',
    ),
    'power-on-failed': here('warning', 'a fenced node could not be switched on again', 'node', 'failover'),
    'powered-on': here('info', 'a node that was off has power again', 'node', 'failover'),
    restoring: here('info', 'a node that is off is being switched on', 'node', 'failover'),
    shot: here(
      'info',
      'a fence device is told to switch the power',
      'node',
      'failover',
      'method',
      'device',
      'agent',
      'action',
    ),
    started: once('info', 'the fence of a node begins', 'node', 'failover'),
    succeeded: here(
      'info',
      'the node is proven off',
      'node',
      'failover',
      'method',
      'evidence',
      'agentMs',
      'shotMs',
      'from',
    ),
    'test-failed': here('warning', '`picket fence --test`: the node could not be fenced', 'node', 'paths'),
    'test-passed': here('info', '`picket fence --test`: the node could be fenced', 'node', 'paths'),
    waiting: here('info', 'the shot waits: for `delay`, or the turn of another node', 'node', 'failover'),
  },
  guest: {
    'define-failed': here('info', 'libvirt does not take the definition of a guest', 'service', 'node'),
    defined: here('info', 'libvirt has the newest definition of a guest', 'service', 'node'),
  },
  health: {
    back: here('info', 'a health check of this node passes again'),
    failed: here('info', 'a health check of this node fails: its services may move'),
  },
  link: {
    down: here('info', 'heartbeats of a node do not pass on a link', 'node', 'link'),
    fault: here('info', 'a link is wrong as a whole: an address, a cable, a firewall', 'link'),
    ok: here('info', 'a link has no fault any more', 'link'),
    up: here('info', 'heartbeats pass on the link in both directions', 'node', 'link'),
  },
  node: {
    fenced: once('info', 'a node is proven off; its services may start elsewhere', 'node', 'failover'),
    held: once('info', 'the daemon of a node restarts, and is waited for', 'node'),
    joined: once('info', 'a node has become a member', 'node'),
    left: once('info', 'a node has given up its services and left', 'node'),
    'let-in': once('info', '`picket online` for a node that stayed out', 'node'),
    lost: once('warning', 'a node has vanished without leaving, and is to be fenced', 'node', 'failover'),
    never: once('info', 'a node of cluster.xml has never been seen', 'node'),
    online: once('info', 'the standby of a node ends', 'node'),
    'reboot-failed': once('info', '`picket reboot`: nothing comes of it', 'node'),
    reboots: once('info', '`picket reboot`: the node is empty, and reboots', 'node'),
    standby: once('info', '`picket standby`, `picket reboot`: services move away', 'node'),
    'stays-out': here(
      'warning',
      'a node is not let in: it and a member have fenced each other too often',
      'node',
    ),
  },
  notify: {
    failed: here('warning', 'a `<notify>` does not work; never told to one'),
    ok: here('info', 'a `<notify>` works again; never told to one'),
  },
  peer: {
    dead: here('warning', 'a node was not heard on any link for deadtime', 'node', 'silentFor', 'deafFor'),
    late: here('warning', 'a node was not heard for warntime', 'node', 'silentFor', 'deafFor'),
    left: here('info', 'a node says that it has left', 'node', 'silentFor'),
    suspect: here('warning', 'the host of a node answers that no picketd runs there', 'node', 'silentFor'),
    unknown: here('info', 'a node has not been heard yet', 'node', 'silentFor'),
    up: here('info', 'a node is heard', 'node', 'silentFor'),
  },
  ping: {
    back: here('info', 'a ping target answers again'),
    failed: here('warning', 'a ping target does not answer'),
  },
  quorum: {
    frozen: here('info', 'without quorum for too long: services stay as they are', 'services'),
    lost: here('warning', 'this node has no quorum, and starts nothing', 'until', 'policy', 'rgmanager'),
    regained: here('info', 'this node has quorum again'),
    'stop-failed': here('warning', 'a service could not be stopped, and may run on', 'service'),
    stopped: here('info', 'services were stopped for want of quorum', 'services'),
    stopping: here('warning', 'without quorum for too long: services are stopped', 'services'),
  },
  resource: {
    degraded: here(
      'warning',
      'a resource runs, but not well: a disk without its copy',
      'service',
      'node',
      'resource',
    ),
    failed: here('warning', 'the check of a resource failed', 'service', 'node', 'resource'),
    leaving: here('info', 'a failed resource is not critical, and is stopped', 'service', 'node', 'resource'),
    'left-stopped': here(
      'info',
      'a resource stays stopped; its service goes on',
      'service',
      'node',
      'resource',
    ),
    'may-run': here('info', 'a resource may run on; its service goes on', 'service', 'node', 'resource'),
    recovered: here('info', 'a resource that failed runs again', 'service', 'node', 'resource'),
    recovering: here('info', 'a resource is restarted alone', 'service', 'node', 'resource'),
    retried: here('info', 'a resource did not start, and is tried again', 'service', 'node', 'resource'),
    'start-failed': here('warning', 'a start failed', 'service', 'node', 'resource', 'ms'),
    started: here('info', 'a start is done', 'service', 'node', 'resource', 'ms'),
    starting: here('info', 'a start begins', 'service', 'node', 'resource', 'ms'),
    'stop-failed': here(
      'warning',
      'a stop failed: the resource may still run',
      'service',
      'node',
      'resource',
      'ms',
    ),
    stopped: here('info', 'a stop is done', 'service', 'node', 'resource', 'ms'),
    stopping: here('info', 'a stop begins', 'service', 'node', 'resource', 'ms'),
    well: here('info', 'a degraded resource is well again', 'service', 'node', 'resource'),
  },
  service: {
    checking: once('info', 'it may run on the node: Picket looks', 'service', 'node'),
    disabled: once('info', 'out of service until `picket enable`', 'service'),
    error: once('warning', 'found active on two nodes, or its record contradicts itself', 'service', 'node'),
    failed: once(
      'warning',
      'its stop failed: it starts nowhere before that is settled',
      'service',
      'node',
      'rgmanager',
    ),
    frozen: once('info', '`picket freeze`: the service is left alone', 'service'),
    migrating: once('info', 'a guest moves without a stop', 'service', 'node'),
    partial: once('info', 'it runs, and a part of it is down', 'service', 'node', 'partial'),
    recovering: once(
      'warning',
      'a resource failed: it is restarted, here or elsewhere',
      'service',
      'node',
      'rgmanager',
    ),
    started: once('info', 'it runs on the node', 'service', 'node', 'failover'),
    starting: once('info', 'it is being started on the node', 'service', 'node', 'failover'),
    stopped: once('info', 'it runs nowhere', 'service'),
    stopping: once('info', 'it is being stopped', 'service', 'node', 'rgmanager'),
    thawed: once('info', '`picket thaw`: the service is looked after again', 'service'),
    uninitialized: once('info', 'nothing is known of it yet', 'service', 'node'),
    unknown: once('warning', 'its state comes from a later version of Picket', 'service', 'node'),
    whole: once('info', 'all parts of it run again', 'service', 'node'),
  },
  unfence: {
    failed: here('warning', 'a node does not get back what its fence took', 'node'),
    started: here('info', 'a node gives itself back what its fence took (`<unfence>`)', 'node'),
    succeeded: here('info', 'a node has what its fence took again', 'node'),
  },
  view: {
    active: here('info', 'the members have agreed on who belongs to them', 'epoch', 'members', 'coordinator'),
  },
  watchdog: {
    armed: here('info', 'the watchdog resets this node unless it is fed', 'timeout', 'identity'),
    failed: here('info', 'the watchdog could not be opened or fed'),
    fed: here('info', 'the watchdog is fed again: this node is not reset'),
    starving: here('info', 'the watchdog is not fed, and is about to reset this node', 'until'),
    stopped: here('info', 'the watchdog is stopped: this node runs nothing'),
  },
  witness: {
    back: here('info', 'the witness answers again'),
    silent: here('warning', 'the witness does not answer: its vote is missing when nodes lose each other'),
  },
} as const;

type Catalogue = typeof CATALOGUE;
type Subject = keyof Catalogue;

export type EventName = { [About in Subject]: `${About}.${keyof Catalogue[About] & string}` }[Subject];

export const EVENTS: ReadonlyMap<string, EventRule> = new Map(
  Object.entries(CATALOGUE).flatMap(([about, words]) =>
    Object.entries<EventRule>(words).map(([word, rule]) => [`${about}.${word}`, rule] as const),
  ),
);

export const EVENT_NAMES: readonly string[] = [...EVENTS.keys()];
