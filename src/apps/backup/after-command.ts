/** Runs the shell command of `--after`, with the environment of the backup command. */
import { oneLine, shortened } from '#src/config/safe-text.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { fail } from '../storage/node.ts';
import { onAbort, startProgram } from './restic/process.ts';

const STANDARD_ERROR = 2;

export async function runAfterCommand(command: string, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  // The standard output is reserved for the result of the backup command.
  const { exited, kill } = startProgram(['sh', '-c', command], ['ignore', STANDARD_ERROR, 'pipe']);
  using _ = onAbort(signal, kill);
  const { code, stderr } = await exited;
  signal.throwIfAborted();
  if (code === 0) return;
  const output = oneLine(createRedactor().redact(stderr).trim().split('\n').slice(-5).join(' '));
  const status = code === null ? 'it was killed' : `exit code ${code}`;
  fail(`the backups are complete, but the command of --after failed: ${shortened(output, 600) || status}`);
}
