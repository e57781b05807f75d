/** Runs restic, and explains its failures. The exit codes of version 0.14 do not distinguish between causes. */
import type { StdioOptions } from 'node:child_process';
import { fail } from '#src/admin/storage/node.ts';
import { HostError, type Millis } from '#src/base/ports.ts';
import { NOT_FOUND } from '#src/base/remote-port.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { createClock } from '#src/host/clock.ts';
import { DAMAGED } from '../manifest.ts';
import { type Program, startProgram } from '../programs.ts';
import type { Repository } from './location.ts';

/** restic 0.18 retries an unreachable server for 15 minutes. */
const ANSWER_MS: Millis = 120_000;

const DAMAGE = /verification failed|not found in (?:repository|index)|invalid data returned/;

/** `restic check` only names the damaged packs. While the index lists their blocks, new backups keep using them. */
export const REPAIR =
  'Run restic check --read-data, move any damaged packs out of the repository, and run restic rebuild-index';

const REMEDIES: readonly (readonly [pattern: RegExp, remedy: string])[] = [
  [
    /wrong password/,
    'Correct the password in RESTIC_PASSWORD_FILE, RESTIC_PASSWORD_COMMAND or RESTIC_PASSWORD',
  ],
  [
    /already locked/,
    'Retry when that command has finished. The lock of a crashed host expires after 30 minutes',
  ],
  [
    /no space left|quota exceeded|insufficient storage/i,
    'Free space in the repository with restic forget --prune SNAPSHOT..., and verify that the temporary directory is not full',
  ],
  [/dial tcp|ssh: connect|unable to start the sftp|timed out/, 'Verify that this node can reach the server'],
  [/\b40[13]\b|Access Denied/, 'Correct the login for the server'],
  [
    /Is there a repository|repository does not exist/,
    'Verify the name and that its file system is mounted, or create the repository with restic init',
  ],
  [DAMAGE, REPAIR],
];

export function startRestic(repository: Repository, args: readonly string[], stdio: StdioOptions): Program {
  return startProgram(['restic', ...args], stdio, repository.environment());
}

/** Throws unless the program succeeds. `action` precedes the repository in the message, such as `write to`. */
export async function checkRestic(
  repository: Repository,
  action: string,
  { exited }: Program,
): Promise<void> {
  const { code, stderr } = await exited;
  if (code === 0) return;
  if (code === NOT_FOUND) fail('restic is not installed on this node. Install the package restic');
  failRestic(
    repository,
    action,
    stderr.trim() || `restic ${code === null ? 'was killed' : `exited with code ${code}`}`,
  );
}

export function failRestic(repository: Repository, action: string, output: string): never {
  const text = repository.redact(output);
  // The rest is a stack trace, and advice that Picket replaces.
  const lines = text
    .split('\n')
    .filter((line) => !/^(?:\s|$|github\.com\/|main\.|runtime\.|the `unlock`)/.test(line));
  const fatal = lines.findLastIndex((line) => line.startsWith('Fatal: '));
  const reason = (fatal < 0 ? lines.slice(-3) : lines.slice(fatal))
    .join(' ')
    .replaceAll('Fatal: ', '')
    .replace(/ Is there a repository at.*/, '');
  const remedy = REMEDIES.find(([pattern]) => pattern.test(output))?.[1];
  throw new HostError(
    DAMAGE.test(output) ? DAMAGED : 'EINVAL',
    `cannot ${action} ${repository.location}: ${abridgedOutput(oneLine(reason), 600)}${remedy ? `. ${remedy}` : ''}`,
  );
}

/** Runs a command that transfers no disk. */
export async function queryRestic(
  repository: Repository,
  args: readonly string[],
  timeout = ANSWER_MS,
): Promise<{ readonly stdout: string; readonly stderr: string }> {
  const program = startRestic(repository, args, ['ignore', 'pipe', 'pipe']);
  let stdout = '';
  program.child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  const cancel = createClock().after(timeout, () => void program.kill());
  const { stderr } = await program.exited;
  cancel();
  if (program.child.killed)
    failRestic(repository, 'open', `${stderr}\nrestic timed out after ${timeout / 1_000} s`);
  await checkRestic(repository, 'open', program);
  return { stdout, stderr };
}
