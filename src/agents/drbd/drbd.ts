/**
 * The `drbd` type: a replicated device that is Primary where its service runs. A start promotes it and a stop demotes
 * it. The device stays up and keeps replicating on every node that may run the service.
 */
import { formatDuration } from '#src/base/duration.ts';
import { pause } from '#src/base/ports.ts';
import { loadModule } from '#src/conditions/kernel-modules.ts';
import type {
  Agent,
  AgentTiming,
  MonitorResult,
  Operation,
  OperationResult,
  Unready,
} from '#src/config/agent.ts';
import { copyFault, faultOf, replicaState, unready } from '#src/drbd/condition.ts';
import { createHistoryCheck } from '#src/drbd/kernel-log.ts';
import { createDrbdWatch, type DrbdWatch } from '#src/drbd/watch.ts';
import { agentEnvironment } from '../environment.ts';
import { attribute, wrong } from '../mapped/attribute-kinds.ts';
import { demote, isShared, promote, resourceOf, share, takeDown, toolsFor } from './role.ts';

const TIMING: AgentTiming = {
  // DRBD waits up to 60 s for the fence-peer handler and cannot be interrupted.
  startTimeout: 90_000,
  stopTimeout: 30_000,
  monitors: [{ depth: 0, interval: 10_000, timeout: 10_000 }],
};

const ATTRIBUTES: Agent['attributes'] = [
  attribute('name', { required: true }),
  attribute('resource', { required: true, unique: true }),
  attribute('wait_connect', { type: 'duration', default: '5s' }),
  attribute('shared', { type: 'boolean', default: 'no' }),
];

type Change = (operation: Operation) => Promise<OperationResult>;

/** All resources share one DRBD event listener. */
export function createDrbdAgent(): Agent {
  let watch: DrbdWatch | undefined;
  const isUnproven = createHistoryCheck();
  /** The reason for each resource whose backing disk was held during its last restore. */
  const held = new Map<string, string>();
  /** The cause and the remedy, if the last restore could not load the kernel module. */
  let noModule: string | undefined;
  /** Whether the last query of a readiness check timed out. */
  let isBlocked = false;

  /** Returns the shared watch. Its commands cannot be canceled, so starts and stops run their own commands. */
  function watching(operation: Operation): DrbdWatch {
    const { PATH = '', LC_ALL = '' } = agentEnvironment(operation);
    const { ports, log } = operation;
    watch ??= createDrbdWatch(ports, toolsFor({ ...operation, cancel: NEVER }), { PATH, LC_ALL }, log);
    return watch;
  }

  /** DRBD's event can arrive after the command has returned, and the next probe must not see the previous state. */
  function invalidating(change: Change): Change {
    return (operation) => change(operation).finally(() => watch?.invalidate(resourceOf(operation)));
  }

  /** Returns a problem instead of timing out, because a configured monitor timeout would stop everything that uses the device. */
  async function queryWithTimeout(operation: Operation): ReturnType<DrbdWatch['query']> {
    const { ports, timeout } = operation;
    const done = new AbortController();
    const problem = `DRBD did not respond within ${formatDuration(timeout)}`;
    const late = pause(ports.clock, timeout, done.signal).then(() => ({ problem }));
    const found = await Promise.race([watching(operation).query(resourceOf(operation)), late]);
    done.abort();
    return found;
  }

  async function monitor(operation: Operation): Promise<MonitorResult> {
    const name = resourceOf(operation);
    const found = await queryWithTimeout(operation);
    if (found !== undefined && 'problem' in found) {
      // A busy host is no reason to stop what runs on the device.
      const status = operation.probe === true ? 'unknown' : 'degraded';
      return { status, reason: found.problem, notInstalled: found.missing === true };
    }
    if (found?.role !== 'Primary') return { status: 'not-running', reason: '' };
    const fault = faultOf(found, watching(operation).pace(name));
    return fault === undefined
      ? { status: 'running', reason: '' }
      : { status: 'degraded', ...fault, reason: `DRBD ${name}: ${fault.reason}` };
  }

  async function restore(operation: Operation): Promise<OperationResult> {
    const name = resourceOf(operation);
    const tools = toolsFor(operation);
    // Each further attempt would leave a process behind that cannot be killed.
    const state = isBlocked ? await watching(operation).query(name) : undefined;
    if (state !== undefined && 'silent' in state)
      return { ok: false, reason: state.problem, timedOut: false };
    const failure = await tools.adjust(name);
    if (failure?.disk === 'held') held.set(name, failure.reason);
    else held.delete(name);
    noModule = failure?.noModule && `${failure.reason}; ${loadModule('drbd', operation.nodeName).text}`;
    // In a three-node cluster, usually only two hosts define the resource.
    return failure === undefined || failure.notDefined === true
      ? { ok: true }
      : { ok: false, reason: noModule ?? failure.reason, timedOut: false };
  }

  async function checkReadiness(operation: Operation): Promise<Unready> {
    const name = resourceOf(operation);
    const found = await watching(operation).query(name);
    isBlocked = found !== undefined && 'silent' in found;
    if (found !== undefined && !('problem' in found)) {
      let replica = replicaState(found);
      if (replica && (await isUnproven(found, watching(operation).timesStale(name), toolsFor(operation))))
        replica = { ...replica, unproven: true };
      const copy = copyFault(found);
      const holder = copy?.fault === 'diskless' ? held.get(name) : undefined;
      const areBothPrimary =
        found.role === 'Primary' && found.connections.some(({ peerRole }) => peerRole === 'Primary');
      return {
        ...unready(found, operation.nodeName),
        ...(replica && { replica }),
        ...(copy && { copy }),
        ...(copy && holder && { start: holder, move: holder, copy: { ...copy, isHeld: true } }),
        ...(areBothPrimary && !isShared(operation) && { handover: true }),
      };
    }
    const why =
      found === undefined
        ? (noModule ??
          held.get(name) ??
          `DRBD ${name} is down on ${operation.nodeName}; if it stays down, run drbdadm adjust ${name} there to see why`)
        : found.problem;
    return { start: why, move: why, down: found === undefined || found.missing === true };
  }

  return {
    type: 'drbd',
    aliases: [],
    attributes: ATTRIBUTES,
    openAttributes: false,
    review: ({ resource }) =>
      resource === undefined || /^[A-Za-z0-9_][A-Za-z0-9._-]*$/.test(resource)
        ? []
        : [
            wrong(
              'resource',
              `"${resource}" is not a valid DRBD resource name`,
              'list the names with drbdadm sh-resources',
            ),
          ],
    timing: TIMING,
    start: invalidating((operation) => promote(operation, watch?.query)),
    stop: invalidating(demote),
    monitor,
    watch: (operation, changed) => watching(operation).listen(resourceOf(operation), changed),
    share: invalidating(share),
    prerequisites: {
      restore: invalidating(restore),
      check: checkReadiness,
      takeDown: invalidating(takeDown),
      refresh: () => watch?.refresh(),
    },
  };
}

const NEVER = new AbortController().signal;
