/** The workers of one run. Each is started when it is first needed, and is replaced after it has ended. */
import { errorCode } from '#src/host/host-error.ts';
import { STALLED, type Worker } from './worker.ts';

export interface Workers extends Disposable {
  /** Resolves with undefined if the node does not take part in the run. */
  on(node: string): Promise<Worker | undefined>;
  running(): readonly Worker[];
}

export function createWorkers(
  open: (node: string) => Promise<Worker | undefined>,
  interrupted: AbortSignal,
): Workers {
  const workers = new Map<string, Worker>();
  /** Each further attempt on such a node would wait for minutes, and could leave another unkillable process. */
  const hung = new Map<string, unknown>();
  const hasStalled = (worker: Worker | undefined): boolean => errorCode(worker?.ended.reason) === STALLED;

  function close(): void {
    for (const worker of workers.values()) worker.close();
  }
  interrupted.addEventListener('abort', close);

  return {
    async on(node) {
      interrupted.throwIfAborted();
      if (hung.has(node)) throw hung.get(node);
      const last = workers.get(node);
      if (last?.ended.aborted === false) return last;
      const worker = await open(node);
      if (worker === undefined) return undefined;
      workers.set(node, worker);
      interrupted.throwIfAborted();
      // The cause may have been the disk of one guest.
      if (hasStalled(last)) await worker.call('check', null).catch(() => {});
      if (hasStalled(worker)) hung.set(node, worker.ended.reason);
      return worker;
    },
    running: () => [...workers.values()].filter(({ ended }) => !ended.aborted),
    [Symbol.dispose]: close,
  };
}
