/**
 * `npm run test:lab`: installs the required Debian packages, builds the host image, and runs test/vm.
 *
 * Arguments are passed on to vitest (a part of a file's name runs that file). The last line printed is always `N passed,
 * M failed`, and the exit code is 0 only if something passed and nothing failed.
 */
import { spawn } from 'node:child_process';
import { installPackages } from '../packages.ts';
import { LONG_TESTS } from '../thorough.ts';
import { obtainImage } from './image/image.ts';
import { HOST_PACKAGES } from './image/packages.ts';

const names = process.argv.slice(2).filter((word) => !word.startsWith('-'));
const areAll = (suites: readonly string[]): boolean =>
  names.length > 0 && names.every((name) => suites.some((suite) => suite.includes(name)));
/** The web page needs daemons and a browser, and no hosts. */
const inBrowser = areAll(['browser']);
/** The first image build takes minutes, and tests that use only namespaces do not need it. */
const withoutMachines = inBrowser || areAll([...LONG_TESTS, 'test/lab/']);

try {
  installPackages(inBrowser ? ['chromium'] : [...HOST_PACKAGES, 'chromium']);
  if (process.getuid?.() !== 0) throw new Error('the virtual machine lab requires root');
  if (!withoutMachines) await obtainImage(console.log);
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--config', 'vitest.vm.config.ts'];
  const child = spawn(process.execPath, [...vitest, ...process.argv.slice(2)], { stdio: 'inherit' });
  child.once('exit', (code) => {
    process.exitCode = code ?? 1;
  });
} catch (error) {
  console.log(error instanceof Error ? error.message : String(error));
  console.log('0 passed, 1 failed');
  process.exitCode = 1;
}
