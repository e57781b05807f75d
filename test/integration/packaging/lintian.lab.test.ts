/** Checks the complete .deb with Debian's lintian, which takes too long for `npm run test:integration`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '#test/lab/run.ts';
import { BUILDERS } from '../../../tools/package/builders.ts';
import { releaseOf } from '../../../tools/package/release.ts';
import { layOutTree, ROOT } from '../../../tools/package/tree.ts';

const missing = await run(['lintian', '--version']).then(
  () => undefined,
  () => 'needs lintian',
);

test.skipIf(missing)('lintian reports no errors and no warnings', async () => {
  const output = mkdtempSync(`${tmpdir()}/picket-lintian-`);
  onTestFinished(() => rmSync(output, { recursive: true, force: true }));
  const release = await releaseOf(ROOT);
  const tree = `${output}/tree`;
  layOutTree(tree, release);
  const debs = BUILDERS.filter(({ kind }) => kind === '.deb').map(({ build }) =>
    build({ ...release, tree, output }),
  );
  // The spelling check of Node.js is slow, and reports neither errors nor warnings.
  const skipped = '--dont-check-part=binaries/spelling';
  const result = await run(['lintian', '--fail-on=error,warning', skipped, ...debs], { timeout: 900_000 });
  expect(result).toMatchObject({ code: 0, stdout: '' });
});
