/** Calls systemctl and puts its answers into words. */
import { shortened } from '#src/config/harmless.ts';
import type { CommandOutcome, Millis } from '#src/host/ports.ts';
import type { Operation } from './agent.ts';
import { runProgram } from './environment.ts';
import { explainOutcome } from './outcome-messages.ts';

/** Never rejects. Cut short by the operation's deadline and cancellation; a job of systemd's goes on all the same. */
export function callSystemctl(operation: Operation, args: readonly string[]): Promise<CommandOutcome> {
  return runProgram(operation, 'systemctl', ['--no-pager', '--no-ask-password', ...args]);
}

/** Why a call was no success, in one line: systemctl's last one only says where to read more. */
export function systemctlReason(outcome: CommandOutcome, timeout: Millis): string {
  return explainOutcome('systemctl', outcome, timeout, ({ code, stdout, stderr }) => {
    const lines = `${stderr}\n${stdout}`.split('\n').map((line) => line.trim());
    const said = lines.find((line) => line !== '' && !/^(?:See |Warning: )/.test(line));
    return `systemctl: ${shortened(said ?? 'no reason given', 300)} (exit code ${code})`;
  });
}
