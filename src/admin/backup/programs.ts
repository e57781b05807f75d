/** Runs programs on the local node. The kernel kills them when this process exits, so they cannot outlive its locks. */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { addAbortListener } from 'node:events';
import { createInterface } from 'node:readline';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import { NOT_FOUND } from '#src/base/remote-port.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { createClock } from '#src/host/clock.ts';
import { fail } from '../storage/node.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Program {
  readonly child: ChildProcess;
  /** Never rejects. The code is null after a signal. */
  readonly exited: Promise<{ readonly code: number | null; readonly stderr: string }>;
  /** Resolves when the program has exited. */
  kill(): Promise<void>;
}

export interface ProgramOptions {
  /** Open files, which the program receives as the descriptors from 3 upward. */
  readonly descriptors?: readonly number[];
  /** Receives each line of the standard output. A carriage return also ends a line. */
  readonly onLine?: (line: string) => void;
  readonly signal?: AbortSignal | undefined;
}

export interface Outcome {
  readonly code: number | null;
  /** The error output as one line, or else the exit status. */
  readonly reason: string;
}

const LONGEST_STDERR = 64 * 1024;
/** A child of the program, such as the ssh of an SFTP repository, can outlive it and keep its standard error open. */
const LINGER_MS: Millis = 1_000;

/** `stdio` must pipe the standard error. Without `env`, the program inherits the environment. */
export function startProgram(argv: readonly string[], stdio: StdioOptions, env?: Environment): Program {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', '--', ...argv], { stdio, env });
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
    // A partial first line could hold the end of a password that is no longer recognizable.
    if (stderr.length > LONGEST_STDERR) stderr = stderr.slice(-LONGEST_STDERR).replace(/^.*/, '');
  });
  const exited: Program['exited'] = new Promise((resolve) => {
    child.on('error', (error) => resolve({ code: null, stderr: errorMessage(error) }));
    child.on('close', (code) => resolve({ code, stderr }));
    child.on('exit', () =>
      child.on(
        'close',
        createClock().after(LINGER_MS, () => child.stderr?.destroy()),
      ),
    );
  });
  return {
    child,
    exited,
    async kill() {
      child.kill('SIGKILL');
      child.stdout?.destroy();
      await exited;
    },
  };
}

/** Calls `stop` if the signal is aborted before the result is disposed of. */
export function onAbort(signal: AbortSignal | undefined, stop: () => Promise<void>): Disposable | undefined {
  return signal && addAbortListener(signal, () => void stop());
}

/** If the signal is aborted, this rejects with its reason once the program has exited. */
export async function runProgram(
  argv: readonly string[],
  { descriptors = [], onLine = () => {}, signal }: ProgramOptions = {},
): Promise<Outcome> {
  signal?.throwIfAborted();
  const stdio: StdioOptions = ['ignore', 'pipe', 'pipe', ...descriptors];
  const { child, exited, kill } = startProgram(argv, stdio, { PATH: USUAL_PATH, LC_ALL: 'C' });
  using _ = onAbort(signal, kill);
  if (child.stdout) createInterface({ input: child.stdout }).on('line', onLine);
  const { code, stderr } = await exited;
  signal?.throwIfAborted();
  if (code === NOT_FOUND) fail(`${argv[0]} is not installed on this node. Install it, and try again`);
  return { code, reason: failureText(argv[0] ?? '', code, stderr) };
}

/** Returns the last lines of a program's error output as one line, or else its exit status. */
export function failureText(name: string, code: number | null, stderr: string): string {
  const output = oneLine(stderr.trim().split('\n').slice(-5).join(' ')).replace(/\.$/, '');
  return (
    abridgedOutput(output, 600) || `${name} ${code === null ? 'was killed' : `exited with code ${code}`}`
  );
}
