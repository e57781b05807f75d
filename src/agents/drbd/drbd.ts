/**
 * The `drbd` type: a replicated device that is Primary where its service runs. A start promotes it and a stop demotes
 * it. The device stays up and keeps replicating on every node that may run the service.
 */
import { formatDuration } from '#src/base/duration.ts';
import { type DrbdState, waitAtMost } from '#src/base/ports.ts';
import { loadModule } from '#src/conditions/kernel-modules.ts';
import type {
  Agent,
  AgentTiming,
  MonitorResult,
  Operation,
  OperationResult,
  PrerequisiteState,
} from '#src/config/agent.ts';
import { copyFault, obstacleOf, replicaState } from '#src/drbd/condition.ts';
import { createHistoryCheck } from '#src/drbd/kernel-log.ts';
import { faultOf, STALLED_S } from '#src/drbd/wording.ts';
import { attribute, wrong } from '../mapped/attribute-kinds.ts';
import { demote, isShared, modelFor, promote, resourceOf, share, takeDown, toolsFor } from './role.ts';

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

/** DRBD's event can arrive after the command has returned, and the next probe must not see the previous state. */
function invalidating(change: Change): Change {
  return (operation) =>
    change(operation).finally(() => modelFor(operation).invalidate(resourceOf(operation)));
}

async function monitor(operation: Operation): Promise<MonitorResult> {
  const { ports, timeout } = operation;
  const [model, name] = [modelFor(operation), resourceOf(operation)];
  // A configured monitor timeout would stop everything that uses the device.
  const [found]: readonly DrbdState[] = (await waitAtMost(
    ports.clock,
    timeout,
    Promise.all([model.current(name)]),
  )) ?? [{ problem: `DRBD did not respond within ${formatDuration(timeout)}` }];
  if (found !== undefined && 'problem' in found) {
    // A busy host is no reason to stop what runs on the device.
    const status = operation.probe === true ? 'unknown' : 'degraded';
    return { status, reason: found.problem, notInstalled: found.missing === true };
  }
  if (found?.role !== 'Primary') return { status: 'not-running', reason: '' };
  const fault = faultOf(found, model.pace(name));
  return fault === undefined
    ? { status: 'running', reason: '' }
    : { status: 'degraded', ...fault, reason: `DRBD ${name}: ${fault.reason}` };
}

export function createDrbdAgent(): Agent {
  const isUnproven = createHistoryCheck();
  /** The reason for each resource whose backing disk was held during its last restore. */
  const held = new Map<string, string>();
  /** The cause and the remedy, if the last restore could not load the kernel module. */
  let noModule: string | undefined;

  async function restore(operation: Operation): Promise<OperationResult> {
    const [model, name] = [modelFor(operation), resourceOf(operation)];
    // `adjust` removes a resync from the queue of reporting/resyncs, which also repairs a queue that has stalled.
    const pace = model.pace(name);
    if (pace?.waits === true && pace.standsStill < STALLED_S) return { ok: true };
    // Each further attempt would leave a process behind that cannot be killed.
    const state = model.isBlocked() ? await model.fresh(name) : undefined;
    if (state !== undefined && 'silent' in state)
      return { ok: false, reason: state.problem, timedOut: false };
    const failure = await toolsFor(operation).adjust(name);
    if (failure?.disk === 'held') held.set(name, failure.reason);
    else held.delete(name);
    noModule = failure?.noModule && `${failure.reason}; ${loadModule('drbd', operation.nodeName).text}`;
    // In a three-node cluster, usually only two hosts define the resource.
    return failure === undefined || failure.notDefined === true
      ? { ok: true }
      : { ok: false, reason: noModule ?? failure.reason, timedOut: false };
  }

  async function check(operation: Operation): Promise<PrerequisiteState> {
    const [model, name] = [modelFor(operation), resourceOf(operation)];
    const found = await model.current(name);
    if (found === undefined)
      return { fault: { code: 'down', stops: 'start', cause: noModule ?? held.get(name) }, down: true };
    if ('problem' in found)
      return {
        fault: { code: 'unknown', stops: 'start', cause: found.problem },
        down: found.missing === true,
      };
    let replica = replicaState(found);
    if (replica && (await isUnproven(found, model.timesStale(name), toolsFor(operation))))
      replica = { ...replica, unproven: true };
    const fault = obstacleOf(found);
    const areBothPrimary =
      found.role === 'Primary' && found.connections.some(({ peerRole }) => peerRole === 'Primary');
    return {
      fault: fault?.code === 'diskless' ? { ...fault, cause: held.get(name) } : fault,
      replica,
      copy: copyFault(found),
      needsOperator: fault?.code === 'diskless' || fault?.code === 'client',
      handover: areBothPrimary && !isShared(operation),
    };
  }

  return {
    type: 'drbd',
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
    start: invalidating(promote),
    stop: invalidating(demote),
    monitor,
    watch: (operation, changed) => modelFor(operation).listen(resourceOf(operation), changed),
    share: invalidating(share),
    prerequisites: { restore: invalidating(restore), check, takeDown: invalidating(takeDown) },
  };
}
