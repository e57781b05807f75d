/** Converts the outcome of a program into a one-line message or an operation result. */
import { durationText } from '#src/base/elapsed-time.ts';
import { type CommandOutcome, HostError, type Millis } from '#src/base/ports.ts';
import type { MonitorResult, OperationResult } from '#src/config/agent.ts';
import { lastLine } from './attributes.ts';

export type Exited = Extract<CommandOutcome, { readonly kind: 'exited' }>;

/** `what` names the program. `exited` lets an agent supply its own explanation of an exit code. */
export function explainOutcome(
  what: string,
  outcome: CommandOutcome,
  timeout: Millis,
  exited: (outcome: Exited) => string = (ended) => explainExit(what, ended),
): string {
  switch (outcome.kind) {
    case 'exited':
      return exited(outcome);
    case 'signalled':
      return `${what} was killed by ${outcome.signal}`;
    case 'timed-out':
      return `${what} timed out after ${durationText(timeout)}`;
    case 'cancelled':
      return 'canceled';
    case 'not-started':
      return outcome.reason;
  }
}

/** The last line that the program wrote, standard error first. */
export function lastOutput({ stdout, stderr }: Exited): string {
  return lastLine(stderr) || lastLine(stdout);
}

/** Result of a start or a stop: only exit code 0 is a success. */
export function resultOf(outcome: CommandOutcome, why: () => string): OperationResult {
  if (outcome.kind === 'exited' && outcome.code === 0) return { ok: true };
  return { ok: false, reason: why(), timedOut: outcome.kind === 'timed-out' };
}

/** Result of a health check. A check that did not finish is not evidence of a failure. */
export function healthOf(outcome: CommandOutcome, why: () => string): MonitorResult {
  if (outcome.kind !== 'exited') return { status: 'unknown', reason: why() };
  return outcome.code === 0 ? { status: 'running', reason: '' } : { status: 'failed', reason: why() };
}

/** Converts a HostError, such as an unreadable file, into a failed result. */
export async function catchHostError(work: () => Promise<OperationResult>): Promise<OperationResult> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof HostError) return failed(error.message);
    throw error;
  }
}

function explainExit(what: string, outcome: Exited): string {
  return `${what}: ${lastOutput(outcome) || 'no reason given'} (exit code ${outcome.code})`;
}

export function failed(reason: string): OperationResult {
  return { ok: false, reason, timedOut: false };
}

export function timedOutResult(reason: string): OperationResult {
  return { ok: false, reason, timedOut: true };
}
