/** Directories that take minutes to build. They are kept outside the repository, and rebuilt when their inputs change. */
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** $PICKET_LAB_CACHE, or picket-lab in $XDG_CACHE_HOME or else in /var/cache. */
export function cacheDirectory(): string {
  const { PICKET_LAB_CACHE: own, XDG_CACHE_HOME: caches } = process.env;
  return own ?? join(caches ?? '/var/cache', 'picket-lab');
}

const exists = async (path: string): Promise<boolean> =>
  (await stat(path).catch(() => undefined)) !== undefined;

/**
 * Resolves with the cache directory NAME-KEY, which `make` fills first if it is missing. A cached directory is always
 * complete. A failed build leaves nothing, and only one of two concurrent builds is kept.
 */
export async function cached(
  name: string,
  madeOf: readonly (string | Buffer)[],
  make: (directory: string) => Promise<void>,
): Promise<string> {
  const hash = createHash('sha256');
  for (const part of madeOf) hash.update(part).update('\0');
  const cache = cacheDirectory();
  const directory = join(cache, `${name}-${hash.digest('hex').slice(0, 16)}`);
  if (await exists(directory)) return directory;
  await mkdir(cache, { recursive: true });
  const work = await mkdtemp(join(cache, 'making-'));
  try {
    await make(work);
    await rename(work, directory).catch(async (error: unknown) => {
      if (!(await exists(directory))) throw error;
    });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
  return directory;
}
