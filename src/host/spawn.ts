/** The one place that creates processes, for Commands: always in a group of their own, with nothing inherited. */

import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { hostError } from '#src/host/host-error.ts';
import { createUnsheltered } from '#src/host/oom-score.ts';
import { HostError, type ProcessId } from '#src/host/ports.ts';
import { readProcess } from '#src/host/process-table.ts';

export interface SpawnSpec {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Standard input; empty without it. `open`: a pipe that stays open until it is closed, or this daemon is gone. */
  readonly input?: string | { readonly open: true };
  /** `lines` gets whole lines, each cut at LONGEST_LINE. */
  readonly stdout: number | { readonly lines: (text: string) => void };
  readonly stderr: number;
}

export type Exit =
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'signalled'; readonly signal: string };

export interface Spawned {
  readonly process: ProcessId;
  /** Fulfilled when the leader ended; descendants may live on. Never rejects. */
  readonly exit: Promise<Exit>;
  /** Lets this daemon end while the process runs. */
  unref(): void;
  /** Ends an open standard input. */
  closeInput(): void;
}

/** Characters of a line that are handed on; the rest is dropped. */
const LONGEST_LINE = 8192;

const unsheltered = createUnsheltered();

/** Starts a program. Rejects with HostError when it can't be started. */
export async function spawnGroup(spec: SpawnSpec): Promise<Spawned> {
  const child = create(spec);
  const { pid } = child;
  if (pid === undefined) throw failed(spec, (await once(child, 'error'))[0]);
  if (typeof spec.stdout !== 'number') readLines(child.stdout, spec.stdout.lines);
  // The program may be gone when its standard input is written or closed.
  child.stdin?.on('error', () => {});
  if (typeof spec.input === 'string') child.stdin?.end(spec.input);
  // The child is not yet reaped, thus in /proc even if it ended already.
  const startTicks = readProcess(pid)?.startTicks ?? 0;
  return {
    process: { pid, startTicks },
    exit: new Promise((resolve) =>
      // Not `exit`: the last lines of the output may still be in the pipe then.
      child.once('close', (code, signal) =>
        resolve(signal === null ? { kind: 'exited', code: code ?? 255 } : { kind: 'signalled', signal }),
      ),
    ),
    unref: () => child.unref(),
    closeInput: () => void child.stdin?.end(),
  };
}

/** Node throws some errors of the system (E2BIG), and tells others later by a child without a pid (ENOENT). */
function create(spec: SpawnSpec): ChildProcess {
  const stdio: StdioOptions = [
    spec.input === undefined ? 'ignore' : 'pipe',
    typeof spec.stdout === 'number' ? spec.stdout : 'pipe',
    spec.stderr,
  ];
  try {
    return unsheltered(() => spawn(spec.file, spec.args, { env: spec.env, stdio, detached: true }));
  } catch (error) {
    throw failed(spec, error as Error);
  }
}

function failed(spec: SpawnSpec, { code = 'UNKNOWN', message }: NodeJS.ErrnoException): HostError {
  return notStarted(spec, code, message);
}

function readLines(stream: Readable | null, line: (text: string) => void): void {
  let rest = '';
  stream?.setEncoding('utf8');
  stream?.on('error', () => {});
  stream?.on('data', (text: string) => {
    const lines = (rest + text).split('\n');
    rest = (lines.pop() ?? '').slice(0, LONGEST_LINE);
    for (const each of lines) line(each.slice(0, LONGEST_LINE));
  });
}

/** The system's error in words for an administrator. */
export function notStarted(spec: Pick<SpawnSpec, 'file' | 'env'>, code: string, message: string): HostError {
  switch (code) {
    case 'ENOENT':
      return new HostError(code, `cannot start ${spec.file}: ${missing(spec)}`);
    case 'EACCES':
      return new HostError(
        code,
        `cannot start ${spec.file}: it may not be executed (check its mode: chmod +x)`,
      );
    default:
      return hostError({ code, message }, `start ${spec.file}`);
  }
}

function missing(spec: Pick<SpawnSpec, 'file' | 'env'>): string {
  const where = spec.file.includes('/') ? '' : ` in PATH (${spec.env['PATH'] ?? 'which is not set'})`;
  return `no such program${where}, or the interpreter in its first line is missing`;
}
