/** `picket storage-helper`: executes the requests of client.ts from standard input. */
import { once } from 'node:events';
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { errorMessage } from '#src/base/ports.ts';
import {
  CHUNK_BYTES,
  type Exit,
  NOT_FOUND,
  type RemoteReply,
  type RemoteRequest,
  type RunOptions,
  SILENCE_MS,
} from '#src/base/remote-port.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { createFiles } from '../files.ts';
import { errorCode } from '../host-error.ts';
import { sendReply, serveRequests } from './json-lines.ts';

/** Resolves when the client is gone. The process exits, and releases its lock, only when its last program has exited. */
export async function serveRemoteHost(): Promise<void> {
  const files = createFiles();
  const reply = sendReply<RemoteReply>;
  const gone = serveRequests<RemoteRequest & { readonly id: number }>(SILENCE_MS, (request) => {
    execute(request).then(
      (value) => reply({ id: request.id, value }),
      (error: unknown) => reply({ id: request.id, error: errorMessage(error) }),
    );
  });

  async function execute(request: RemoteRequest & { readonly id: number }): Promise<unknown> {
    if (request.action === 'run') {
      const onProgress = (progress: string): void => reply({ id: request.id, progress });
      return run(request.argv, request.reportsProgress ? { ...request, onProgress } : request, gone.signal);
    }
    if (request.action === 'read') return read(request.path, request.offset);
    const data = Buffer.from(request.data, 'base64');
    if (request.action === 'append') return files.append(request.path, data, { sync: true });
    await files.makeDirectory(dirname(request.path));
    return files.writeDurably(request.path, data, request.mode);
  }

  // QEMU must be able to enter the directories that are created here.
  process.umask(0o022);
  reply({ id: 0 });
  await once(gone.signal, 'abort');
}

async function run(
  [file = '', ...args]: readonly string[],
  { input = '', timeout, onProgress }: RunOptions,
  gone: AbortSignal,
): Promise<Exit> {
  const child = execa(file, args, {
    input,
    env: { PATH: USUAL_PATH, LC_ALL: 'C', HOME: '/root' },
    extendEnv: false,
    reject: false,
    stripFinalNewline: false,
    // An LVM command that is killed halfway can leave a volume suspended, so neither Ctrl-C nor SIGKILL is sent to it.
    detached: true,
    forceKillAfterDelay: false,
    ...(timeout === undefined ? { cancelSignal: gone } : { timeout }),
  });
  if (onProgress !== undefined) createInterface({ input: child.stdout }).on('line', onProgress);
  const { exitCode, code, signal, stdout, stderr } = await child;
  if (code === 'ENOENT') return { code: NOT_FOUND, stdout: '', stderr: '' };
  return exitCode === undefined
    ? { code: -1, stdout: '', stderr: `terminated by ${signal ?? code}` }
    : { code: exitCode, stdout, stderr };
}

async function read(path: string, offset: number): Promise<string | undefined> {
  // Opening a named pipe must not block.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK).catch((error: unknown) => {
    if (errorCode(error) !== 'ENOENT') throw error;
  });
  if (file === undefined) return undefined;
  const chunks = await file.createReadStream({ start: offset, end: offset + CHUNK_BYTES - 1 }).toArray();
  return Buffer.concat(chunks).toString('base64');
}
