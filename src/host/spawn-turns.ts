/**
 * Creates one process at a time, and at most one per event loop turn. Creating a process blocks the forking thread until
 * the child has executed its program. Requests wait here instead of in that thread, so that they can still be canceled.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { createQueue } from './queue.ts';

const enqueue = createQueue();

/** Calls `spawn` after all earlier calls, and after the current turn's work, such as sending a datagram to a BMC. */
export function inSpawnTurn<T>(spawn: () => Promise<T>): Promise<T> {
  return enqueue(() => nextTurn().then(spawn));
}
