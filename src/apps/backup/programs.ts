/** Runs a program on the local node. The kernel kills it when this process exits, so it cannot outlive the command's locks. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { oneLine, shortened } from '#src/config/safe-text.ts';
import { hostError } from '#src/host/host-error.ts';
import { NOT_FOUND } from '#src/host/remote-port.ts';
import { USUAL_PATH } from '#src/host/usual-path.ts';
import { fail } from '../storage/node.ts';

export interface ProgramOptions {
  /** An open file, which the program receives as descriptor 3. */
  readonly descriptor?: number;
  /** Receives each line of the standard output. A carriage return also ends a line. */
  readonly onLine?: (line: string) => void;
  readonly signal?: AbortSignal | undefined;
}

export interface Outcome {
  /** -1 if a signal terminated the program. */
  readonly code: number;
  /** The end of the error output, as one line. */
  readonly reason: string;
}

const STDERR_TAIL = 4_096;

/** If the signal is aborted, this rejects with its reason once the program has exited. */
export async function runProgram(
  argv: readonly string[],
  { descriptor, onLine = () => {}, signal }: ProgramOptions = {},
): Promise<Outcome> {
  signal?.throwIfAborted();
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', '--', ...argv], {
    stdio: ['ignore', 'pipe', 'pipe', descriptor ?? 'ignore'],
    env: { PATH: USUAL_PATH, LC_ALL: 'C' },
  });
  const kill = (): void => void child.kill('SIGKILL');
  signal?.addEventListener('abort', kill);
  let errors = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-STDERR_TAIL);
  });
  if (child.stdout) createInterface({ input: child.stdout }).on('line', onLine);
  const code = await new Promise<number>((resolve, reject) => {
    child.on('error', (error) => reject(hostError(error, 'run setpriv from util-linux')));
    child.on('close', (status) => resolve(status ?? -1));
  }).finally(() => signal?.removeEventListener('abort', kill));
  signal?.throwIfAborted();
  if (code === NOT_FOUND) fail(`${argv[0]} is not installed on this node. Install it, and try again`);
  const fallback = code === -1 ? `${argv[0]} was terminated by ${child.signalCode}` : `exit code ${code}`;
  return { code, reason: shortened(oneLine(errors).trim().replace(/\.$/, ''), 600) || fallback };
}
