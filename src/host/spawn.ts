/** Creates the processes for Commands, always in their own process group and with nothing inherited. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { HostError, type ProcessId } from '#src/base/ports.ts';
import { hostError } from './host-error.ts';
import { readProcess } from './process-table.ts';

export interface SpawnSpec {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Standard input, empty by default. `open` is a pipe that stays open until it is closed or this daemon exits. */
  readonly input?: string | { readonly open: true };
  /** `lines` receives whole lines, each truncated to LONGEST_LINE. */
  readonly stdout: number | { readonly lines: (text: string) => void };
  readonly stderr: number;
  /** Prevents the start, with ECANCELED, unless the process is already being created. */
  readonly cancel?: AbortSignal | undefined;
}

export type Exit =
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'signalled'; readonly signal: string };

export interface Spawned {
  readonly process: ProcessId;
  /** Resolves when the leader exits. Its descendants may still be running. Never rejects. */
  readonly exit: Promise<Exit>;
  /** Allows this daemon to exit while the process is running. */
  unref(): void;
  closeInput(): void;
}

/** Starts a program. Rejects with HostError if it cannot be started. */
export type Spawn = (spec: SpawnSpec) => Promise<Spawned>;

const LONGEST_LINE = 8192;

type Execa = typeof import('execa');
let execa: Promise<Execa> | undefined;

/** Runs `fork` without OOM protection. `fork` must create its child synchronously. */
type Unsheltered = <T>(fork: () => T) => T;
export const unsheltered = createOomUnprotected();

/** Loads the library in advance, so that the first fence does not wait for a disk that may be failing. */
export function preloadSpawn(): Promise<Execa> {
  execa ??= import('execa');
  return execa;
}

/** The Spawn that forks on the calling thread, which blocks until the child has executed its program. */
export async function spawnGroup(spec: SpawnSpec): Promise<Spawned> {
  const library = await preloadSpawn();
  if (spec.cancel?.aborted === true) throw canceledStart(spec);
  const { input } = spec;
  const stdout = typeof spec.stdout === 'number' ? spec.stdout : 'pipe';
  // The type definitions allow only descriptors 3 to 9.
  const stdio = [input === undefined ? 'ignore' : 'pipe', stdout, spec.stderr] as ['pipe', 'pipe', 3];
  const child = unsheltered(() =>
    library.execa(spec.file, [...spec.args], {
      env: spec.env,
      extendEnv: false,
      stdio,
      ...(typeof input === 'string' && { input }),
      detached: true,
      cleanup: false,
      buffer: false,
      reject: false,
    }),
  );
  const { pid } = child;
  if (pid === undefined) {
    const failure = await child;
    throw notStarted(spec, failure.code ?? 'UNKNOWN', failure.originalMessage ?? 'unknown reason');
  }
  if (typeof spec.stdout !== 'number') readLines(child.stdout, spec.stdout.lines);
  const exit = child.then(({ exitCode, signal }) => exitOf(exitCode, signal));
  return spawned(child.nodeChildProcess, pid, exit);
}

function exitOf(code: number | null | undefined, signal: string | null | undefined): Exit {
  return typeof signal === 'string' ? { kind: 'signalled', signal } : { kind: 'exited', code: code ?? 255 };
}

function spawned(child: ChildProcess, pid: number, exit: Promise<Exit>): Spawned {
  const input = child.stdin as Socket | null;
  // The program may already have exited when its input is closed.
  input?.on('error', () => {});
  return {
    process: identify(pid),
    exit,
    unref() {
      child.unref();
      input?.unref();
    },
    closeInput: () => void input?.destroy(),
  };
}

/** A child that has not been reaped is in /proc, even if it has already exited. */
export function identify(pid: number): ProcessId {
  return { pid, startTicks: readProcess(pid)?.startTicks ?? 0 };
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

export function canceledStart({ file }: Pick<SpawnSpec, 'file'>): HostError {
  return new HostError('ECANCELED', `cannot start ${file}: canceled`);
}

export class MissingProgramError extends HostError {}

/** Converts a spawn error to a readable HostError. */
export function notStarted(spec: Pick<SpawnSpec, 'file' | 'env'>, code: string, message: string): HostError {
  switch (code) {
    case 'ENOENT':
      return new MissingProgramError(code, `cannot start ${spec.file}: ${missing(spec)}`);
    case 'EACCES':
      return new HostError(
        code,
        `cannot start ${spec.file}: permission denied (make it executable with chmod +x)`,
      );
    default:
      return hostError({ code, message }, `start ${spec.file}`);
  }
}

function missing(spec: Pick<SpawnSpec, 'file' | 'env'>): string {
  const where = spec.file.includes('/') ? '' : ` in PATH (${spec.env['PATH'] ?? 'which is not set'})`;
  return `no such program${where}, or the interpreter in its first line is missing`;
}

/**
 * The daemon is protected from the OOM killer by OOMScoreAdjust= in its unit. Its children must not be, because the
 * kernel has to kill a service that uses all memory. Children inherit the score at fork (proc(5)), so a negative score
 * is raised to 0 around each fork. Neither raising nor restoring it requires privileges. The score is read at the first
 * fork. If the kernel rejects the change, the fork still happens. `file` is for tests.
 */
export function createOomUnprotected(file = '/proc/self/oom_score_adj'): Unsheltered {
  let own: number | undefined;
  return (fork) => {
    own ??= readScore(file);
    if (own >= 0 || !writeScore(file, 0)) return fork();
    try {
      return fork();
    } finally {
      writeScore(file, own);
    }
  };
}

function readScore(file: string): number {
  try {
    const score = Number(readFileSync(file, 'latin1'));
    return Number.isFinite(score) ? score : 0;
  } catch {
    return 0; // A kernel without this file has no OOM protection.
  }
}

function writeScore(file: string, score: number): boolean {
  try {
    writeFileSync(file, `${score}\n`);
    return true;
  } catch {
    return false;
  }
}
