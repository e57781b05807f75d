/** A Picket installation (bundles, shell wrappers and Node.js) in one directory that every host mounts. */
import { cp, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { must } from '#test/lab/run.ts';

export const ROOT: string = join(import.meta.dirname, '../..');
/** The Picket that labs run: the sources, or the installation that `setup` has built for this test run. */
export const PICKET_HOME: string = process.env['PICKET_TEST_HOME'] ?? ROOT;

/** Runs once before the tests with real programs (vitest.config.ts), because installed programs start in half the time. */
export async function setup(): Promise<void> {
  if (process.env['PICKET_TEST_HOME'] !== undefined) return;
  const directory = join(ROOT, 'node_modules/.cache/picket-installed');
  await installPicket(directory);
  process.env['PICKET_TEST_HOME'] = directory;
}

/** Builds the installation from the current checkout (docs/install.md). The hosts see it as /usr/lib/picket. */
export async function installPicket(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  await must([process.execPath, `${ROOT}/tools/bundle.ts`, `${directory}/dist`], { timeout: 120_000 });
  await cp(`${ROOT}/bin`, `${directory}/bin`, { recursive: true });
  await cp(`${ROOT}/packaging`, `${directory}/packaging`, { recursive: true });
  await cp(process.execPath, `${directory}/bin/node`);
}
