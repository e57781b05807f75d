/**
 * Determines which conditions planned work explains, and for how long. Any condition that is not recognized here causes
 * an alert, and so does one that outlasts its tolerance, because the work has then stalled or been forgotten.
 */
import type { State } from '#src/api/state-condition.ts';
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { isPowerDrill } from '#src/cluster/ledger/directive-records.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { isCritical } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { conditionsOf } from './conditions.ts';

/** The facts about planned work that the status document lacks. */
export interface Intentions {
  /** After a clean stop of all nodes: the nodes that have not joined yet. Undefined once the start is over. */
  readonly starting: readonly string[] | undefined;
  /** Whether one of those nodes may run the service. */
  readonly mayRunOnLateNode: (service: string) => boolean;
  /** Whether an operator has stopped or disabled the service. */
  readonly isTurnedOff: (service: string) => boolean;
}

/** The time for something that ends automatically, such as a boot. */
export const TRANSITION_MS: Millis = 15 * 60_000;
/** The time for something that an operator ends, or that depends on the amount of data. */
const WORK_MS: Millis = 4 * 3_600_000;

interface Situation extends Intentions {
  readonly status: StatusDocument;
  readonly conditions: readonly Condition[];
  /** The nodes that are offline as planned. */
  readonly away: readonly string[];
}

export function toleranceOf(status: StatusDocument, intentions: Intentions): (one: Condition) => Millis {
  const conditions = conditionsOf(status);
  const hasFailed = conditions.some((one) =>
    hasCode(one, 'power.failed', 'power.overdue', 'fence.failed', 'view.write-failed', 'config.conflict'),
  );
  const starting = hasFailed ? undefined : intentions.starting;
  const away = status.nodes.flatMap((node) =>
    starting?.includes(node.name) === true || (isOffline(node, status) && absenceOf(node, status) > 0)
      ? node.name
      : [],
  );
  const situation = { ...intentions, starting, status, conditions, away };
  return (one) => {
    if (isWork(one, situation) || isSideEffect(one, situation)) return WORK_MS;
    if (isTransition(one, situation) || isStartOrStop(one, situation)) return TRANSITION_MS;
    if (!hasCode(one, 'redundancy.lost', 'redundancy.reduced')) return 0;
    const missing = status.nodes.filter(({ name }) => one.nodes?.includes(name));
    return Math.min(...missing.map((node) => absenceOf(node, status)));
  };
}

function isOffline({ name }: NodeStatus, { view }: StatusDocument): boolean {
  return view !== null && !view.members.includes(name);
}

/** How long the node may be offline or in standby. */
function absenceOf(node: NodeStatus, status: StatusDocument): Millis {
  const { standing, reboot, name } = node;
  if (reboot !== undefined && (reboot.failed !== null || reboot.reset !== undefined)) return 0;
  if (!isOffline(node, status)) return WORK_MS;
  if (isPowerDrill(reboot)) return TRANSITION_MS;
  if (standing === 'held')
    return conditionsOf(status).some((one) => hasCode(one, 'daemon.held') && one.node === name)
      ? TRANSITION_MS
      : 0;
  if (standing !== 'left' && standing !== 'never') return 0;
  return reboot === undefined ? WORK_MS : TRANSITION_MS;
}

/** Whether the condition states what an operator has requested. */
function isWork(one: Condition, { status, conditions, isTurnedOff }: Situation): boolean {
  const { service } = one;
  if (hasCode(one, 'service.down') && service !== undefined)
    return (
      isTurnedOff(service) ||
      conditions.some((wait) => hasCode(wait, 'service.dependency-off') && wait.service === service)
    );
  if (hasCode(one, 'reboot.pending', 'reboot.running'))
    return status.nodes.find(({ name }) => name === one.node)?.reboot?.reset === undefined;
  return (
    hasCode(one, 'cluster.locked', 'cluster.maintenance', 'service.dependency-off') ||
    hasCode(one, 'service.unmanaged', 'service.frozen') ||
    hasCode(one, 'node.standby', 'standby.draining', 'return.pending', 'reboot.rolling', 'drill.running')
  );
}

/** Whether the condition follows from an absent node, a standby, a resync or a running command. */
function isSideEffect(one: State, { status, conditions, away }: Situation): boolean {
  if (isCritical(one)) return false;
  const { operations = [], nodes } = status;
  const kinds = operations.map(({ kind }) => kind);
  if (hasCode(one, 'failover.not-ready', 'failover.unknown')) {
    const isReduced = away.length > 0 || nodes.some(({ standby }) => standby !== undefined);
    if (hasCode(one, 'failover.unknown') && kinds.includes('storage') && conditions.some(isReplication))
      return true;
    const isAboutData = one.causes?.every(({ kind }) => kind === 'data') === true;
    return isReduced || (isAboutData && conditions.some((other) => isResync(other, status)));
  }
  if (hasCode(one, 'service.yielded'))
    return away.length > 0 || nodes.some(({ standby }) => standby !== undefined);
  // A node that has been updated first may offer more CPU features than the node whose turn it is.
  if (hasCode(one, 'migration.cpu-differs')) return nodes.some(({ standby }) => standby !== undefined);
  // A return is retried, and its node may have just booted.
  if (hasCode(one, 'migration.unproven')) return conditions.some((wait) => hasCode(wait, 'return.pending'));
  if (isResync(one, status)) return true;
  if (one.area === 'cluster.xml') return kinds.includes('config-apply') || kinds.includes('node-change');
  if (hasCode(one, 'node.other-key', 'key.unusable') && kinds.includes('key-rotate')) return true;
  if (isReplication(one) && (away.length > 0 || kinds.includes('storage'))) return true;
  // A direct cable has no carrier while the host at its other end is off.
  if (hasCode(one, 'link.no-carrier') && away.length > 0) return true;
  return one.kind !== 'wait' && one.node !== undefined && away.includes(one.node);
}

function isReplication(one: Condition): boolean {
  return (
    hasCode(one, 'drbd.copy-unusable', 'drbd.disconnected', 'drbd.disk-unusable') ||
    (hasCode(one, 'resource.degraded') && one.drbd !== undefined)
  );
}

/** A resync is the only state of an unusable copy that has no remedy. */
function isResync(one: Condition, { degraded = [] }: StatusDocument): boolean {
  if (hasCode(one, 'drbd.copy-unusable')) return one.ends === undefined;
  return (
    hasCode(one, 'resource.degraded') &&
    degraded.some(({ resource, percent }) => resource === one.resource && percent !== null)
  );
}

function isTransition(one: Condition, { status, conditions }: Situation): boolean {
  if (hasCode(one, 'node.lost')) {
    const reboot = status.nodes.find(({ name }) => name === one.node)?.reboot;
    const hasFailed = conditions.some((wait) => hasCode(wait, 'fence.failed') && wait.node === one.node);
    return isPowerDrill(reboot) && reboot?.failed === null && !hasFailed;
  }
  // `drbdadm adjust` fails if it coincides with a migration, and is retried later. The copy remains usable.
  if (hasCode(one, 'resource.not-ready') && one.drbd !== undefined)
    return (
      status.readiness?.nodes.every(({ causes }) => causes.every(({ kind }) => kind !== 'data')) === true
    );
  // An operator may be editing cluster.xml.
  return hasCode(
    one,
    'service.in-transition',
    'shutdown.running',
    'config.file-newer',
    'config.file-differs',
  );
}

/** Whether the condition is a normal stage of starting or stopping the whole cluster. */
function isStartOrStop(
  one: Condition,
  { status, conditions, starting, mayRunOnLateNode }: Situation,
): boolean {
  if (one.kind === 'warning') return false;
  const { service } = one;
  if (service === undefined && starting !== undefined && starting.length > 0) return true;
  const isStopping =
    status.state === 'leaving' || conditions.some((wait) => hasCode(wait, 'shutdown.running'));
  if (isStopping && hasCode(one, 'view.missing', 'quorum.missing', 'quorum.lost')) return true;
  if (service === undefined || !hasCode(one, 'service.down', 'service.no-node')) return false;
  // A service that only waits for its turn has no wait of its own.
  const isQueued = conditions
    .filter((wait) => wait.kind === 'wait' && wait.severity === 'error' && wait.service === service)
    .every((wait) => hasCode(wait, 'service.no-node') && mayRunOnLateNode(service));
  return isStopping || (starting !== undefined && isQueued);
}
