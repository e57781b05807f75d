/** Reads a file or standard input piece by piece, so that the caller can stop at a limit. */
import { createReadStream } from 'node:fs';
import { errorCode, hostError } from './host-error.ts';

export interface SequentialFile extends AsyncDisposable {
  /** Returns no bytes at the end, and undefined if the file does not exist. */
  next(): Promise<Uint8Array | undefined>;
}

/** `-` is standard input, which cannot be opened by its path if it is a socket. */
export function openSequential(path: string): SequentialFile {
  const chunks = (path === '-' ? process.stdin : createReadStream(path))[Symbol.asyncIterator]();
  return {
    async next() {
      try {
        return (await chunks.next()).value ?? new Uint8Array();
      } catch (error) {
        if (errorCode(error) === 'ENOENT') return undefined;
        throw hostError(error, `read ${path}`);
      }
    },
    [Symbol.asyncDispose]: async () => void (await chunks.return?.()),
  };
}
