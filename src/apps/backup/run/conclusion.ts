/** The steps that follow the backups of all nodes. */
import { errorCode } from '#src/host/host-error.ts';
import type { WorkerCalls } from './protocol.ts';
import { STALLED, type Worker } from './worker.ts';

/**
 * Returns the sources of the removed backups. The first worker that succeeds removes all of them, unless each node has its own
 * directory. A node that cannot reach the target, or has left the cluster, must not prevent the removal.
 */
export async function pruneOn(
  workers: readonly Worker[],
  saved: Parameters<WorkerCalls['prune']>[0],
  warn: (text: string) => void,
): Promise<readonly string[]> {
  const removed: string[] = [];
  const errors: unknown[] = [];
  const warnings = new Set<string>();
  for (const worker of workers)
    await worker.call('prune', saved, { line: (text) => warnings.add(text) }).then(
      (sources) => removed.push(...sources),
      (error: unknown) => errors.push(error),
    );
  for (const text of warnings) warn(text);
  if (errors.length === workers.length) throw errors[0];
  return removed;
}

/** The result is aborted if the target hangs. The worker is unavailable for other calls afterward. */
export function whenTargetHangs(worker: Worker): AbortSignal {
  const hung = new AbortController();
  worker.call('watch', null).catch((error: unknown) => {
    if (errorCode(error) === STALLED) hung.abort(error);
  });
  return hung.signal;
}
