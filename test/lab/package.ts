/** Builds Picket's packages from the current checkout. By default they are uncompressed, because they are installed immediately. */
import { mkdtemp, rm } from 'node:fs/promises';
import { BUILDERS } from '../../tools/package/builders.ts';
import { layOutTree } from '../../tools/package/tree.ts';
import { PICKET_HOME, ROOT } from './install.ts';

/** Builds each requested kind and version in `directory`, and resolves with the paths in the order of `BUILDERS`. */
export async function buildPackages(
  directory: string,
  wanted: Readonly<Partial<Record<'.deb' | '.rpm' | '.tar.gz', readonly string[]>>>,
  { quick = true } = {},
): Promise<readonly string[]> {
  const work = await mkdtemp(`${directory}/package-`);
  try {
    const tree = `${work}/tree`;
    layOutTree(tree, { version: '', epoch: 0 }, PICKET_HOME === ROOT ? undefined : `${PICKET_HOME}/dist`);
    const order = { tree, epoch: 0, output: directory, quick };
    return BUILDERS.flatMap(({ kind, build }) =>
      (wanted[kind] ?? []).map((version) => build({ ...order, version })),
    );
  } finally {
    await rm(work, { recursive: true });
  }
}
