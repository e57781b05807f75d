/** Detects whether a process and its programs transfer data. qemu-img reports only each percent, which can take an hour. */
import { readdirSync, readFileSync } from 'node:fs';
import { open, statfs } from 'node:fs/promises';
import { MIB } from '#src/admin/storage/values.ts';
import { type Clock, pause } from '#src/base/ports.ts';
import { TICK_MS } from './protocol.ts';

/** Polling takes far longer than any timeout to write this much. */
const LEAST_BYTES = 4 * MIB;

/** The result returns whether data has been transferred since it last returned true. */
export function createActivityCheck(pid: number): () => boolean {
  let last = new Map(countersOf(String(pid)));
  let bytes = 0;
  return () => {
    const current = new Map(countersOf(String(pid)));
    for (const [thread, count] of current) bytes += Math.max(0, count - (last.get(thread) ?? 0));
    last = current;
    if (bytes < LEAST_BYTES) return false;
    bytes = 0;
    return true;
  };
}

/** For work that transfers no data. Calls `onReply` repeatedly, unless the probe hangs. */
export async function keepProbing(
  clock: Clock,
  probe: () => Promise<unknown>,
  onReply: () => void,
  over: AbortSignal,
): Promise<void> {
  for (; !over.aborted; await pause(clock, TICK_MS, over)) await probe().then(onReply, onReply);
}

/** This opens nothing, so the command of --after can unmount the target. */
export const query = (path: string): Promise<unknown> => statfs(path);

/** A file system on a block device answers queries from memory, so only a write shows that its device responds. */
export async function touchDurably(clock: Clock, path: string): Promise<void> {
  await using directory = await open(path, 'r');
  const now = new Date(clock.wall());
  await directory.utimes(now, now);
  await directory.sync();
}

/** The calls are synchronous, because a hung target can occupy the whole thread pool. */
function countersOf(pid: string): readonly (readonly [thread: string, bytes: number])[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
      const numbers = (file: string): readonly string[] =>
        readOrEmpty(`/proc/${pid}/task/${thread}/${file}`).match(/\d+/g) ?? [];
      const [read = 0, written = 0] = numbers('io').map(Number);
      // A main thread keeps reading the cluster's status while the target hangs. Files are read by the other threads.
      const own = [thread, written + (thread === pid ? 0 : read)] as const;
      return [own, ...numbers('children').flatMap(countersOf)];
    });
  } catch {
    return [];
  }
}

/** A thread can exit at any time. */
function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
