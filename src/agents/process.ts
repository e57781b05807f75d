/**
 * The `process` type: starts and supervises a program that has no agent of its own. The program runs in its own process
 * group and outlives the daemon. It is stopped only when the whole group has exited.
 */
import { attribute } from '#src/agents/mapped/attribute-kinds.ts';
import { durationText } from '#src/base/elapsed-time.ts';
import { type Clock, errorMessage, type Millis, type ProcessId, pause } from '#src/base/ports.ts';
import type {
  Agent,
  AgentTiming,
  AttributeSpec,
  MonitorResult,
  Operation,
  OperationResult,
} from '#src/config/agent.ts';
import { durationOf } from './attributes.ts';
import { catchHostError, failed } from './outcome-messages.ts';
import { CHECK_TIMEOUT_MS, processEnvironment, runCheck, untilHealthy } from './process-check.ts';
import { lastOutput, logPath, type ProcessLog, prepareLog } from './process-log.ts';
import { processDirectory, readRecord, recordedCommand, recordPath } from './process-record.ts';

/** The start fails if the program exits within this time. */
const SETTLE_MS = 20;
/** Time allowed for the group to exit after SIGKILL. */
const KILL_WAIT_MS = 5_000;
const START_TIMEOUT_MS = 20_000;
const STOP_TIMEOUT_MS = 20_000;
const RECORD_AGAIN_MS: Millis = 20;

const TIMING: AgentTiming = {
  startTimeout: START_TIMEOUT_MS,
  stopTimeout: STOP_TIMEOUT_MS + 2 * KILL_WAIT_MS,
  monitors: [{ depth: 0, interval: 5_000, timeout: CHECK_TIMEOUT_MS }],
};

interface Child {
  /** Describes how the program exited; undefined while it is running. */
  ended: string | undefined;
  exitCode?: number | undefined;
  readonly log: ProcessLog;
  readonly listeners: Set<() => void>;
}

/** The agent's only state is how its children exited, keyed by record path. */
export function createProcessAgent(): Agent {
  const children = new Map<string, Child>();
  return {
    type: 'process',
    attributes: PROCESS_ATTRIBUTES,
    openAttributes: false,
    timing: TIMING,
    start: (operation) => catchHostError(() => start(operation, children)),
    stop: (operation) => catchHostError(() => stop(operation, children)),
    monitor: (operation) => monitor(operation, children),
    watch: (operation, changed) => watch(children.get(recordPath(operation)), changed),
    timingOf: async (operation) => timingOf(operation),
  };
}

async function start(operation: Operation, children: Map<string, Child>): Promise<OperationResult> {
  const { clock, commands, files } = operation.ports;
  const end = clock.now() + operation.timeout;
  const command = operation.resource.attributes['command'];
  if (command === undefined) return failed('attribute "command" is missing');
  const old = await readRecord(operation);
  if (old !== undefined && commands.alive(old))
    return untilHealthy(operation, () => commands.alive(old), end);
  if (old !== undefined && !(await terminateGroup(operation, old, KILL_WAIT_MS))) {
    return failed(`cannot kill the processes from the previous run (group ${old.pid})`);
  }
  if (operation.cancel.aborted) return failed('canceled');
  await files.makeDirectory(processDirectory(operation), 0o755);
  const log = await prepareLog(operation);
  const child: Child = { ended: undefined, log, listeners: new Set() };
  const { cwd } = operation.resource.attributes;
  const early = new AbortController();
  const process = await commands.launch(
    {
      ...recordedCommand(recordPath(operation), command),
      env: processEnvironment(operation),
      log: log.path,
      ...(cwd === undefined ? {} : { cwd }),
    },
    (how, code) => {
      child.ended = how;
      child.exitCode = code;
      early.abort();
      for (const listener of [...child.listeners]) listener();
    },
  );
  children.set(recordPath(operation), child);
  await pause(clock, Math.min(SETTLE_MS, operation.timeout), early.signal);
  // A loaded host may be slow to launch the program, and a monitor would report it as stopped without its record.
  while (child.ended === undefined && clock.now() < end && (await readRecord(operation)) === undefined)
    await pause(clock, RECORD_AGAIN_MS, early.signal);
  if (child.ended === undefined && (await readRecord(operation)) === undefined) {
    // The process may be blocked on its working directory, and could start later while it also runs on another node.
    commands.signalGroup(process, 'SIGKILL');
    return failed(
      `the program did not start${cwd === undefined ? '' : `; check that the storage for ${cwd} is responding`}`,
    );
  }
  const isAlive = (): boolean => child.ended === undefined && commands.alive(process);
  if (isAlive()) {
    const result = await untilHealthy(operation, isAlive, end);
    if (result.ok || isAlive()) return result;
  }
  return failed(await explainEarlyExit(operation, child, await lastOutput(operation, log)));
}

/** Waits for the exit notification, which may lag behind the exit itself. */
async function exitReported({ ports }: Operation, child: Child): Promise<void> {
  await becomes(ports.clock, 500, () => child.ended !== undefined);
}

async function explainEarlyExit(operation: Operation, child: Child, output: string): Promise<string> {
  await exitReported(operation, child);
  const hint = child.exitCode === 0 ? ' (it must stay in the foreground)' : '';
  return `the program exited immediately, ${child.ended ?? 'cause unknown'}${hint}: ${output || `see ${logPath(operation)}`}`;
}

async function stop(operation: Operation, children: Map<string, Child>): Promise<OperationResult> {
  const process = await readRecord(operation);
  if (process !== undefined) {
    const gracePeriod = durationOf(operation.resource.attributes, 'stop_timeout', STOP_TIMEOUT_MS);
    const gone = await terminateGroup(
      operation,
      process,
      Math.min(gracePeriod, operation.timeout - KILL_WAIT_MS),
    );
    if (!gone) {
      const reason = `processes of group ${process.pid} still exist ${durationText(KILL_WAIT_MS)} after SIGKILL`;
      return { ok: false, timedOut: true, reason };
    }
  }
  children.delete(recordPath(operation));
  await operation.ports.files.remove(recordPath(operation)).catch((error: unknown) => {
    // A leftover record is harmless, because it cannot match a later process.
    operation.log.debug({ reason: errorMessage(error) }, 'cannot remove the record of a stopped program');
  });
  return { ok: true };
}

/** Sends SIGTERM, then SIGKILL after the grace period. Returns whether the group exited. Cannot be canceled. */
async function terminateGroup(
  operation: Operation,
  process: ProcessId,
  gracePeriod: Millis,
): Promise<boolean> {
  const { clock, commands } = operation.ports;
  const gone = (): boolean => !commands.groupAlive(process);
  if (gone()) return true;
  commands.signalGroup(process, 'SIGTERM');
  if (await becomes(clock, Math.max(gracePeriod, 0), gone)) return true;
  commands.signalGroup(process, 'SIGKILL');
  return becomes(clock, KILL_WAIT_MS, gone);
}

async function monitor(operation: Operation, children: Map<string, Child>): Promise<MonitorResult> {
  const { commands } = operation.ports;
  let process: ProcessId | undefined;
  try {
    process = await readRecord(operation);
  } catch (error) {
    return { status: 'unknown', reason: errorMessage(error) };
  }
  if (process === undefined) return { status: 'not-running', reason: '' };
  if (!commands.alive(process)) return explainExit(operation, process, children.get(recordPath(operation)));
  const { check } = operation.resource.attributes;
  return check === undefined
    ? { status: 'running', reason: '' }
    : runCheck(operation, check, operation.timeout);
}

async function explainExit(
  operation: Operation,
  process: ProcessId,
  child: Child | undefined,
): Promise<MonitorResult> {
  const hasSurvivors = operation.ports.commands.groupAlive(process);
  if (child !== undefined) await exitReported(operation, child);
  const how = child?.ended ? `, ${child.ended}` : '';
  // Without the process ID, the reasons of repeated failures are equal, and status shows them once.
  const ended = `the program exited${how}`;
  if (hasSurvivors)
    return { status: 'failed', reason: `${ended}, but other processes in its group are still running` };
  const output = child === undefined ? '' : await lastOutput(operation, child.log);
  return { status: 'not-running', reason: output === '' ? ended : `${ended}: ${output}` };
}

function watch(child: Child | undefined, changed: () => void): () => void {
  if (child === undefined) return () => {};
  if (child.ended !== undefined) changed();
  child.listeners.add(changed);
  return () => child.listeners.delete(changed);
}

function timingOf(operation: Operation): AgentTiming {
  const { attributes } = operation.resource;
  return {
    startTimeout: durationOf(attributes, 'start_timeout', START_TIMEOUT_MS),
    stopTimeout: durationOf(attributes, 'stop_timeout', STOP_TIMEOUT_MS) + 2 * KILL_WAIT_MS,
    monitors: TIMING.monitors,
  };
}

/** Polls `holds` at increasing intervals (10 to 200 ms). Returns false if it is not true after `within` ms. */
async function becomes(clock: Clock, within: Millis, holds: () => boolean): Promise<boolean> {
  const end = clock.now() + within;
  for (let wait = 10; ; wait = Math.min(wait * 1.5, 200)) {
    if (holds()) return true;
    const left = end - clock.now();
    if (left <= 0) return false;
    await pause(clock, Math.min(wait, left));
  }
}

const PROCESS_ATTRIBUTES: readonly AttributeSpec[] = [
  attribute('command', { required: true }),
  attribute('cwd', { type: 'path' }),
  attribute('env'),
  attribute('check'),
  attribute('log', { type: 'path' }),
  attribute('start_timeout', { type: 'duration', default: '20s' }),
  attribute('stop_timeout', { type: 'duration', default: '20s' }),
];
