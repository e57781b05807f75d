/**
 * Requests at most one process per event loop turn, because creating a process blocks the forking thread until the child
 * has executed its program.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createQueue } from '#src/base/queue.ts';

/** The daemon's forking thread gets several requests in advance, so that it continues while the main thread is busy. */
const MAX_PENDING = 8;

const enqueue = createQueue();
const pending = new Set<Promise<unknown>>();

/** Calls `spawn` in call order, and after the current turn's work, such as sending a datagram to a BMC. */
export async function inSpawnTurn<T>(spawn: () => Promise<T>): Promise<T> {
  const { result } = await enqueue(async () => {
    if (pending.size >= MAX_PENDING) await Promise.race(pending);
    await nextTurn();
    const result = spawn();
    const forget = (): boolean => pending.delete(settled);
    const settled: Promise<unknown> = result.then(forget, forget);
    pending.add(settled);
    return { result };
  });
  return result;
}

/** Calls `work` in a later turn, when no process is being created. Later requests wait until it has finished. */
export function inExclusiveTurn<T>(work: () => Promise<T>): Promise<T> {
  return enqueue(async () => {
    await Promise.all(pending);
    await nextTurn();
    return work();
  });
}
