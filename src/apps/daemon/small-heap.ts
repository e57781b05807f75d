/**
 * Returns a worker thread's unused heap to the kernel. V8 rarely compacts a heap this small, so each thread would keep
 * about 4 MiB of garbage. The main thread is left to V8, because a full collection pauses the heartbeats.
 */
import { getHeapStatistics } from 'node:v8';
import type { Millis } from '#src/base/ports.ts';

const INTERVAL: Millis = 15_000;
const GROWTH_BYTES = 2 * 1024 * 1024;

/** Compacts this thread's heap once, and again whenever it has grown. Requires --expose-gc (see bin/picketd). */
export function keepHeapSmall(interval = INTERVAL, growth = GROWTH_BYTES): void {
  const { gc } = globalThis;
  if (gc === undefined) return;
  let limit = 0;
  setInterval(() => {
    if (getHeapStatistics().total_physical_size <= limit) return;
    // Only this flavor also shrinks the young generation and releases the free pages.
    gc({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    limit = getHeapStatistics().total_physical_size + growth;
  }, interval).unref();
}
