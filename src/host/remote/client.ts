/** The real RemoteHost: `picket storage-helper`, started locally or through ssh. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { parseJson } from '#src/base/json.ts';
import { HostError, type Millis, type Program } from '#src/base/ports.ts';
import {
  type Exit,
  KEEPALIVE_MS,
  type RemoteHost,
  type RemoteReply,
  type RemoteRequest,
  type RunOptions,
} from '#src/base/remote-port.ts';
import { whenEnded } from '../shell.ts';

/** This includes the time for the operator to enter a password. */
const REPLY_MS: Millis = 180_000;

export interface RemoteConnection extends RemoteHost {
  close(): void;
}

/** Resolves when the helper is ready. If the program exits, the code of the HostError is its exit code. */
export async function openRemoteHost({ file, args, env }: Program): Promise<RemoteConnection> {
  const child = spawn(file, [...args], { env: { ...env }, stdio: 'pipe' });
  const pending = new Map<
    number,
    PromiseWithResolvers<unknown> & { readonly onProgress: RunOptions['onProgress'] }
  >();
  const keepalive = setInterval(() => child.stdin.write('\n'), KEEPALIVE_MS);
  let gone: HostError | undefined;
  let lastId = 0;

  function end(error: HostError): void {
    gone ??= error;
    clearInterval(keepalive);
    for (const { reject } of pending.values()) reject(gone);
    // A program that hangs on the node must not keep this process alive.
    for (const stream of child.stdio) stream?.destroy();
    child.unref();
  }

  async function response(
    id: number,
    timeout: Millis | undefined,
    onProgress?: RunOptions['onProgress'],
  ): Promise<unknown> {
    if (gone !== undefined) throw gone;
    const result = Promise.withResolvers<unknown>();
    pending.set(id, { ...result, onProgress });
    const timer =
      timeout &&
      setTimeout(() => end(new HostError('ETIMEDOUT', `timed out after ${timeout / 1_000} s`)), timeout);
    return result.promise.finally(() => {
      pending.delete(id);
      clearTimeout(timer);
    });
  }

  function send(request: RemoteRequest, onProgress?: RunOptions['onProgress']): Promise<unknown> {
    const id = ++lastId;
    child.stdin.write(`${JSON.stringify({ id, ...request })}\n`);
    return response(id, request.action === 'run' ? request.timeout : REPLY_MS, onProgress);
  }

  whenEnded(child, ({ code, message }) => end(new HostError(String(child.exitCode ?? code), message)));
  createInterface({ input: child.stdout }).on('line', (line) => {
    // Other lines come from a login script.
    const reply = parseJson<RemoteReply | null>(line);
    const result = reply && pending.get(reply.id);
    if (reply?.progress !== undefined) result?.onProgress?.(reply.progress);
    else if (reply?.error === undefined) result?.resolve(reply?.value);
    else result?.reject(new HostError('EIO', reply.error));
  });
  await response(0, REPLY_MS);
  const base64 = (data: Uint8Array): string => Buffer.from(data).toString('base64');
  return {
    run: async (argv, { onProgress, ...options }) =>
      (await send(
        { action: 'run', argv, ...options, reportsProgress: onProgress !== undefined },
        onProgress,
      )) as Exit,
    async read(path, offset) {
      const data = await send({ action: 'read', path, offset });
      return typeof data === 'string' ? Buffer.from(data, 'base64') : undefined;
    },
    write: async (path, data, mode) => void (await send({ action: 'write', path, data: base64(data), mode })),
    append: async (path, data) => void (await send({ action: 'append', path, data: base64(data) })),
    close: () => end(new HostError('EPIPE', 'the connection is closed')),
  };
}
