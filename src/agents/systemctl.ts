/** Runs systemctl and describes its failures. */
import type { CommandOutcome, Millis } from '#src/base/ports.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import type { Operation } from '#src/config/agent.ts';
import { runProgram } from './environment.ts';
import { explainOutcome } from './outcome-messages.ts';

/** Never rejects. A timeout or cancellation kills systemctl, but the systemd job continues. */
export function callSystemctl(operation: Operation, args: readonly string[]): Promise<CommandOutcome> {
  return runProgram(operation, 'systemctl', ['--no-pager', '--no-ask-password', ...args]);
}

/** Describes a failure in one line. The last line of systemctl's output only refers to the journal. */
export function systemctlReason(outcome: CommandOutcome, timeout: Millis): string {
  return explainOutcome('systemctl', outcome, timeout, ({ code, stdout, stderr }) => {
    const lines = `${stderr}\n${stdout}`.split('\n').map((line) => line.trim());
    const message = lines.find((line) => line !== '' && !/^(?:See |Warning: )/.test(line));
    return `systemctl: ${abridgedOutput(message ?? 'no reason given', 300)} (exit code ${code})`;
  });
}
