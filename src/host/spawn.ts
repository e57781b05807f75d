/** The one place that creates processes, for Commands: always in a group of their own, with nothing inherited. */

import type { ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { hostError } from './host-error.ts';
import { HostError, type ProcessId } from './ports.ts';
import { readProcess } from './process-table.ts';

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
  closeInput(): void;
}

const LONGEST_LINE = 8192;

type Execa = typeof import('execa');
let execa: Promise<Execa> | undefined;

/** Runs `fork`, which must have made its child when it returns, so that the child is not spared. */
type Unsheltered = <T>(fork: () => T) => T;
const unsheltered = createUnsheltered();

/** Reads the library once, ahead of need: the first fence must not wait for the disk that may be failing. */
export function preloadSpawn(): Promise<Execa> {
  execa ??= import('execa');
  return execa;
}

/** Starts a program. Rejects with HostError when it can't be started. */
export async function spawnGroup(spec: SpawnSpec): Promise<Spawned> {
  const library = await preloadSpawn();
  const { input } = spec;
  const stdout = typeof spec.stdout === 'number' ? spec.stdout : 'pipe';
  // The types know the descriptors 3 to 9 only.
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
  // The child is not yet reaped, thus in /proc even if it ended already.
  const startTicks = readProcess(pid)?.startTicks ?? 0;
  return {
    process: { pid, startTicks },
    exit,
    unref() {
      child.unref();
      input?.unref();
    },
    closeInput: () => void input?.destroy(),
  };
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

export class MissingProgramError extends HostError {}

/** The system's error in words for an administrator. */
export function notStarted(spec: Pick<SpawnSpec, 'file' | 'env'>, code: string, message: string): HostError {
  switch (code) {
    case 'ENOENT':
      return new MissingProgramError(code, `cannot start ${spec.file}: ${missing(spec)}`);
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

/**
 * The daemon runs with an OOM score that spares it (OOMScoreAdjust= of its unit); what it starts must not: a service
 * that eats all memory has to be the one that the kernel ends. Children inherit the score at the fork (proc(5)). The
 * score is read at the first fork. A score below the normal 0 is raised to 0 around each fork; that, and lowering it
 * again, needs no privilege. Where the kernel refuses, the fork happens all the same. `file` is for tests.
 */
export function createUnsheltered(file = '/proc/self/oom_score_adj'): Unsheltered {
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
    return 0; // a kernel without it spares nobody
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
