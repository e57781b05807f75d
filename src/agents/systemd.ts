/** The `systemd` type: a unit that systemd starts and stops when Picket orders it. */
import type { Millis } from '#src/host/ports.ts';
import type {
  Agent,
  AgentTiming,
  AttributeSpec,
  MonitorResult,
  Operation,
  OperationResult,
} from './agent.ts';
import { attribute } from './mapped/attribute-kinds.ts';
import { failed, failedByHost } from './outcome-messages.ts';
import { stopAfterPicket, stopAtOnce } from './shutdown-order.ts';
import { callSystemctl, systemctlReason } from './systemctl.ts';
import { judgeUnit, parseSpan, parseUnit, SHOWN, type UnitState } from './systemd-unit.ts';
import { isUnitName, permitStart, revokePermit, updatePermit } from './unit-permit.ts';

const TIMING: AgentTiming = {
  startTimeout: 100_000,
  stopTimeout: 100_000,
  monitors: [{ depth: 0, interval: 10_000, timeout: 20_000 }],
};
/** Time from systemd's own limit to Picket's. */
const ROOM_MS = 10_000;

const ATTRIBUTES: readonly AttributeSpec[] = [
  attribute('name', 'Its name; the unit as well, unless `unit` says otherwise.', { required: true }),
  attribute('unit', 'The unit, e.g. `nginx` or `backup.timer`; without a suffix it is a .service.', {
    unique: true,
    uniqueKey: fullName,
  }),
];

export function createSystemdAgent(unitOf: (resource: Operation['resource']) => string = ownUnit): Agent {
  return {
    type: 'systemd',
    aliases: [],
    primary: 'name',
    summary: 'A unit of systemd. It must not be enabled there, else every node starts it at boot.',
    attributes: ATTRIBUTES,
    openAttributes: false,
    timing: TIMING,
    unitOf,
    start: (operation) => failedByHost(() => start(operation, unitOf(operation.resource))),
    stop: (operation) => failedByHost(() => stop(operation, unitOf(operation.resource))),
    monitor: (operation) => monitor(operation, unitOf(operation.resource)),
    timingOf: async (operation) => timingOf(await show(operation, unitOf(operation.resource))),
  };
}

async function start(operation: Operation, unit: string): Promise<OperationResult> {
  const before = await show(operation, unit);
  if (typeof before === 'string') return failed(before);
  if (before.UnitFileState === 'enabled') {
    operation.log.warn(
      { unit },
      'systemd starts this unit at boot on its own; run "systemctl disable" on every node',
    );
  }
  await permitStart(operation, unit);
  const outcome = await callSystemctl(operation, ['start', '--', unit]);
  if (outcome.kind !== 'exited' || outcome.code !== 0) {
    const reason = systemctlReason(outcome, operation.timeout);
    return { ok: false, reason, timedOut: outcome.kind === 'timed-out' };
  }
  const after = await judge(operation, unit);
  if (after.status === 'running') await stopAfterPicket(operation, unit);
  if (after.status === 'running' || after.status === 'degraded') return { ok: true };
  const oneshot = before.Type === 'oneshot' ? ' (a unit of Type=oneshot needs RemainAfterExit=yes)' : '';
  return failed(`${unit} does not run after its start${oneshot}${after.reason && `: ${after.reason}`}`);
}

/** A service that a socket, timer or path unit has started would keep running after the move to another node. */
async function stop(operation: Operation, unit: string): Promise<OperationResult> {
  const result = await stopUnit(operation, unit);
  if (!result.ok) return result;
  for (const triggered of await triggeredBy(operation, unit)) {
    const stopped = await stopUnit(operation, triggered);
    if (!stopped.ok) return stopped;
  }
  return result;
}

async function monitor(operation: Operation, unit: string): Promise<MonitorResult> {
  const found = await judge(operation, unit);
  await updatePermit(operation, unit, found);
  if (operation.probe === true) return found;
  // Also for a unit that an earlier version of Picket has started.
  if (found.status === 'running') await stopAfterPicket(operation, unit);
  if (found.status !== 'not-running') return found;
  for (const triggered of await triggeredBy(operation, unit))
    if ((await judge(operation, triggered)).status !== 'not-running')
      return { status: 'failed', reason: `${unit} is inactive, but ${triggered} may still be running` };
  return found;
}

async function triggeredBy(operation: Operation, unit: string): Promise<readonly string[]> {
  if (!/\.(?:socket|timer|path|automount)$/.test(unit)) return [];
  const state = await show(operation, unit);
  // Without an answer, the default of systemd applies: the service of the same name.
  if (typeof state === 'string') return [unit.replace(/\.\w+$/, '.service')];
  return state.Triggers?.split(' ').filter(isUnitName) ?? [];
}

async function stopUnit(operation: Operation, unit: string): Promise<OperationResult> {
  // The permit goes first, so that no queued job, socket, timer or path unit can start the unit again.
  await revokePermit(operation, unit);
  await stopAtOnce(operation, unit);
  const outcome = await callSystemctl(operation, ['stop', '--', unit]);
  const after = await judge(operation, unit);
  // Also when the call failed: a unit that systemd has never heard of does not run.
  if (after.status === 'not-running') return { ok: true };
  const calm = outcome.kind === 'exited' && outcome.code === 0;
  const reason = calm
    ? `${unit} still runs: ${after.reason || after.status}`
    : systemctlReason(outcome, operation.timeout);
  return { ok: false, reason, timedOut: outcome.kind === 'timed-out' };
}

async function judge(operation: Operation, unit: string): Promise<MonitorResult> {
  const state = await show(operation, unit);
  return typeof state === 'string' ? { status: 'unknown', reason: state } : judgeUnit(state, operation.probe);
}

/** State of the unit; a string says why there is none. */
async function show(operation: Operation, unit: string): Promise<UnitState | string> {
  if (!isUnitName(unit)) return `"${unit}" is no name of a unit`;
  const outcome = await callSystemctl(operation, ['show', `--property=${SHOWN.join(',')}`, '--', unit]);
  const state = outcome.kind === 'exited' && outcome.code === 0 ? parseUnit(outcome.stdout) : undefined;
  return state === undefined ? systemctlReason(outcome, operation.timeout) : counted(operation, state);
}

/** Without accounting systemd does not know how many processes a unit has; its control group does. */
async function counted({ ports }: Operation, state: UnitState): Promise<UnitState> {
  const group = state.ControlGroup ?? '';
  if (group === '' || Number(state.TasksCurrent) < 2 ** 31) return state;
  for (const hierarchy of ['', '/systemd', '/unified']) {
    const text = await ports.files
      .read(`/sys/fs/cgroup${hierarchy}${group}/cgroup.procs`)
      .catch(() => undefined);
    const lines = new TextDecoder().decode(text).split('\n').length - 1;
    if (lines > 0) return { ...state, TasksCurrent: String(lines) };
  }
  return state;
}

function timingOf(state: UnitState | string): AgentTiming {
  if (typeof state === 'string') return TIMING;
  const limit = (text: string | undefined, otherwise: Millis): Millis => {
    const own = parseSpan(text);
    return own === undefined || own === 0 ? otherwise : own + ROOM_MS;
  };
  return {
    startTimeout: limit(state.TimeoutStartUSec, TIMING.startTimeout),
    stopTimeout: limit(state.TimeoutStopUSec, TIMING.stopTimeout),
    monitors: TIMING.monitors,
  };
}

function ownUnit(resource: Operation['resource']): string {
  return fullName(resource.attributes['unit']?.trim() || resource.name);
}

function fullName(unit: string): string {
  return /\.(?:service|socket|timer|target|path|mount|automount|swap|slice|scope)$/.test(unit)
    ? unit
    : `${unit}.service`;
}
