/** The queue of the snapshots' copies on this node. */
import { open } from 'node:fs/promises';
import { execa } from 'execa';
import { COPY_QUEUE } from '#src/admin/storage/snapshot-lock.ts';

/** flock locks this process's descriptor, so the turn ends with the process at the latest. */
export async function inTurn(work: () => Promise<void>, cancelSignal: AbortSignal): Promise<void> {
  await using queue = await open(COPY_QUEUE, 'w');
  await execa('flock', ['0'], { stdin: queue.fd as 0, cancelSignal });
  await work();
}
