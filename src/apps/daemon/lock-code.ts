/**
 * Keeps the daemon's code in memory. Under memory pressure, the kernel drops file-backed pages, and reading them back
 * from a busy disk would stall the heartbeats.
 */
import { readFileSync } from 'node:fs';

/** Locks each page at its first use, so that the unused parts of Node.js take no memory. */
const MLOCK_ONFAULT = 1;
/** A readable, private mapping of a file in /proc/PID/maps. */
const FILE_MAPPING = /^([\da-f]+)-([\da-f]+) r..p \S+ \S+ \d+ +\//gm;

/** Locks Node.js and its libraries in memory. Returns false without CAP_IPC_LOCK or a sufficient RLIMIT_MEMLOCK. */
export function lockCode(): boolean {
  // Node.js lacks this module on some architectures.
  const ffi: typeof import('node:ffi') | undefined = process.getBuiltinModule('node:ffi');
  if (ffi === undefined) return false;
  const { mlock2 } = ffi.dlopen(null, {
    mlock2: { arguments: ['pointer', 'u64', 'u32'], return: 'i32' },
  }).functions;
  // mlockall would also lock the heap, whose free pages V8 could then no longer return to the kernel.
  return [...readFileSync('/proc/self/maps', 'latin1').matchAll(FILE_MAPPING)].every(([, from, to]) => {
    const start = BigInt(`0x${from}`);
    return mlock2(start, BigInt(`0x${to}`) - start, MLOCK_ONFAULT) === 0;
  });
}
