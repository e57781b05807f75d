/** Measures the free space of a file system. */
import { stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { DiskSpace } from '#src/base/ports.ts';

/** Returns undefined if the file system cannot be examined. */
export async function diskSpace(path: string): Promise<DiskSpace | undefined> {
  try {
    // A full ext4 still reports 16 MiB in `bfree`, which even root cannot use.
    const { bavail, blocks, bsize } = await statfs(path);
    return { available: bavail * bsize, size: blocks * bsize, mount: await mountOf(path) };
  } catch {
    return undefined;
  }
}

async function mountOf(path: string): Promise<string> {
  const above = dirname(path);
  if (above === path) return path;
  const [here, there] = await Promise.all([stat(path), stat(above)]);
  return here.dev === there.dev ? mountOf(above) : path;
}
