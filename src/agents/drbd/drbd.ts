/**
 * The `drbd` type: a replicated device, Primary where its service runs. A start promotes it and a stop demotes it; the
 * device itself stays up on every node that may run the service, and goes on replicating.
 */
import { formatDuration } from '#src/config/duration.ts';
import { pause } from '#src/host/ports.ts';
import type { Agent, AgentTiming, MonitorResult, Operation, OperationResult, Unready } from '../agent.ts';
import { agentEnvironment } from '../environment.ts';
import { attribute, wrong } from '../mapped/attribute-kinds.ts';
import { faultOf, replicaState, unready } from './condition.ts';
import { demote, promote, resourceOf, share, takeDown, toolsFor } from './role.ts';
import { createDrbdWatch, type DrbdWatch } from './watch.ts';

const TIMING: AgentTiming = {
  // DRBD waits for the fence-peer handler, which has 60 s, and nothing interrupts that.
  startTimeout: 90_000,
  stopTimeout: 30_000,
  monitors: [{ depth: 0, interval: 10_000, timeout: 10_000 }],
};

const ATTRIBUTES: Agent['attributes'] = [
  attribute('name', 'Its name.', { required: true }),
  attribute('resource', "The resource's name in DRBD's configuration.", { required: true, unique: true }),
  attribute(
    'wait_connect',
    'How long a start waits for a peer that is not connected and not known to be off, before DRBD asks about it.',
    {
      type: 'duration',
      default: '5s',
    },
  ),
  attribute('shared', 'Whether all nodes are Primary for good, as beneath a cluster file system.', {
    type: 'boolean',
    default: 'no',
  }),
];

/** One agent follows DRBD once, however many resources there are. */
export function createDrbdAgent(): Agent {
  let watch: DrbdWatch | undefined;

  /** For looks only: what a start or a stop has begun is ended with it. */
  function watching(operation: Operation): DrbdWatch {
    const { PATH = '', LC_ALL = '' } = agentEnvironment(operation);
    const { ports, log } = operation;
    watch ??= createDrbdWatch(ports, toolsFor({ ...operation, cancel: NEVER }), { PATH, LC_ALL }, log);
    return watch;
  }

  /** One that comes to no end would count as a failure of the resource, and what runs on it would be stopped. */
  async function lookInTime(operation: Operation): ReturnType<DrbdWatch['look']> {
    const { ports, timeout } = operation;
    const done = new AbortController();
    const problem = `DRBD gave no answer within ${formatDuration(timeout)}`;
    const late = pause(ports.clock, timeout, done.signal).then(() => ({ problem }));
    const found = await Promise.race([watching(operation).look(resourceOf(operation)), late]);
    done.abort();
    return found;
  }

  async function monitor(operation: Operation): Promise<MonitorResult> {
    const name = resourceOf(operation);
    const found = await lookInTime(operation);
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
    const failure = await tools.adjust(name);
    // Of three hosts, mostly two have the resource.
    return failure === undefined || failure.notDefined === true
      ? { ok: true }
      : { ok: false, reason: failure.reason, timedOut: false };
  }

  async function look(operation: Operation): Promise<Unready> {
    const name = resourceOf(operation);
    const found = await watching(operation).look(name);
    if (found !== undefined && !('problem' in found)) {
      const replica = replicaState(found);
      return { ...unready(found, operation.nodeName), ...(replica && { replica }) };
    }
    const why =
      found === undefined ? `DRBD ${name} is not up here: drbdadm adjust ${name} says why` : found.problem;
    return { start: why, move: why, down: found === undefined || found.missing === true };
  }

  return {
    type: 'drbd',
    aliases: [],
    summary:
      'A device that DRBD replicates: Primary where the service runs, and on both nodes while a guest migrates.',
    attributes: ATTRIBUTES,
    openAttributes: false,
    review: ({ resource }) =>
      resource === undefined || /^[A-Za-z0-9_][A-Za-z0-9._-]*$/.test(resource)
        ? []
        : [wrong('resource', `"${resource}" can't be a resource of DRBD`, 'drbdadm sh-resources lists them')],
    timing: TIMING,
    start: (operation) => promote(operation, watch?.look),
    stop: demote,
    monitor,
    watch: (operation, changed) => watching(operation).listen(changed),
    share,
    groundwork: { restore, look, takeDown },
  };
}

const NEVER = new AbortController().signal;
