/** The `systemd` type: a systemd unit that Picket starts and stops. */
import { type Millis, pause, readTextOrEmpty } from '#src/base/ports.ts';
import type {
  Agent,
  AgentTiming,
  AttributeSpec,
  MonitorResult,
  Operation,
  OperationResult,
} from '#src/config/agent.ts';
import { attribute, NAME } from './mapped/attribute-kinds.ts';
import { catchHostError, failed, resultOf } from './outcome-messages.ts';
import { removeShutdownOrdering, stopAfterPicket } from './shutdown-order.ts';
import { callSystemctl, systemctlReason } from './systemctl.ts';
import {
  awaitsAutoRestart,
  isCycling,
  judgeUnit,
  parseSpan,
  parseUnit,
  SHOWN,
  type UnitState,
} from './systemd-unit.ts';
import { mayBeUmbrella, umbrellaMembers, umbrellaProblem, umbrellaQuery } from './umbrella-unit.ts';
import { withJournal } from './unit-journal.ts';
import { isUnitName, permitPath, permitStart, revokePermit, updatePermit } from './unit-permit.ts';

const TIMING: AgentTiming = {
  startTimeout: 100_000,
  stopTimeout: 100_000,
  monitors: [{ depth: 0, interval: 10_000, timeout: 20_000 }],
};
/** Margin added to systemd's own timeout. */
const MARGIN_MS = 10_000;
/** systemd reports units of these types as active before their program has initialized. */
const UNCONFIRMED_TYPES = ['simple', 'exec', 'idle'];
/** How long the program of such a unit must keep running for its start to succeed. */
const SETTLE_MS: Millis = 1_000;
/** How long a start waits for `Restart=` to bring up a program that has exited. */
const AUTO_RESTART_MS: Millis = 15_000;
const QUERY_AFTER_FAILURE_MS: Millis = 2_000;
/** How old journal lines without an invocation ID may be to explain a failure that a monitor has found. */
const RECENT_MS: Millis = 30_000;

const ATTRIBUTES: readonly AttributeSpec[] = [NAME, attribute('unit', { unique: true, uniqueKey: fullName })];

export function createSystemdAgent(unitOf: (resource: Operation['resource']) => string = ownUnit): Agent {
  return {
    type: 'systemd',
    primary: 'name',
    attributes: ATTRIBUTES,
    openAttributes: false,
    timing: TIMING,
    unitOf,
    start: (operation) => catchHostError(() => start(operation, unitOf(operation.resource))),
    stop: (operation) => catchHostError(() => stop(operation, unitOf(operation.resource))),
    monitor: (operation) => monitor(operation, unitOf(operation.resource)),
    timingOf: async (operation) => timingOf(await show(operation, unitOf(operation.resource))),
  };
}

/**
 * Wraps an agent that checks a systemd unit in its own way, so that a restart of the unit, as in a package upgrade, is not
 * treated as a failure.
 */
export function toleratingRestarts(agent: Agent, unitOf = agent.unitOf): Agent {
  return {
    ...agent,
    async monitor(operation, depth) {
      const result = await agent.monitor(operation, depth);
      const unit = unitOf?.(operation.resource);
      const isDown = result.status === 'failed' || result.status === 'not-running';
      const isExpected = operation.periodic === true || operation.expected === true;
      if (!isDown || !isExpected || unit === undefined) return result;
      const state = await show(operation, unit);
      if (typeof state === 'string' || awaitsAutoRestart(state)) return result;
      if (isCycling(state) || state.ActiveState === 'activating') return restarting(operation, unit);
      // The restart may have finished since the first check.
      return state.ActiveState === 'active' ? agent.monitor(operation, depth) : result;
    },
  };
}

function restarting({ probe }: Operation, unit: string): MonitorResult {
  return { status: probe ? 'unknown' : 'degraded', reason: `systemd is stopping or restarting ${unit}` };
}

async function start(operation: Operation, unit: string): Promise<OperationResult> {
  const before = await show(operation, unit);
  if (typeof before === 'string') return failed(before);
  if (before.UnitFileState === 'enabled') {
    operation.log.warn(
      { unit },
      'the unit is enabled, so systemd starts it at boot; run "systemctl disable" on every node',
    );
  }
  const since = operation.ports.clock.wall();
  const result = await startUnit(operation, unit, before);
  if (result.ok || before.LoadState !== 'loaded' || operation.cancel.aborted) return result;
  const after = await show({ ...operation, timeout: QUERY_AFTER_FAILURE_MS }, unit);
  // If the start failed before the unit ran, for example because of a dependency, the last invocation is an older one.
  const isNew = typeof after !== 'string' && after.InvocationID !== before.InvocationID;
  const invocation = isNew ? after.InvocationID : undefined;
  return { ...result, reason: await withJournal(operation, { unit, invocation, since }, result.reason) };
}

async function startUnit(operation: Operation, unit: string, before: UnitState): Promise<OperationResult> {
  await permitStart(operation, unit);
  const outcome = await callSystemctl(operation, ['start', '--', unit]);
  const started = resultOf(outcome, () => systemctlReason(outcome, operation.timeout));
  if (!started.ok) return started;
  const state = await (UNCONFIRMED_TYPES.includes(before.Type ?? '') ? settle : show)(operation, unit);
  if (operation.cancel.aborted) return failed('canceled');
  // The start job has succeeded, so a slow query is left to the monitor.
  if (typeof state === 'string') return { ok: true };
  if (state === undefined || awaitsAutoRestart(state)) return failed(`${unit} exited after it was started`);
  const after = judgeState(operation, state);
  if (after.status === 'running') await stopAfterPicket(operation, unit);
  if (after.status === 'running' || after.status === 'degraded') return { ok: true };
  const oneshot = before.Type === 'oneshot' ? ' (a Type=oneshot unit needs RemainAfterExit=yes)' : '';
  return failed(
    `${unit} is not running after it was started${oneshot}${after.reason && `: ${after.reason}`}`,
  );
}

/**
 * Returns the state once the program has had time to fail, so that a planned move can still be undone. Returns undefined
 * if systemd keeps restarting the program.
 */
async function settle(operation: Operation, unit: string): Promise<UnitState | string | undefined> {
  const { clock } = operation.ports;
  const end = clock.now() + Math.min(AUTO_RESTART_MS, operation.timeout / 2);
  let previous = await show(operation, unit);
  for (;;) {
    await pause(clock, SETTLE_MS, operation.cancel);
    const state = await show(operation, unit);
    if (typeof state === 'string') return state;
    // A quick restart happens between two queries, and shows only in the PID.
    const isReplaced =
      typeof previous !== 'string' && Number(state.MainPID) > 0 && state.MainPID !== previous.MainPID;
    if (!isReplaced && !awaitsAutoRestart(state)) return state;
    if (clock.now() >= end || operation.cancel.aborted) return undefined;
    previous = state;
  }
}

/** Also stops any service that a socket, timer or path unit has triggered, because it would otherwise keep running. */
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
  const state = await show(operation, unit);
  // Recovery would cancel the `systemctl restart` of a package upgrade. If the unit stays down, the next monitor fails.
  const isExpected = operation.probe !== true || operation.expected === true;
  if (isExpected && typeof state !== 'string' && isCycling(state)) return restarting(operation, unit);
  const found = judgeState(operation, state);
  await updatePermit(operation, unit, found);
  if (operation.probe === true) return found;
  // This also covers a unit that an earlier release of Picket started.
  if (found.status === 'running') await stopAfterPicket(operation, unit);
  if (typeof state === 'string') return found;
  if (found.status === 'running' && mayBeUmbrella(unit, state.Type))
    return (await checkUmbrella(operation, unit)) ?? found;
  if (found.status !== 'not-running' && found.status !== 'failed') return found;
  const down = found.status === 'failed' ? found : ((await checkTriggered(operation, unit)) ?? found);
  if (operation.periodic !== true || state.LoadState !== 'loaded') return down;
  const reason = down.reason || `${unit} is inactive`;
  const run = { unit, invocation: state.InvocationID, since: operation.ports.clock.wall() - RECENT_MS };
  return { ...down, reason: await withJournal(operation, run, reason) };
}

/** An active umbrella unit proves nothing about its members, so the service must not be shown as healthy. */
async function checkUmbrella(operation: Operation, unit: string): Promise<MonitorResult | undefined> {
  const outcome = await callSystemctl(operation, umbrellaQuery(unit));
  const members = outcome.kind === 'exited' ? umbrellaMembers(outcome.stdout) : undefined;
  if (members === undefined) return undefined;
  // Only the units that Picket has started, and therefore monitors, have a permit.
  const { runDirectory, ports } = operation;
  const permits = await Promise.all(
    members.map((member) => ports.files.stat(permitPath(runDirectory, member)).catch(() => undefined)),
  );
  const problem = umbrellaProblem(unit, members, (member) => permits[members.indexOf(member)] !== undefined);
  return problem && { status: 'degraded', reason: `${problem.message}; ${problem.hint}` };
}

async function checkTriggered(operation: Operation, unit: string): Promise<MonitorResult | undefined> {
  for (const triggered of await triggeredBy(operation, unit))
    if ((await judge(operation, triggered)).status !== 'not-running')
      return { status: 'failed', reason: `${unit} is inactive, but ${triggered} may still be running` };
  return undefined;
}

async function triggeredBy(operation: Operation, unit: string): Promise<readonly string[]> {
  if (!/\.(?:socket|timer|path|automount)$/.test(unit)) return [];
  const state = await show(operation, unit);
  // If the query fails, assume systemd's default, which is the service of the same name.
  if (typeof state === 'string') return [unit.replace(/\.\w+$/, '.service')];
  return state.Triggers?.split(' ').filter(isUnitName) ?? [];
}

async function stopUnit(operation: Operation, unit: string): Promise<OperationResult> {
  // The permit is revoked first, so that no queued job, socket, timer or path unit can restart the unit.
  await revokePermit(operation, unit);
  await removeShutdownOrdering(operation, unit);
  const outcome = await callSystemctl(operation, ['stop', '--', unit]);
  const after = await judge(operation, unit);
  // This applies even if the call failed, because a unit that does not exist is not running.
  if (after.status === 'not-running') return { ok: true };
  const succeeded = outcome.kind === 'exited' && outcome.code === 0;
  const reason = succeeded
    ? `${unit} is still running: ${after.reason || after.status}`
    : systemctlReason(outcome, operation.timeout);
  return { ok: false, reason, timedOut: outcome.kind === 'timed-out' };
}

async function judge(operation: Operation, unit: string): Promise<MonitorResult> {
  return judgeState(operation, await show(operation, unit));
}

function judgeState(operation: Operation, state: UnitState | string): MonitorResult {
  return typeof state === 'string' ? { status: 'unknown', reason: state } : judgeUnit(state, operation.probe);
}

/** Returns the state of the unit, or an error message. */
async function show(operation: Operation, unit: string): Promise<UnitState | string> {
  if (!isUnitName(unit)) return `"${unit}" is not a valid unit name`;
  const outcome = await callSystemctl(operation, ['show', `--property=${SHOWN.join(',')}`, '--', unit]);
  const state = outcome.kind === 'exited' && outcome.code === 0 ? parseUnit(outcome.stdout) : undefined;
  return state === undefined ? systemctlReason(outcome, operation.timeout) : withTaskCount(operation, state);
}

/** Without task accounting, systemd has no process count, so it is read from the unit's control group. */
async function withTaskCount({ ports }: Operation, state: UnitState): Promise<UnitState> {
  const group = state.ControlGroup ?? '';
  if (group === '' || Number(state.TasksCurrent) < 2 ** 31) return state;
  for (const hierarchy of ['', '/systemd', '/unified']) {
    const lines =
      (await readTextOrEmpty(ports.files, `/sys/fs/cgroup${hierarchy}${group}/cgroup.procs`)).split('\n')
        .length - 1;
    if (lines > 0) return { ...state, TasksCurrent: String(lines) };
  }
  return state;
}

function timingOf(state: UnitState | string): AgentTiming {
  if (typeof state === 'string') return TIMING;
  const limit = (text: string | undefined, otherwise: Millis): Millis => {
    const own = parseSpan(text);
    return own === undefined || own === 0 ? otherwise : own + MARGIN_MS;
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
