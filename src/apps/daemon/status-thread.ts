/**
 * Serves status.sock from a separate thread, because every local user can connect to it. However many requests arrive,
 * the main thread, which sends the heartbeats, only has to produce one response at a time. If the load crashes the
 * worker thread, a new one is started.
 */
import { Worker } from 'node:worker_threads';
import type { ReadControl } from '#src/api/operations.ts';
import { answerRemote } from '#src/api/remote-control.ts';
import { type Address, type Clock, HostError, type Log, pause, waitAtMost } from '#src/base/ports.ts';
import { programFile } from '#src/host/installation.ts';
import { channelOf } from '#src/host/thread-channel.ts';

export interface StatusThread {
  /** Stops accepting requests and removes the socket file. */
  close(): Promise<void>;
}

export interface StatusTask {
  readonly socketPath: string;
  /** An optional TCP address for metrics, in addition to the socket. */
  readonly metrics?: Address | undefined;
}

/** The thread's first message: the reason why the socket cannot be created, or undefined on success. */
export type Begun = string | undefined;

interface Running {
  readonly worker: Worker;
  readonly ended: Promise<HostError>;
  readonly leave: () => void;
}

const AGAIN_MS = 1_000;
const CLOSE_MS = 3_000;
const HEAP_MB = 64;

/** Returns immediately, so that the node does not wait. If the socket cannot be created, it logs and retries. */
export function serveStatus(control: ReadControl, task: StatusTask, clock: Clock, log: Log): StatusThread {
  const closing = new AbortController();
  const closed = new Promise<undefined>((resolve) => {
    closing.signal.addEventListener('abort', () => resolve(undefined));
  });

  async function serve(): Promise<void> {
    const running = await begin(control, task, clock);
    const end = await Promise.race([closed, running.ended]);
    if (end === undefined) return close(running, clock);
    throw end;
  }

  const over = (async () => {
    while (!closing.signal.aborted) {
      await serve().catch((error: unknown) => {
        log.warn({ error }, `cannot serve ${task.socketPath}; retrying`);
      });
      await pause(clock, AGAIN_MS, closing.signal);
    }
  })();
  return {
    close() {
      closing.abort();
      return over;
    },
  };
}

async function begin(control: ReadControl, task: StatusTask, clock: Clock): Promise<Running> {
  const worker = new Worker(programFile('daemon/status-server'), {
    workerData: task,
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
  });
  const ended = new Promise<HostError>((resolve) => {
    let why = 'the worker thread exited';
    worker.on('error', (error) => {
      why += `: ${String(error)}`;
    });
    worker.on('exit', () => resolve(new HostError('ESTATUS', why)));
  });
  const first = new Promise<Begun>((resolve) => worker.once('message', resolve));
  const why = await Promise.race([first, ended]);
  if (why !== undefined) {
    // Otherwise the thread would wait for messages forever.
    await worker.terminate();
    throw typeof why === 'string' ? new HostError('ESTATUS', why) : why;
  }
  const leave = answerRemote(control, channelOf(worker), clock);
  void ended.then(leave);
  return { worker, ended, leave };
}

async function close({ worker, ended, leave }: Running, clock: Clock): Promise<void> {
  leave();
  worker.postMessage('close');
  await waitAtMost(clock, CLOSE_MS, ended);
  await worker.terminate();
}
