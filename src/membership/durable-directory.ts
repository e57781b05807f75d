/**
 * The directory for files that a node must not lose. Space is reserved for each of them, so that a full disk does not
 * prevent a write. The space is never released, because the program that filled the disk would take it too.
 */
import { type Files, HostError } from '#src/base/ports.ts';

/** The reserved bytes by file name. A ledger of a thousand services fits, and the start counter needs only one block. */
const RESERVED = { ledger: 1024 * 1024, starts: 1 } as const;

export interface DurableDirectory {
  readonly path: string;
  /**
   * Replaces a file and resolves when it is on disk. `content` returns at least `size` bytes. Rejects with HostError,
   * leaving the old content intact.
   */
  write(name: keyof typeof RESERVED, content: (size: number) => Uint8Array): Promise<void>;
  /** Reserves the space, unless that has been done. Rejects with HostError. */
  reserve(): Promise<void>;
}

export function createDurableDirectory(files: Files, path: string): DurableDirectory {
  return {
    path,
    async write(name, content) {
      const file = `${path}/${name}`;
      try {
        await files.writeDurably(file, content(0), 0o600);
      } catch (error) {
        if (!isDiskFull(error)) throw error;
        if (!(await files.writeReserved(file, content(RESERVED[name])))) throw error;
      }
    },
    async reserve() {
      await files.reserve(new Map(Object.entries(RESERVED).map(([name, size]) => [`${path}/${name}`, size])));
    },
  };
}

export function isDiskFull(error: unknown): boolean {
  return error instanceof HostError && (error.code === 'ENOSPC' || error.code === 'EDQUOT');
}

export function isDiskReadOnly(error: unknown): boolean {
  return error instanceof HostError && error.code === 'EROFS';
}
