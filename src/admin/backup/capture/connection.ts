/** The command's connection to `picket backup-helper`, which runs locally or through ssh. */
import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { HostError, type Program } from '#src/base/ports.ts';
import { startHelper } from '#src/host/remote/json-lines.ts';
import { type Export, type ExportRequest, type Reply, type Request, runFile } from '../source/protocol.ts';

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
  const helper = startHelper<Request, Reply>(
    { file, args: [...(isRemote ? tunnel : []), ...args], env, detached: true },
    (reply) => {
      if (reply.type === 'failed') end(new HostError('EIO', `on ${node}, ${reply.message}`));
      else if (reply.type !== undefined) waiting.resolve(reply);
    },
    (code, message) =>
      end(
        new HostError(
          code,
          isReady ? `the connection to the backup helper on ${node} was lost: ${message}` : message,
        ),
      ),
  );
  const failure = new AbortController();
  let waiting = Promise.withResolvers<Reply>();
  let isReady = false;

  function end(error: HostError): void {
    failure.abort(error);
    waiting.reject(failure.signal.reason);
  }

  async function send(request: Request): Promise<Reply> {
    failure.signal.throwIfAborted();
    waiting = Promise.withResolvers();
    helper.send(request);
    return waiting.promise;
  }

  async function close(): Promise<void> {
    end(new HostError('EPIPE', 'the backup was interrupted'));
    helper.release();
    if (!isRemote) return;
    helper.child.kill();
    await rm(socket, { force: true });
  }

  await waiting.promise.catch(async (error: unknown) => {
    await close();
    throw error;
  });
  isReady = true;
  return {
    socket,
    failed: failure.signal,
    export: async (request) =>
      ((await send({ type: 'export', request })) as Extract<Reply, { type: 'exported' }>).export,
    finish: async () => void (await send({ type: 'finish' })),
    close,
  };
}
