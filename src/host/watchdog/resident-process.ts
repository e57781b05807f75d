/** A small process that outlives the daemon, and stays responsive under memory and CPU pressure. */
import { closeSync, constants, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { type Clock, type Commands, HostError, type ProcessId } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { hostError } from '#src/host/host-error.ts';
import { requestRealTime } from '#src/host/real-time.ts';

/** The exit code if another process holds the lock. */
export const LOCKED = 75;
const MLOCK_ONFAULT = 1;

const PRELUDE = `
const fs = require('node:fs');
const [title, ...args] = process.argv.slice(1);
process.title = title;
try {
  fs.writeFileSync('/proc/self/oom_score_adj', '-1000');
} catch {}
try {
  const signature = { arguments: ['pointer', 'u64', 'u32'], return: 'i32' };
  const { mlock2 } = require('node:ffi').dlopen(null, { mlock2: signature }).functions;
  // V8 aborts if its heap is locked, so only the mapped files are, as in the daemon. The unit forbids swapping.
  for (const [, from, to] of fs.readFileSync('/proc/self/maps', 'latin1').matchAll(/^(\\w+)-(\\w+) r..p .* [/]/gm))
    mlock2(BigInt('0x' + from), BigInt('0x' + to) - BigInt('0x' + from), ${MLOCK_ONFAULT});
} catch {}
const sleeper = new Int32Array(new SharedArrayBuffer(4));
const sleep = (ms) => Atomics.wait(sleeper, 0, 0, ms);
const now = () => Number(process.hrtime.bigint()) / 1e6;`;

/** The process needs no compiler, and must not wait for helper threads, which have no real-time priority. */
const NODE_OPTIONS = [
  '--max-opt=0',
  '--single-threaded',
  '--max-semi-space-size=1',
  '--disable-sigusr1',
  '--no-warnings',
];

export interface ResidentDeps {
  readonly commands: Pick<Commands, 'run' | 'launch' | 'alive' | 'signalGroup'>;
  readonly clock: Clock;
  readonly runDirectory: string;
}

export interface Program {
  readonly title: string;
  /** JavaScript that can use `fs`, `args`, `sleep` and `now`. It is inline, because an upgrade may have replaced the files. */
  readonly code: string;
  readonly args: readonly string[];
  /** The file whose lock admits only one such process. */
  readonly lock: string;
  readonly log: string;
}

export function residentCommand({ title, code, args, lock }: Omit<Program, 'log'>): {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: { readonly PATH: string };
} {
  const flock = ['--nonblock', '--no-fork', `--conflict-exit-code=${LOCKED}`, lock];
  const node = [process.execPath, ...NODE_OPTIONS, '--eval', PRELUDE + code, title, ...args];
  return { file: 'flock', args: [...flock, ...node], env: { PATH: USUAL_PATH } };
}

export async function launchResident(
  commands: ResidentDeps['commands'],
  program: Program,
  exited: (how: string, code?: number) => void,
): Promise<ProcessId> {
  const started = await commands.launch({ ...residentCommand(program), log: program.log }, exited);
  // The daemon has already reported a refusal for its own threads.
  void requestRealTime(commands, started.pid);
  return started;
}

/**
 * A file in the run directory through which the daemon controls such a process. It is overwritten in place, which works
 * on a full file system. `read` and `write` throw HostError.
 */
export interface SharedFile {
  read<T extends NodeJS.ArrayBufferView>(data: T, offset: number): T;
  write(data: NodeJS.ArrayBufferView, offset: number): void;
  isDeleted(): boolean;
  close(): void;
}

export function openSharedFile(path: string): SharedFile {
  function access<T>(call: () => T): T {
    try {
      return call();
    } catch (error) {
      throw new HostError('EIO', hostError(error, `access ${path}`).message);
    }
  }
  const fd = access(() => openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600));
  const write = (data: NodeJS.ArrayBufferView, offset: number): void =>
    void access(() => writeSync(fd, data, 0, data.byteLength, offset));
  function read<T extends NodeJS.ArrayBufferView>(data: T, offset: number): T {
    access(() => readSync(fd, data, 0, data.byteLength, offset));
    return data;
  }
  return { read, write, isDeleted: () => fstatSync(fd).nlink === 0, close: () => closeSync(fd) };
}

/** Each file begins with a time (CLOCK_MONOTONIC). The double is written twice, so that a torn read can be detected. */
export const TIME_OFFSET = 0;

export function writeTime(file: SharedFile, time: number): void {
  file.write(Float64Array.of(time, time), TIME_OFFSET);
}

/** Returns 0 if the time has not been written, or is being written. */
export function readTime(file: SharedFile): number {
  const [time = 0, copy] = file.read(new Float64Array(2), TIME_OFFSET);
  return time === copy ? time : 0;
}
