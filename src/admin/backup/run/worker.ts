/** The command's connection to a worker, which runs locally or through ssh. A worker that makes no progress is abandoned. */
import { duration } from '#src/base/elapsed-time.ts';
import { type Clock, HostError, type Millis, type Program, pause } from '#src/base/ports.ts';
import { startHelper } from '#src/host/remote/json-lines.ts';
import { TICK_MS, type WorkerCalls, type WorkerMessage, type WorkerRequest } from './protocol.ts';

export interface Listener {
  readonly line?: (text: string) => void;
  readonly verification?: (text: string, isDamage: boolean) => void;
  readonly progress?: (fraction: number) => void;
}

export interface Worker {
  /** Aborted when the worker is no longer usable. The code of the reason is STALLED, or the exit code of the program. */
  readonly ended: AbortSignal;
  call<Name extends keyof WorkerCalls>(
    name: Name,
    argument: Parameters<WorkerCalls[Name]>[0],
    listener?: Listener,
  ): ReturnType<WorkerCalls[Name]>;
  /** The worker aborts its call, removes the incomplete backup, and exits. */
  close(): void;
}

export const STALLED = 'STALLED';

/** How long a call may transfer no data. A save outlasts the restart of a file server, and restic's deletions transfer little. */
const STALL_MS: Readonly<Record<keyof WorkerCalls, Millis>> = {
  open: 120_000,
  check: 180_000,
  save: 300_000,
  watch: 300_000,
  verify: 1_800_000,
  prune: 1_800_000,
};
/** Shorter than the stop timeout of picket-backup.service. */
export const CLOSE_MS: Millis = 20_000;

export function startWorker(program: Program, node: string, location: string, clock: Clock): Worker {
  // Ctrl-C must not end the connection before the worker has cleaned up. A local restic may need the terminal.
  const { child, send, release } = startHelper<WorkerRequest, WorkerMessage>(
    { ...program, detached: program.file === 'ssh' },
    receive,
    (code, message) =>
      end(
        code,
        hasReplied ? `the backup process on ${node} was lost: ${child.signalCode ?? message}` : message,
      ),
  );
  const ended = new AbortController();
  let pending: (Listener & PromiseWithResolvers<unknown> & { readonly limit: Millis }) | undefined;
  let hasReplied = false;
  /** This counts ticks, so that the time during which the command is suspended does not count. */
  let idle: Millis = 0;

  function end(code: string, message: string): void {
    ended.abort(new HostError(code, message));
    pending?.reject(ended.signal.reason);
    child.kill('SIGKILL');
    release();
  }

  async function watch(): Promise<void> {
    for (; !ended.signal.aborted; await pause(clock, TICK_MS, ended.signal), idle += TICK_MS) {
      if (pending !== undefined && idle >= pending.limit)
        end(
          STALLED,
          `the backup has made no progress for ${duration(pending.limit)}. Verify that ${location} responds on ${node}`,
        );
    }
  }

  function receive(message: WorkerMessage): void {
    if (message.type === undefined) return;
    [idle, hasReplied] = [0, true];
    if (message.type === 'line') pending?.line?.(message.text);
    if (message.type === 'verification')
      (pending?.verification ?? pending?.line)?.(message.text, message.isDamage);
    if (message.type === 'progress') pending?.progress?.(message.fraction);
    if (message.type === 'result') pending?.resolve(message.value);
    if (message.type === 'failed') pending?.reject(new HostError(message.code, message.text));
  }

  void watch();

  async function call(name: keyof WorkerCalls, argument: unknown, listener: Listener = {}): Promise<unknown> {
    ended.signal.throwIfAborted();
    idle = 0;
    pending = { ...listener, ...Promise.withResolvers(), limit: STALL_MS[name] };
    send({ call: name, argument });
    return pending.promise.finally(() => {
      pending = undefined;
    });
  }

  return {
    ended: ended.signal,
    call: call as Worker['call'],
    close() {
      child.stdin.end();
      void pause(clock, CLOSE_MS, ended.signal).then(() => end('ECANCELED', 'the backup was interrupted'));
    },
  };
}
