/**
 * `npm run package [-- --output DIRECTORY --arch arm64]` builds .deb, .rpm and .tar.gz packages, with Node.js, and
 * their SHA256SUMS. The build is reproducible for the same sources and SOURCE_DATE_EPOCH (default: the commit time).
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ARCHITECTURES, buildAll } from './package/builders.ts';
import { releaseOf } from './package/release.ts';
import { layOutTree, ROOT } from './package/tree.ts';

const { values } = parseArgs({
  options: {
    output: { type: 'string', default: `${ROOT}/packages` },
    arch: { type: 'string', default: process.arch },
  },
});
if (!Object.hasOwn(ARCHITECTURES, values.arch)) {
  console.error(`--arch: unknown architecture ${values.arch}. Choose from: ${Object.keys(ARCHITECTURES).join(' ')}`);
  process.exit(2);
}
const release = { ...(await releaseOf(ROOT)), arch: values.arch };
const work = mkdtempSync(join(tmpdir(), 'picket-package-'));
try {
  const tree = `${work}/tree`;
  layOutTree(tree, release);
  const { built, missing } = buildAll({ ...release, tree, output: resolve(values.output) });
  console.log(built.join('\n'));
  if (missing.length > 0) console.error(missing.join('\n'));
} finally {
  rmSync(work, { recursive: true, force: true });
}
