/** The command's connection to `picket backup-helper`, which runs locally or through ssh. */
import { spawn } from 'node:child_process';
import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { createInterface } from 'node:readline';
import { parseJson } from '#src/base/json.ts';
import { HostError, type Program, pause } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { whenEnded } from '#src/host/shell.ts';
import {
  type Export,
  type ExportRequest,
  KEEPALIVE_MS,
  type Reply,
  type Request,
  runFile,
} from '../source/protocol.ts';

export interface Connection {
  /** The local socket of the NBD exports. */
  readonly socket: string;
  /** Aborted, with the error as its reason, if the helper fails or the connection is lost. */
  readonly failed: AbortSignal;
  export(request: ExportRequest): Promise<Export>;
  /** Releases the guest. Rejects unless everything that was read belongs to one point in time. */
  finish(): Promise<void>;
  /** The helper releases the guest without the command. */
  close(): Promise<void>;
}

/** Resolves when the helper is ready. If the program exits before that, the code of the HostError is its exit code. */
export async function connectHelper(
  { file, args, env }: Program,
  guest: string,
  node: string,
): Promise<Connection> {
  const isRemote = file === 'ssh';
  const socket = runFile(guest, isRemote ? `${process.pid}.tunnel` : 'nbd');
  const options = ['ExitOnForwardFailure=yes', 'StreamLocalBindUnlink=yes', 'ControlPath=none'];
  const tunnel = [...options.flatMap((option) => ['-o', option]), '-L', `${socket}:${runFile(guest, 'nbd')}`];
  await mkdir(dirname(socket), { recursive: true, mode: 0o700 });
  // Ctrl-Z must not stop the helper, which may have frozen the guest.
  const child = spawn(file, [...(isRemote ? tunnel : []), ...args], { env: { ...env }, detached: true });
  const failure = new AbortController();
  let waiting = Promise.withResolvers<Reply>();
  let isReady = false;

  function end(error: HostError): void {
    failure.abort(error);
    waiting.reject(failure.signal.reason);
  }

  async function keepAlive(): Promise<void> {
    for (
      const clock = createClock();
      !failure.signal.aborted;
      await pause(clock, KEEPALIVE_MS, failure.signal)
    )
      child.stdin.write('\n');
  }

  async function send(request: Request): Promise<Reply> {
    failure.signal.throwIfAborted();
    waiting = Promise.withResolvers();
    child.stdin.write(`${JSON.stringify(request)}\n`);
    return waiting.promise;
  }

  async function close(): Promise<void> {
    end(new HostError('EPIPE', 'the backup was interrupted'));
    for (const stream of child.stdio) stream?.destroy();
    child.unref();
    if (!isRemote) return;
    child.kill();
    await rm(socket, { force: true });
  }

  whenEnded(child, ({ code, message }) =>
    end(
      new HostError(
        String(child.exitCode ?? code),
        isReady ? `the connection to the backup helper on ${node} was lost: ${message}` : message,
      ),
    ),
  );
  createInterface({ input: child.stdout }).on('line', (line) => {
    // Other lines come from a login script.
    const reply = parseJson<Reply | null>(line);
    if (reply?.type === 'failed') end(new HostError('EIO', `on ${node}, ${reply.message}`));
    else if (reply?.type !== undefined) waiting.resolve(reply);
  });
  await waiting.promise.catch(async (error: unknown) => {
    await close();
    throw error;
  });
  isReady = true;
  void keepAlive();
  return {
    socket,
    failed: failure.signal,
    export: async (request) =>
      ((await send({ type: 'export', request })) as Extract<Reply, { type: 'exported' }>).export,
    finish: async () => void (await send({ type: 'finish' })),
    close,
  };
}
