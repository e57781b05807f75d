/** Repeats the request of a change that proceeds one node at a time, and prints its progress and result. */

import type { ControlClient } from '#src/api/client.ts';
import { isControlError } from '#src/api/client-error.ts';
import type { StepResult } from '#src/api/types/rolling.ts';
import { formatDuration } from '#src/base/duration.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { createClock } from '#src/host/clock.ts';
import { rejoinTimeout } from '../nodes/restart-daemon-command.ts';
import { CliError } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print, printError, printJson } from '../shared/terminal.ts';

const POLL_MS: Millis = 300;
/** Shorter waits are normal and are not shown. */
const QUIET_MS: Millis = 3_000;

/** Returns the final result. `started` is true once a step has changed something. */
export async function runSteps<Result extends StepResult>(
  client: ControlClient,
  { json }: ChangeOptions,
  request: (started: boolean) => Promise<Result>,
): Promise<Partial<Result> & StepResult> {
  // The daemon may be restarting already.
  const { node = 'this node', timing } = (await client.status().catch(() => undefined)) ?? {};
  const timeout = rejoinTimeout(timing?.deadtime);
  const clock = createClock();
  const shown = new Set<string>();
  let started = false;
  for (let since = clock.now(); ; await pause(clock, POLL_MS)) {
    const result: Partial<Result> & StepResult = await request(started).catch(
      (error: unknown) => whileRestarting(error, node) as Result,
    );
    const { state, message, problems } = result;
    const unfinished = started ? ['the change is unfinished. Fix the cause, and run the command again'] : [];
    if (state === 'refused') return { ...result, problems: [...problems, ...unfinished] };
    if (state === 'done' || state === 'planned') return result;
    started ||= state === 'progress';
    // A repeated step is no progress, so it must not extend the timeout.
    if (!shown.has(message) && (state === 'progress' || clock.now() - since > QUIET_MS)) {
      shown.add(message);
      if (state === 'progress') since = clock.now();
      if (json !== true) print(`  ${oneLine(message)}`);
    }
    if (clock.now() - since > timeout) {
      const failure = `no progress for ${formatDuration(timeout)}: ${message}. Check picket status`;
      return { ...result, state: 'refused', message: failure, problems: unfinished };
    }
  }
}

function whileRestarting(error: unknown, node: string): StepResult {
  if (!isControlError(error, 'no-daemon', 'gone')) throw error;
  return { state: 'waiting', message: `waiting for picketd on ${node}`, problems: [] };
}

/** Throws CliError if the change was refused. */
export function accepted<Result extends StepResult>(result: Result): Result {
  if (result.state === 'refused') throw new CliError(refusalText(result));
  return result;
}

export function refusalText({ message, problems }: StepResult): string {
  return [message, ...problems].map(oneLine).join('\n  ');
}

/** Prints the result and returns the exit code. `details` are further fields for the JSON output. */
export function reportResult(result: StepResult, { json }: ChangeOptions, details: object = {}): number {
  const { state, message, problems, forcedOff } = result;
  const ok = state !== 'refused';
  if (json === true) printJson({ ok, message, problems, forcedOff, ...details });
  else if (ok) {
    for (const problem of problems) printError(oneLine(problem));
    print(oneLine(message));
  } else printError(`picket: ${refusalText(result)}`);
  return ok ? 0 : 1;
}
