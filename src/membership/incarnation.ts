/** Identifies this run of the daemon by the kernel's boot ID and a persistent start counter. */
import type { Files } from '#src/host/ports.ts';
import type { DurableDirectory } from './durable-directory.ts';
import type { Incarnation } from './types.ts';

const NAME = 'starts';

/**
 * Increments the start counter and resolves when it is on disk. `known` lists this node's incarnations in the ledger,
 * from which counting resumes if the counter was lost. Rejects with HostError if the counter cannot be updated.
 */
export async function nextIncarnation(
  files: Files,
  directory: DurableDirectory,
  bootId: string,
  known: readonly Incarnation[] = [],
): Promise<Incarnation> {
  const text = Buffer.from((await files.read(`${directory.path}/${NAME}`)) ?? '').toString('latin1');
  // A torn or unrecognized file is ignored. Reusing a count within one boot would impersonate the previous daemon.
  const last = /^\d{1,9}\n$/.test(text) ? Number(text) : 0;
  const used = known.filter(({ boot }) => boot === bootId).map(({ count }) => count);
  const count = Math.max(last, ...used) + 1;
  await directory.write(NAME, () => Buffer.from(`${count}\n`));
  return { boot: bootId, count };
}
