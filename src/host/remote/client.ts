/** The real RemoteHost: `picket storage-helper`, started locally or through ssh. */
import { HostError, type Millis, type Program } from '#src/base/ports.ts';
import type { Exit, RemoteHost, RemoteReply, RemoteRequest, RunOptions } from '#src/base/remote-port.ts';
import { startHelper } from './json-lines.ts';

/** This includes the time for the operator to enter a password. */
const REPLY_MS: Millis = 180_000;

export interface RemoteConnection extends RemoteHost {
  close(): void;
}

/** Resolves when the helper is ready. If the program exits, the code of the HostError is its exit code. */
export async function openRemoteHost(program: Program): Promise<RemoteConnection> {
  const helper = startHelper<RemoteRequest & { readonly id: number }, RemoteReply>(
    program,
    receive,
    (code, message) => end(new HostError(code, message)),
  );
  const pending = new Map<
    number,
    PromiseWithResolvers<unknown> & { readonly onProgress: RunOptions['onProgress'] }
  >();
  let gone: HostError | undefined;
  let lastId = 0;

  function end(error: HostError): void {
    gone ??= error;
    for (const { reject } of pending.values()) reject(gone);
    helper.release();
  }

  function receive({ id, progress, error, value }: RemoteReply): void {
    const result = pending.get(id);
    if (progress !== undefined) result?.onProgress?.(progress);
    else if (error === undefined) result?.resolve(value);
    else result?.reject(new HostError('EIO', error));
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
    helper.send({ id, ...request });
    return response(id, request.action === 'run' ? request.timeout : REPLY_MS, onProgress);
  }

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
