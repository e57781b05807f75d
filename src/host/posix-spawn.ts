/**
 * Creates a process without copying the daemon's page tables. Node.js forks, which takes longer than a resource agent runs,
 * and a takeover needs hundreds of processes.
 */
import { constants } from 'node:os';
import type { Exit, SpawnSpec } from './spawn.ts';

/** POSIX_SPAWN_SETSIGDEF, POSIX_SPAWN_SETSIGMASK and POSIX_SPAWN_SETSID. */
const FLAGS = 0x8c;
const WNOHANG = 1;
/** This is larger than any of the opaque structures of the C library. */
const OPAQUE_BYTES = 512;

/** Node.js has this module only on some architectures, all of which have 64-bit pointers. */
const ffi: typeof import('node:ffi') | undefined = process.getBuiltinModule('node:ffi');
const returningInt = <const Types extends readonly string[]>(
  ...types: Types
): { arguments: Types; return: 'i32' } => ({ arguments: types, return: 'i32' });
const libc = ffi?.dlopen(null, {
  posix_spawn: returningInt('pointer', 'string', 'pointer', 'pointer', 'pointer', 'pointer'),
  posix_spawnattr_init: returningInt('pointer'),
  posix_spawnattr_setflags: returningInt('pointer', 'i16'),
  posix_spawnattr_setsigdefault: returningInt('pointer', 'pointer'),
  posix_spawn_file_actions_init: returningInt('pointer'),
  posix_spawn_file_actions_addopen: returningInt('pointer', 'i32', 'string', 'i32', 'u32'),
  posix_spawn_file_actions_adddup2: returningInt('pointer', 'i32', 'i32'),
  posix_spawn_file_actions_destroy: returningInt('pointer'),
  waitpid: returningInt('i32', 'pointer', 'i32'),
}).functions;

const attributes = Buffer.alloc(OPAQUE_BYTES);
const actions = Buffer.alloc(OPAQUE_BYTES);
libc?.posix_spawnattr_init(attributes);
libc?.posix_spawnattr_setflags(attributes, FLAGS);
libc?.posix_spawnattr_setsigdefault(attributes, Buffer.alloc(OPAQUE_BYTES, 0xff));

/**
 * Returns the PID, for which the caller must call `reap`. Returns undefined for a program that needs a pipe or a search of
 * PATH, and after any error. `spawnGroup` then applies, which also explains the error.
 */
export function spawnDirectly({ file, args, env, input, stdout, stderr }: SpawnSpec): number | undefined {
  const lists = [[file, ...args], Object.entries(env).map((entry) => entry.join('='))];
  const isPlain = input === undefined && typeof stdout === 'number' && file.startsWith('/');
  if (libc === undefined || !isPlain || lists.flat().some((text) => text.includes('\0'))) return undefined;
  const [argv = null, envp = null] = lists.map(stringArray);
  const pid = new Int32Array(1);
  libc.posix_spawn_file_actions_init(actions);
  const error =
    libc.posix_spawn_file_actions_adddup2(actions, stdout, 1) ||
    libc.posix_spawn_file_actions_adddup2(actions, stderr, 2) ||
    libc.posix_spawn_file_actions_addopen(actions, 0, '/dev/null', 0, 0) ||
    libc.posix_spawn(pid, file, actions, attributes, argv, envp);
  libc.posix_spawn_file_actions_destroy(actions);
  return error === 0 ? pid[0] : undefined;
}

/** Returns how the process has exited, or undefined while it runs. Any thread can call this. */
export function reap(pid: number): Exit | undefined {
  const result = new Int32Array(1);
  if (libc?.waitpid(pid, result, WNOHANG) !== pid) return undefined;
  const [status = 0] = result;
  const number = status & 0x7f;
  if (number === 0) return { kind: 'exited', code: status >> 8 };
  const [signal = String(number)] = Object.entries(constants.signals).find(([, one]) => one === number) ?? [];
  return { kind: 'signalled', signal };
}

/** The pointers and their strings share one buffer, so that the garbage collector keeps them together. */
function stringArray(texts: readonly string[]): Buffer {
  const sizes = texts.map((text) => Buffer.byteLength(text) + 1);
  let at = (texts.length + 1) * BigUint64Array.BYTES_PER_ELEMENT;
  const bytes = Buffer.from(new ArrayBuffer(sizes.reduce((sum, size) => sum + size, at)));
  const pointers = new BigUint64Array(bytes.buffer, 0, texts.length);
  const base = ffi?.getRawPointer(bytes) ?? 0n;
  for (const [index, text] of texts.entries()) {
    pointers[index] = base + BigInt(at);
    at += bytes.write(text, at) + 1;
  }
  return bytes;
}
