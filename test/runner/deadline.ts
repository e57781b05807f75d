/**
 * Missed deadlines in real-time tests, the only failures that `npm test` reruns (rerun.ts).
 *
 * A test that misses a deadline never reaches its safety assertions, and a safety violation often is the reason for the missed
 * deadline. Fixtures therefore register audits, which inspect the evidence before it is removed. Any finding prevents the rerun.
 */
import type { RunnerTask } from 'vitest';

/** Vitest serializes errors for its reporters. The name survives that; the class does not. */
export const DEADLINE_ERROR = 'DeadlineError';

/** Resolves with the safety violations that it finds. */
export type Audit = () => readonly string[] | Promise<readonly string[]>;

const pending = new Set<() => Promise<void>>();
let findings: string[] = [];
let isMissed = false;

/** Marks `error` as a missed deadline, and enables the audits for the rest of the test file. */
export function missedDeadline(error: Error): Error {
  isMissed = true;
  error.name = DEADLINE_ERROR;
  return error;
}

/** Wraps an error in a message. A missed deadline remains one. */
export function withContext(message: string, cause: unknown): Error {
  const error = new Error(message, { cause });
  return cause instanceof Error && cause.name === DEADLINE_ERROR ? missedDeadline(error) : error;
}

/** Whether a test of this file or suite has failed because of a missed deadline. */
export function hasMissedDeadline(task: RunnerTask): boolean {
  if (task.type === 'suite') return task.tasks.some(hasMissedDeadline);
  return task.result?.errors?.some(({ name }) => name === DEADLINE_ERROR) === true;
}

/** Returns the function that the fixture must call before its teardown. It runs the audit if a deadline was missed, and never rejects. */
export function registerAudit(audit: Audit): () => Promise<void> {
  async function run(): Promise<void> {
    if (!pending.delete(run) || !isMissed) return;
    try {
      const found = await audit();
      findings.push(...found);
    } catch (error) {
      findings.push(`an audit failed: ${String(error)}`);
    }
  }
  pending.add(run);
  return run;
}

/** Runs the audits of fixtures that were never torn down, returns the findings of the test file, and resets for the next file. */
export async function finishAudits(): Promise<readonly string[]> {
  for (const run of [...pending]) await run();
  const result = findings;
  findings = [];
  isMissed = false;
  return result;
}
