/**
 * Keeps the daemon's code in memory. Under memory pressure, the kernel drops file-backed pages, and reading them back
 * from a busy disk would stall the heartbeats.
 */
import { readFileSync } from 'node:fs';
import { koffiFile } from '#src/host/installation.ts';

/** bin/picketd passes this option if the installation contains the addon that locks memory. */
const WITHOUT_LARGE_PAGES = '--use-largepages=off';
const WITH_LARGE_PAGES = '--use-largepages=silent';
/** Locks each page at its first use, so that the unused parts of Node.js take no memory. */
const MLOCK_ONFAULT = 1;
/** A readable, private mapping of a file in /proc/PID/maps. */
const FILE_MAPPING = /^([\da-f]+)-([\da-f]+) r..p \S+ \S+ \d+ +\//gm;

type Mlock2 = (address: bigint, length: bigint, flags: number) => number;
interface Koffi {
  load(library: string): { func(prototype: string): Mlock2 };
}

/**
 * Locks Node.js and its libraries in memory. If that fails, the process re-executes itself with large pages, which move
 * the code of Node.js to anonymous memory. Call this before the daemon has any state.
 */
export function lockCode(): void {
  const { execPath, execArgv, argv, env } = process;
  if (!execArgv.includes(WITHOUT_LARGE_PAGES) || lockMappedFiles()) return;
  const options = execArgv.map((option) => (option === WITHOUT_LARGE_PAGES ? WITH_LARGE_PAGES : option));
  process.execve?.(execPath, [execPath, ...options, ...argv.slice(1)], env);
}

/** Fails without CAP_IPC_LOCK or a sufficient RLIMIT_MEMLOCK, and if the addon was built for another platform. */
function lockMappedFiles(): boolean {
  try {
    const addon = { exports: {} as Koffi };
    process.dlopen(addon, koffiFile());
    const mlock2 = addon.exports.load('libc.so.6').func('int mlock2(uintptr_t, size_t, unsigned int)');
    // mlockall would also lock the heap, whose free pages V8 could then no longer return to the kernel.
    return [...readFileSync('/proc/self/maps', 'latin1').matchAll(FILE_MAPPING)].every(([, from, to]) => {
      const start = BigInt(`0x${from}`);
      return mlock2(start, BigInt(`0x${to}`) - start, MLOCK_ONFAULT) === 0;
    });
  } catch {
    return false;
  }
}
