/** Quotes the journal of a failed unit, because systemd's own messages rarely name the cause. */
import { type Millis, pause } from '#src/base/ports.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { quotedOutput } from '#src/base/secrets/quoted-output.ts';
import type { Operation } from '#src/config/agent.ts';
import { runProgram } from './environment.ts';

const MAX_LINES = 4;
const MAX_LINE_LENGTH = 160;
const COMMAND_TIMEOUT_MS: Millis = 1_000;
/** The recovery waits for the journal, which may be on a disk that hangs. */
const TOTAL_TIMEOUT_MS: Millis = 2_000;
const COLOR = /\p{Cc}\[[\d;]*m/gu;

/** The run of a unit that has failed. `since` is the wall-clock time at which its relevant output begins. */
export interface FailedRun {
  readonly unit: string;
  readonly invocation: string | undefined;
  readonly since: Millis;
}

/**
 * Appends the journalctl command and the last lines of the run to `reason`. Like every reason of an agent, the result is
 * sanitized in redacting-agents.ts. Never rejects.
 */
export async function withJournal(operation: Operation, run: FailedRun, reason: string): Promise<string> {
  const over = new AbortController();
  const cancel = AbortSignal.any([operation.cancel, over.signal]);
  const lines = await Promise.race([
    lastLines({ ...operation, timeout: COMMAND_TIMEOUT_MS, cancel }, run),
    pause(operation.ports.clock, TOTAL_TIMEOUT_MS, cancel).then(() => []),
  ]);
  over.abort();
  const command = `${reason}; see journalctl -u ${run.unit} on ${operation.nodeName}`;
  return lines.length === 0 ? command : `${command}, which ends with: ${quotedOutput(lines.join(' | '))}`;
}

async function lastLines(
  operation: Operation,
  { unit, invocation, since }: FailedRun,
): Promise<readonly string[]> {
  // journald may not have read the last output of the program yet.
  await runProgram(operation, 'journalctl', ['--sync']);
  const recent = `--since=@${(since / 1_000).toFixed(3)}`;
  const filters = [
    ...(invocation ? [[`_SYSTEMD_INVOCATION_ID=${invocation}`]] : []),
    // journald cannot determine the invocation of a program that has already exited when its first line is read.
    [recent, `_SYSTEMD_UNIT=${unit}`],
    // systemd's own messages are the last resort, because they would displace the output of the program.
    [recent, `--unit=${unit}`],
  ];
  for (const filter of filters) {
    const options = ['--no-pager', '--quiet', '--output=cat', `--lines=${MAX_LINES}`];
    const outcome = await runProgram(operation, 'journalctl', [...options, ...filter]);
    if (outcome.kind !== 'exited' || outcome.code !== 0) return [];
    const lines = outcome.stdout
      .split('\n')
      .map((line) => abridgedOutput(line.replace(COLOR, '').trim(), MAX_LINE_LENGTH))
      .filter((line) => line !== '');
    if (lines.length > 0) return lines.slice(-MAX_LINES);
  }
  return [];
}
