/** Runs the real executables in bin/ as a user would, against the socket of a test's own server. */
import { spawn } from 'node:child_process';
import { PICKET_HOME } from '#test/lab/install.ts';
import { missedDeadline } from '#test/runner/deadline.ts';

export interface Ran {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly socket?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
  /** Delays `input` until this text has been printed. */
  readonly prompt?: string;
  readonly uid?: number;
  /** The time in ms after which the command is killed and the promise rejects. The default is 30 s. */
  readonly deadline?: number;
  /** Called with the accumulated output whenever more arrives. Returning true sends SIGTERM. */
  readonly enough?: (stdout: string) => boolean;
}

/** The bundles if the test run has built them, and otherwise the sources. */
export const BIN: string = `${PICKET_HOME}/bin`;
const DEADLINE_MS = 30_000;

export function runCli(command: string, args: readonly string[], options: RunOptions = {}): Promise<Ran> {
  const path = process.env['PATH'] ?? '/usr/bin:/bin';
  const socket: Record<string, string> =
    options.socket === undefined ? {} : { PICKET_SOCKET: options.socket };
  const child = spawn(command.includes('/') ? command : `${BIN}/${command}`, [...args], {
    env: { PATH: path, TZ: 'UTC', LC_ALL: 'C', ...socket, ...options.env },
    timeout: options.deadline ?? DEADLINE_MS,
    killSignal: 'SIGKILL',
    ...(options.uid === undefined ? {} : { uid: options.uid, gid: options.uid }),
  });
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (data) => {
    stdout += data;
    if (child.stdin.writable && stdout.includes(options.prompt ?? '')) child.stdin.end(options.input);
    if (options.enough?.(stdout) === true) child.kill('SIGTERM');
  });
  child.stderr.on('data', (data) => {
    stderr += data;
  });
  child.stdin.on('error', () => {});
  if (options.prompt === undefined) child.stdin.end(options.input ?? '');
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code, signal) => {
      if (child.killed && signal === 'SIGKILL')
        reject(missedDeadline(new Error(`${command} ${args.join(' ')} timed out\n${stdout}${stderr}`)));
      else resolve({ code, stdout, stderr });
    });
  });
}
