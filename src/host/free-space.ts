/** Detects a disk that is nearly full or read-only. */
import { access, constants, stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Below this much free space, writes may soon fail, because a growing log can fill it in minutes. */
const LOW_BYTES = 16 * 1024 * 1024;
/** A relative threshold, so that a small file system is not always reported as low on space. */
const LOW_PART = 0.1;
/** With less than this fraction available, df shows the disk as 100% full, because file systems reserve some space. */
const FULL_PART = 0.01;
/** Files that take more than this fraction of the disk are worth investigating. */
const LARGE_PART = 0.04;
const MEBIBYTE = 1024 * 1024;

export interface Scarcity {
  readonly full: boolean;
  /** The mount point. */
  readonly mount: string;
  /** The size in MiB from which a file on this disk is considered large. */
  readonly large: number;
}

/** Describes the shortage of space at `path`. Returns undefined if there is enough space, or if it is unknown. */
export async function scarcity(path: string): Promise<Scarcity | undefined> {
  try {
    const { bfree, bavail, blocks, bsize } = await statfs(path);
    const [free, size] = [bfree * bsize, blocks * bsize];
    if (free >= Math.min(LOW_BYTES, size * LOW_PART)) return undefined;
    const large = Math.ceil((size * LARGE_PART) / MEBIBYTE);
    return { full: bavail < blocks * FULL_PART, mount: await mountOf(path), large };
  } catch {
    return undefined;
  }
}

/** The kernel makes a file system read-only after an I/O error. An idle node writes nothing, so it would not notice. */
export function isReadOnly(path: string): Promise<boolean> {
  return access(path, constants.W_OK).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === 'EROFS',
  );
}

async function mountOf(path: string): Promise<string> {
  const above = dirname(path);
  if (above === path) return path;
  const [here, there] = await Promise.all([stat(path), stat(above)]);
  return here.dev === there.dev ? mountOf(above) : path;
}
