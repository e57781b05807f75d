/** The steps that follow the backups of all nodes. */
import { errorCode } from '#src/host/host-error.ts';
import type { WorkerCalls } from './protocol.ts';
import { type Listener, STALLED, type Worker } from './worker.ts';

/**
 * The first worker that succeeds removes all old backups, unless each node has its own directory. The loss of a worker is no
 * error if another one succeeds. A reported failure is, because restic may have forgotten the backups without freeing their space.
 */
export async function pruneOn(
  workers: readonly Worker[],
  saved: Parameters<WorkerCalls['prune']>[0],
  warn: (text: string) => void,
  onRemoved: (source: string) => void,
  listener?: Listener,
): Promise<void> {
  const errors = new Map<Worker, unknown>();
  const warnings = new Set<string>();
  for (const worker of workers)
    await worker.call('prune', saved, { ...listener, line: (text) => warnings.add(text) }).then(
      (sources) => sources.forEach(onRemoved),
      (error: unknown) => errors.set(worker, error),
    );
  for (const text of warnings) warn(text);
  for (const [worker, error] of errors)
    if (errors.size === workers.length || !worker.ended.aborted) throw error;
}

/** The result is aborted if the target hangs. The worker is unavailable for other calls afterward. */
export function whenTargetHangs(worker: Worker): AbortSignal {
  const hung = new AbortController();
  worker.call('watch', null).catch((error: unknown) => {
    if (errorCode(error) === STALLED) hung.abort(error);
  });
  return hung.signal;
}
