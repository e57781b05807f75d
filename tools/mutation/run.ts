/** `npm run test:mutation [-- PATTERN...]`: runs Stryker on the matching files of targets.ts. */
import { execFileSync } from 'node:child_process';
import { globSync, writeFileSync } from 'node:fs';
import { TARGETS } from './targets.ts';

/** Stryker needs about 200 packages, so it is installed on demand instead of by `npm ci`. */
const PACKAGE = '@stryker-mutator/core@10.3.0';
const HOME = '.stryker';

const patterns = process.argv.slice(2);
const targets = Object.entries(TARGETS).filter(([file]) => patterns.length === 0 || patterns.some((one) => `src/${file}`.includes(one)));
if (targets.length === 0) throw new Error(`No file in tools/mutation/targets.ts matches ${patterns.join(' or ')}`);
for (const path of targets.flatMap(([file, tests]) => [`src/${file}`, `test/${tests}`]))
  if (globSync(path).length === 0) throw new Error(`${path} does not exist. Correct tools/mutation/targets.ts`);

const config = {
  mutate: targets.map(([file]) => `src/${file}`),
  plugins: ['./tools/mutation/runner.ts'],
  testRunner: 'tables',
  concurrency: 1,
  // A timeout is treated as a detection, so a busy machine must not cause one.
  timeoutMS: 20_000,
  ignorePatterns: [HOME, '/dist', '/packages', '/coverage'],
  tempDirName: `${HOME}/tmp`,
  // Stryker would rewrite tsconfig.json with an API that TypeScript 7 does not have.
  tsconfigFile: '',
  disableTypeChecks: false,
  reporters: ['clear-text', 'html', 'json'],
  clearTextReporter: { reportTests: false, reportMutants: false },
  htmlReporter: { fileName: `${HOME}/report.html` },
  jsonReporter: { fileName: `${HOME}/report.json` },
  thresholds: { high: 95, low: 90, break: 90 },
};

const install = ['install', '--prefix', HOME, '--save-exact', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
execFileSync('npm', [...install, PACKAGE], { stdio: 'inherit' });
writeFileSync(`${HOME}/config.json`, JSON.stringify(config));
process.execve?.(process.execPath, [process.execPath, `${HOME}/node_modules/.bin/stryker`, 'run', `${HOME}/config.json`], {
  NODE_COMPILE_CACHE: `${process.cwd()}/${HOME}/cache`,
  ...process.env,
});
