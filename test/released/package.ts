/** Builds the Debian package of a released commit with that commit's own tools. */
import { cp, glob, rm } from 'node:fs/promises';
import { basename } from 'node:path';
import { ROOT } from '#test/lab/install.ts';
import { must, run } from '#test/lab/run.ts';
import { cached } from '#test/vm/image/cache.ts';

const BUILD_MS = 900_000;

/** Resolves with a cached directory that contains only the .deb. The first call needs the Git history and npm's registry. */
export function releasedPackage(commit: string): Promise<string> {
  return cached('package', [commit], async (work) => {
    if ((await run(['git', '-C', ROOT, 'cat-file', '-e', `${commit}^{commit}`])).code !== 0)
      throw new Error(
        `the Git history lacks commit ${commit}; in a shallow clone, run git fetch --unshallow`,
      );
    const clone = `${work}/clone`;
    await must(['git', 'clone', '--quiet', '--shared', '--no-checkout', ROOT, clone], { timeout: BUILD_MS });
    const build = `git checkout --quiet ${commit} && npm ci && npm run package`;
    await must(['sh', '-c', build], { cwd: clone, timeout: BUILD_MS });
    for await (const file of glob(`${clone}/packages/*.deb`)) await cp(file, `${work}/${basename(file)}`);
    await rm(clone, { recursive: true });
  });
}
