/** Runs test/runner/run.ts on small test files. Stubs replace the linters and the package manager. */
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { tempDirectory } from '#test/api/serve.ts';
import { run } from '#test/lab/run.ts';
import { canRunOffline, OFFLINE } from './offline.ts';

const HERE = import.meta.dirname;
const PASSING = "test('a', () => {});";
const SKIPPED = "test('b', ({ skip }) => skip('needs a BMC'));";
const EXIT_CODES = { biome: 0, tsc: 0, oxlint: 0, knip: 0, 'dpkg-query': 1, 'apt-get': 100 };

async function runSuite(source: string, ...args: readonly string[]) {
  const root = await tempDirectory();
  const bin = `${root}/node_modules/.bin`;
  await mkdir(bin, { recursive: true });
  await symlink(`${HERE}/../../node_modules/vitest/vitest.mjs`, `${bin}/vitest`);
  for (const [name, code] of Object.entries(EXIT_CODES))
    await writeFile(`${bin}/${name}`, `#!/bin/sh\necho output of ${name}; exit ${code}\n`, { mode: 0o755 });
  const projects = [
    { test: { name: 'unit', globals: true, setupFiles: [`${HERE}/each-file.ts`] } },
    { test: { name: 'loopback', include: [] } },
  ];
  const config = { test: { reporters: ['default', `${HERE}/reporter.ts`], projects } };
  await writeFile(`${root}/vitest.config.mjs`, `export default ${JSON.stringify(config)};`);
  await writeFile(`${root}/one.test.js`, source);
  const env = { PATH: `${bin}:${process.env['PATH']}`, TMPDIR: root };
  return run([OFFLINE, process.execPath, `${HERE}/run.ts`, ...args], { cwd: root, env, timeout: 150_000 });
}

describe.runIf(canRunOffline())('the test runner', () => {
  test('fails a whole suite because of one skipped test, and names the test', async () => {
    const { code, stdout } = await runSuite(PASSING + SKIPPED, 'quick');
    expect(stdout).toContain('SKIPPED one.test.js > b: needs a BMC\n');
    expect(stdout).toMatch(/\n1 passed, 0 failed, 1 skipped\n$/);
    expect(code).toBe(1);
  });

  test('accepts skipped tests in a selection, unless no test has passed', async () => {
    expect((await runSuite(PASSING + SKIPPED, 'quick', 'one')).code).toBe(0);
    expect((await runSuite(SKIPPED, 'quick', 'one')).code).toBe(1);
  });

  test('stops if the packages cannot be installed, and prints the output of apt-get', async () => {
    const { code, stdout } = await runSuite(PASSING, 'integration', 'one');
    expect(stdout).toMatch(/output of apt-get\n+0 passed, 1 failed\n$/);
    expect(code).toBe(1);
  });

  test.each(['ip', '/bin/ip'])(
    'fails a quick test that runs %s, which a minimal system lacks',
    async (program) => {
      const runs = (file: string) =>
        `test('${file}', () => void process.getBuiltinModule('child_process').execFileSync('${file}', ['-V']));`;
      const { stdout } = await runSuite(runs('grep') + runs(program), 'quick');
      expect(stdout).toContain(`${program} ENOENT`);
      expect(stdout).toMatch(/\n1 passed, 1 failed\n$/);
    },
  );

  test('fails a test file that tries to leave loopback', async () => {
    const source = "test('a', () => fetch('http://10.77.0.1').catch(() => {}));";
    const { code, stdout } = await runSuite(source, 'quick');
    expect(stdout).toContain('outside loopback');
    expect(code).toBe(1);
  });
});
