/** Runs the shell command of `--after`, with the environment of the backup command. */
import { quotedOutput } from '#src/base/secrets/quoted-output.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { fail } from '../storage/node.ts';
import { failureText, onAbort, startProgram } from './programs.ts';

const STANDARD_ERROR = 2;

/**
 * The command usually removes old backups. A guest that keeps failing must not prevent that, or the backups of the other
 * guests would fill the target. If all backups have failed, nothing was added, so nothing should be removed. A run without
 * results repeats a command that has failed.
 */
export async function runAfterCommand(
  command: string,
  results: readonly { readonly ok: boolean }[],
  signal: AbortSignal,
): Promise<void> {
  if (results.length > 0 && !results.some(({ ok }) => ok)) return;
  signal.throwIfAborted();
  // The standard output is reserved for the result of the backup command.
  const { child, exited, kill } = startProgram(['sh', '-c', command], ['ignore', STANDARD_ERROR, 'pipe']);
  const aborted = Promise.withResolvers<never>();
  // On a hung target, the shell may not exit even when it is killed.
  using _ = onAbort(signal, () => {
    aborted.reject(signal.reason);
    child.stderr?.destroy();
    child.unref();
    return kill();
  });
  const { code, stderr } = await Promise.race([aborted.promise, exited]);
  if (code === 0) return;
  const cause = failureText('it', code, createRedactor().redact(stderr));
  fail(`the command of --after failed: ${stderr.trim() === '' ? cause : quotedOutput(cause)}`);
}
