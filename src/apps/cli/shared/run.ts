/** Runs a command and converts exceptions to a message and an exit code. Stack traces are shown only on request. */
import { ControlError } from '#src/api/client-error.ts';
import { CliError } from '#src/base/cli-error.ts';
import { errorMessage, HostError } from '#src/base/ports.ts';
import { printError } from './terminal.ts';

export { CliError };

export function canceled(exitCode = 1): CliError {
  return new CliError('canceled; nothing was changed', exitCode);
}

export function noTerminal(): CliError {
  return new CliError('cannot ask for confirmation without a terminal. Use --yes to continue', 2);
}

/**
 * Runs a command and sets the exit code. An exception is printed to standard error, prefixed with `name`, and with its
 * stack if PICKET_DEBUG=1. If standard output is closed early, as by `| head`, the program exits silently.
 */
export async function run(name: string, command: () => Promise<number>): Promise<void> {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1));
  process.stderr.on('error', () => {});
  try {
    process.exitCode = await command();
  } catch (error) {
    process.exitCode = error instanceof CliError ? error.exitCode : 1;
    printError(`${name}: ${explain(error)}`);
    if (process.env['PICKET_DEBUG'] === '1' && error instanceof Error) printError(error.stack ?? '');
  }
}

/** Formats an error as one line for the user. */
export function explain(error: unknown): string {
  if (error instanceof CliError || error instanceof ControlError || error instanceof HostError)
    return error.message;
  const text = errorMessage(error);
  return `internal error: ${text.split('\n')[0]} (set PICKET_DEBUG=1 for a stack trace)`;
}
