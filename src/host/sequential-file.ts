/** Reads a large file from its start to its end. */
import { chunksOf, ignoringAbsent } from './files.ts';

export interface SequentialFile extends AsyncDisposable {
  /** Returns no bytes at the end, and undefined if the file does not exist. */
  next(): Promise<Uint8Array | undefined>;
}

/** Reads piece by piece, so that the caller can stop at its own limit. */
export function openSequential(path: string): SequentialFile {
  const chunks = chunksOf(path)[Symbol.asyncIterator]();
  return {
    next: () =>
      ignoringAbsent(
        chunks.next().then(({ value = new Uint8Array() }) => value),
        `read ${path}`,
      ),
    [Symbol.asyncDispose]: async () => void (await chunks.return?.()),
  };
}
