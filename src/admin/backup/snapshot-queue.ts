/** The queue of the snapshots' copies on this node. */
import { open } from 'node:fs/promises';
import { fail } from '#src/admin/storage/node.ts';
import { COPY_QUEUE } from '#src/admin/storage/snapshot-lock.ts';
import { runProgram } from './programs.ts';

/** flock locks this process's descriptor, so the turn ends with the process at the latest. */
export async function inTurn(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
  await using queue = await open(COPY_QUEUE, 'w');
  const { code, reason } = await runProgram(['flock', '3'], { descriptors: [queue.fd], signal });
  if (code !== 0) fail(`cannot lock ${COPY_QUEUE}: ${reason}`);
  await work();
}
