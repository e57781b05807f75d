/**
 * `npm run test:lab`: installs what the selected files need, builds the host image, and runs the files.
 *
 *     --since COMMIT   omit the files whose last run on that commit or a later one passed
 *     --resume         the same as --since HEAD
 *     --list           print the last result of each file instead of running it
 *
 * Other arguments are passed to vitest, so a part of a file's name selects that file. The last line is always
 * `N passed, M failed`, and the exit code is 0 only if something passed and nothing failed.
 */
import { spawn } from 'node:child_process';
import { parseArgs } from 'node:util';
import { parseCLI } from 'vitest/node';
import { obtainComponents } from '#test/runner/components.ts';
import { installPackages } from '#test/runner/packages.ts';
import { LAB_FILES } from '#test/runner/suites.ts';
import { obtainImage } from './image/image.ts';
import { HOST_PACKAGES } from './image/packages.ts';
import { commitOf, commitsSince, hasPassed, lastResults, resultLine } from './results.ts';

const OPTIONS = {
  since: { type: 'string' },
  resume: { type: 'boolean' },
  list: { type: 'boolean' },
} as const;

const args = process.argv.slice(2);
const { values, tokens } = parseArgs({ args, options: OPTIONS, strict: false, tokens: true });
const own = tokens.flatMap((token) => {
  if (token.kind !== 'option' || !(token.name in OPTIONS)) return [];
  return token.inlineValue === false ? [token.index, token.index + 1] : [token.index];
});
const passedOn = args.filter((_, index) => !own.includes(index));

async function prepare(files: readonly string[]): Promise<void> {
  const inBrowser = files.filter((file) => file.startsWith('test/vm/browser/'));
  if (process.getuid?.() !== 0) throw new Error('the lab requires root');
  await obtainComponents();
  installPackages([...HOST_PACKAGES, ...(inBrowser.length > 0 ? ['chromium'] : [])]);
  // The first image build takes minutes, and only virtual hosts need it.
  if (files.some((file) => file.startsWith('test/vm/') && !inBrowser.includes(file)))
    await obtainImage(console.log);
}

async function main(): Promise<void> {
  const { filter } = parseCLI(['vitest', 'run', ...passedOn]);
  const selected = LAB_FILES.filter(
    (file) => filter.length === 0 || filter.some((part) => file.includes(part)),
  ).toSorted();
  if (selected.length === 0)
    throw new Error(`no lab file matches ${filter.join(' ')}; --list shows the files`);
  const since = commitOf(String(values.since ?? 'HEAD'));
  const resumes = values.since !== undefined || values.resume === true;
  if (resumes && since === undefined)
    throw new Error(`git does not know the commit ${values.since ?? 'HEAD'}`);
  const results = lastResults(commitsSince(since ?? ''));
  const remaining = selected.filter((file) => !hasPassed(results.get(file)));

  if (values.list === true || (resumes && remaining.length === 0)) {
    for (const file of selected) console.log(resultLine(file, results.get(file)));
    const failed = remaining.filter((file) => results.has(file)).length;
    console.log(`Files not run: ${remaining.length - failed}`);
    console.log(`${selected.length - remaining.length} passed, ${failed} failed`);
    process.exitCode = remaining.length === 0 ? 0 : 1;
    return;
  }

  const files = resumes ? remaining : selected;
  await prepare(files);
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--config', 'vitest.vm.config.ts'];
  const options = passedOn.filter((word) => !filter.includes(word));
  spawn(process.execPath, [...vitest, ...files, ...options], { stdio: 'inherit' }).once('exit', (code) => {
    process.exitCode = code ?? 1;
  });
}

try {
  await main();
} catch (error) {
  console.log(error instanceof Error ? error.message : String(error));
  console.log('0 passed, 1 failed');
  process.exitCode = 1;
}
