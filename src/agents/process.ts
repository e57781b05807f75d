/**
 * The `process` type: starts a program and supervises it, for services that bring no agent of their own. The program
 * runs in its own process group and outlives the daemon; stopped means that nobody of the group is left.
 */

import { type Clock, errorMessage, type Millis, type ProcessId, pause } from '#src/host/ports.ts';
import type {
  Agent,
  AgentTiming,
  AttributeSpec,
  MonitorResult,
  Operation,
  OperationResult,
} from './agent.ts';
import { durationOf, durationText } from './attributes.ts';
import { failed, failedByHost } from './outcome-messages.ts';
import { CHECK_TIMEOUT_MS, processEnvironment, runCheck, untilHealthy } from './process-check.ts';
import { lastOutput, logPath, type ProcessLog, prepareLog } from './process-log.ts';
import { processFolder, readRecord, recordedCommand, recordPath } from './process-record.ts';

/** A program that ends within this time of its start did not start. */
const SETTLE_MS = 20;
/** From KILL until the group must be gone. */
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
  /** How the program ended, in words; undefined while it runs. */
  ended: string | undefined;
  exitCode?: number | undefined;
  readonly log: ProcessLog;
  readonly listeners: Set<() => void>;
}

/** An agent remembers how the programs it started ended, by their record's path; otherwise it has no state. */
export function createProcessAgent(): Agent {
  const children = new Map<string, Child>();
  return {
    type: 'process',
    aliases: [],
    summary: 'Runs a program and supervises it. Needs nothing installed.',
    attributes: PROCESS_ATTRIBUTES,
    openAttributes: false,
    timing: TIMING,
    start: (operation) => failedByHost(() => start(operation, children)),
    stop: (operation) => failedByHost(() => stop(operation, children)),
    monitor: (operation) => monitor(operation, children),
    watch: (operation, changed) => watch(children.get(recordPath(operation)), changed),
    timingOf: async (operation) => timingOf(operation),
  };
}

async function start(operation: Operation, children: Map<string, Child>): Promise<OperationResult> {
  const { clock, commands, files } = operation.ports;
  const end = clock.now() + operation.timeout;
  const command = operation.resource.attributes['command'];
  if (command === undefined) return failed('the attribute command is missing');
  const old = await readRecord(operation);
  if (old !== undefined && commands.alive(old))
    return untilHealthy(operation, () => commands.alive(old), end);
  if (old !== undefined && !(await endGroup(operation, old, KILL_WAIT_MS))) {
    return failed(`processes of the last run (group ${old.pid}) can't be killed`);
  }
  if (operation.cancel.aborted) return failed('cancelled');
  await files.makeFolder(processFolder(operation), 0o755);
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
  // A host under load may take longer to begin the program, and without its record a look would call it stopped.
  while (child.ended === undefined && clock.now() < end && (await readRecord(operation)) === undefined)
    await pause(clock, RECORD_AGAIN_MS, early.signal);
  if (child.ended === undefined && (await readRecord(operation)) === undefined) {
    // It may still wait for its folder, and would begin whenever that answers: perhaps beside the same program elsewhere.
    commands.signalGroup(process, 'SIGKILL');
    const { cwd } = operation.resource.attributes;
    return failed(
      `the program did not begin${cwd === undefined ? '' : `: does the storage of ${cwd} answer?`}`,
    );
  }
  if (child.ended === undefined && commands.alive(process)) {
    const result = await untilHealthy(
      operation,
      () => child.ended === undefined && commands.alive(process),
      end,
    );
    if (result.ok || child.ended === undefined) return result;
  }
  return failed(await whyEnded(operation, child, await lastOutput(operation, log)));
}

async function whyEnded(operation: Operation, child: Child, words: string): Promise<string> {
  // The news of the end may lag behind the end itself.
  await becomes(operation.ports.clock, 500, () => child.ended !== undefined);
  const hint = child.exitCode === 0 ? ' (it must stay in the foreground)' : '';
  return `the program ended at once, ${child.ended ?? 'unknown how'}${hint}: ${words || `see ${logPath(operation)}`}`;
}

async function stop(operation: Operation, children: Map<string, Child>): Promise<OperationResult> {
  const process = await readRecord(operation);
  if (process !== undefined) {
    const patience = durationOf(operation.resource.attributes, 'stop_timeout', STOP_TIMEOUT_MS);
    const gone = await endGroup(operation, process, Math.min(patience, operation.timeout - KILL_WAIT_MS));
    if (!gone) {
      const reason = `processes of group ${process.pid} are still there ${durationText(KILL_WAIT_MS)} after SIGKILL`;
      return { ok: false, timedOut: true, reason };
    }
  }
  children.delete(recordPath(operation));
  await operation.ports.files.remove(recordPath(operation)).catch((error: unknown) => {
    // The record names a process that is gone, and no later one can be taken for it.
    operation.log.debug({ reason: errorMessage(error) }, 'cannot remove the record of a stopped program');
  });
  return { ok: true };
}

/** TERM, after `patience` ms KILL; true when the whole group is gone. Not cut short by a cancellation. */
async function endGroup(operation: Operation, process: ProcessId, patience: Millis): Promise<boolean> {
  const { clock, commands } = operation.ports;
  const gone = (): boolean => !commands.groupAlive(process);
  if (gone()) return true;
  commands.signalGroup(process, 'SIGTERM');
  if (await becomes(clock, Math.max(patience, 0), gone)) return true;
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
  const child = children.get(recordPath(operation));
  const how = child?.ended ? `, ${child.ended}` : '';
  // Without the process ID, the reasons of repeated failures are equal, and status shows them once.
  const ended = `the program ended${how}`;
  if (!commands.groupAlive(process)) {
    const words = child === undefined ? '' : await lastOutput(operation, child.log);
    return { status: 'not-running', reason: words === '' ? ended : `${ended}: ${words}` };
  }
  if (!commands.alive(process)) {
    return { status: 'failed', reason: `${ended}, but others of its process group are left` };
  }
  const { check } = operation.resource.attributes;
  const why = check === undefined ? undefined : await runCheck(operation, check, operation.timeout);
  return why === undefined ? { status: 'running', reason: '' } : { status: 'failed', reason: why };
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

/** Asks `holds` at growing intervals (10 .. 200 ms) until it is true; false when `within` ms passed first. */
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
  spec('command', 'string', 'A line for /bin/sh. What it runs must stay in the foreground.', {
    required: true,
  }),
  spec('cwd', 'path', 'The folder in which command and check run.'),
  spec('env', 'string', 'Variables for command and check: NAME=VALUE, separated by blanks.'),
  spec('check', 'string', 'A line for /bin/sh; exit code 0 means healthy. A start waits for it.'),
  spec('log', 'path', 'Output is appended to this file; without it RUNFOLDER/process/SERVICE.NAME.log.'),
  spec('start_timeout', 'duration', 'With check: how long it may take to become healthy.', {
    default: '20s',
  }),
  spec('stop_timeout', 'duration', 'From SIGTERM to SIGKILL.', { default: '20s' }),
];

function spec(
  name: string,
  type: AttributeSpec['type'],
  doc: string,
  rest: { readonly required?: boolean; readonly default?: string } = {},
): AttributeSpec {
  return {
    name,
    type,
    doc,
    required: rest.required ?? false,
    default: rest.default,
    unique: false,
    secret: false,
  };
}
