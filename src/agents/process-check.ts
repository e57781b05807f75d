/** Runs the `check` command of a `process` resource, which verifies that the running program is healthy. */
import { backoff } from '#src/base/backoff.ts';
import { durationText } from '#src/base/elapsed-time.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import type { MonitorResult, Operation, OperationResult } from '#src/config/agent.ts';
import { variablesOf } from './attributes.ts';
import { agentEnvironment, runProgram } from './environment.ts';
import { explainOutcome, failed, healthOf, lastOutput, timedOutResult } from './outcome-messages.ts';

export const CHECK_TIMEOUT_MS = 10_000;
const CHECK_PAUSE_MS = 100;

/** Environment of the program and of its check. */
export function processEnvironment(operation: Operation): Readonly<Record<string, string>> {
  return { ...agentEnvironment(operation), ...variablesOf(operation.resource.attributes['env']) };
}

/** Repeats `check`, if configured, until it succeeds, the program exits, or the timeout expires. */
export async function untilHealthy(
  operation: Operation,
  isAlive: () => boolean,
  end: Millis,
): Promise<OperationResult> {
  const { clock } = operation.ports;
  const { check } = operation.resource.attributes;
  if (check === undefined) return { ok: true };
  const late = (why: string): OperationResult =>
    timedOutResult(`not healthy within ${durationText(operation.timeout)}: ${why}`);
  for (let attempt = 0; ; attempt++) {
    const left = end - clock.now();
    const { status, reason: why } = await runCheck(
      operation,
      check,
      Math.min(CHECK_TIMEOUT_MS, Math.max(left, 1)),
    );
    if (status === 'running') return { ok: true };
    if (operation.cancel.aborted) return failed('canceled');
    if (!isAlive()) return failed(`the program exited during startup; ${why}`);
    const wait = backoff(CHECK_PAUSE_MS, 1_000, attempt);
    if (end - clock.now() <= wait) return late(why);
    await pause(clock, wait, operation.cancel);
    // On a busy host, the pause may overrun and leave too little time for a meaningful check.
    if (!operation.cancel.aborted && end - clock.now() < CHECK_PAUSE_MS) return late(why);
  }
}

export async function runCheck(operation: Operation, check: string, timeout: Millis): Promise<MonitorResult> {
  const { cwd, env } = operation.resource.attributes;
  const args = [
    '-c',
    cwd === undefined ? check : 'cd -- "$1" && eval "$2"',
    'picket-check',
    cwd ?? '',
    check,
  ];
  const outcome = await runProgram({ ...operation, timeout }, '/bin/sh', args, variablesOf(env));
  return healthOf(outcome, () => {
    if (outcome.kind === 'not-started') return `check: ${outcome.reason}`;
    return explainOutcome('check', outcome, timeout, (ended) => {
      const output = lastOutput(ended);
      return `check exited with code ${ended.code}${output && `: ${output}`}`;
    });
  });
}
