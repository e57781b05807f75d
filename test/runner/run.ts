/**
 * Runs a test suite. `quick` (`npm test`) is the linters, the type checker and the short tests that need neither root nor Debian
 * packages. `integration` (`npm run test:integration`) installs those packages and runs the rest.
 *
 * Further arguments are passed to vitest, and select from all projects. The last line is always `N passed, M failed`, where a
 * failed check is one failure. A file that only missed deadlines is rerun alone (rerun.ts). A whole suite
 * also fails if a test was skipped.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { canRunOffline, OFFLINE } from './offline.ts';
import { type Again, readAgain } from './rerun.ts';
import { SLOW_LINE, slowest } from './slowest.ts';

const WHEN_IDLE = join(import.meta.dirname, 'when-idle.sh');
const COMPONENTS = join(import.meta.dirname, 'components.ts');
const MINIMAL = join(import.meta.dirname, 'minimal.sh');
const COUNTS = /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/;

interface Step {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
}

const STEPS: readonly Step[] = [
  { name: 'form (biome)', command: ['biome', 'check', '--error-on-warnings'] },
  { name: 'types (tsc)', command: ['tsc', '--noEmit', '-p', '.'] },
  { name: 'types of the web page (tsc)', command: ['tsc', '--noEmit', '-p', 'src/apps/web/page'] },
  { name: 'types of its browser tests (tsc)', command: ['tsc', '--noEmit', '-p', 'test/vm/browser'] },
  { name: 'promises (oxlint)', command: ['oxlint', '--type-aware', 'src', 'test', 'bench', 'tools'] },
  { name: 'dead code (knip)', command: ['knip', '--no-progress'] },
];

interface Result {
  readonly ok: boolean;
  readonly output: string;
}

const env: NodeJS.ProcessEnv = {
  ...process.env,
  // The tests start Node.js thousands of times.
  NODE_COMPILE_CACHE: join(process.cwd(), 'node_modules/.cache/picket'),
  // Otherwise bash mistakes Node's pipes for a remote shell, and reads the user's .bashrc before each command.
  SHLVL: '2',
  PATH: `${join(process.cwd(), 'node_modules/.bin')}:${process.env['PATH'] ?? ''}`,
};

/** Prints vitest's output without its slowest files and its count, because they are printed for all runs at the end. */
function print(text: string): void {
  const lines = text.split(/(?<=\n)/);
  process.stdout.write(
    lines.filter((line) => ![COUNTS, SLOW_LINE].some((one) => one.test(line.trimEnd()))).join(''),
  );
}

/** Resolves with the output when the command exits. With `show`, the output is also printed line by line. */
function run([file, ...args]: Step['command'], show: boolean): Promise<Result> {
  return new Promise((resolve) => {
    const child = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    let shown = 0;
    const pass = (piece: Buffer): void => {
      output += piece.toString();
      const end = output.lastIndexOf('\n') + 1;
      if (!show || end === shown) return;
      print(output.slice(shown, end));
      shown = end;
    };
    child.stdout.on('data', pass);
    child.stderr.on('data', pass);
    child.on('error', (error) => resolve({ ok: false, output: `${output}\n${error.message}\n` }));
    child.on('close', (code) => resolve({ ok: code === 0, output }));
  });
}

/** Runs the checks in the CPU time that the tests leave idle, and returns the names of those that failed. */
async function runChecks(): Promise<readonly string[]> {
  const failures: string[] = [];
  const started = STEPS.map(({ name, command }) => ({
    name,
    result: run(['nice', '-n', '19', ...command], false),
  }));
  for (const { name, result } of started) {
    const { ok, output } = await result;
    console.log(`${ok ? 'ok    ' : 'FAILED'} ${name}`);
    if (ok) continue;
    failures.push(name);
    process.stdout.write(output);
  }
  return failures;
}

interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  readonly again: readonly Again[];
  /** vitest's line for each failed test. They are repeated at the end, where a truncated log still has them. */
  readonly failures: readonly string[];
  readonly slow: readonly string[];
}

function countsOf({ ok, output }: Result): Counts {
  const counts = output.trimEnd().split('\n').at(-1)?.match(COUNTS);
  const failedTests = Number(counts?.[2] ?? 0);
  return {
    passed: Number(counts?.[1] ?? 0),
    // vitest may also fail without a failed test: no test found, or a crash.
    failed: !ok && failedTests === 0 ? 1 : failedTests,
    skipped: Number(counts?.[3] ?? 0),
    again: readAgain(output),
    failures: stripVTControlCharacters(output).match(/^ FAIL .*(\n.*Error.*)?/gm) ?? [],
    slow: slowest(output.split('\n')),
  };
}

function sum(runs: readonly Counts[]): Counts {
  const total = (key: 'passed' | 'failed' | 'skipped'): number => runs.reduce((n, one) => n + one[key], 0);
  return {
    passed: total('passed'),
    failed: total('failed'),
    skipped: total('skipped'),
    again: runs.flatMap(({ again }) => again),
    failures: runs.flatMap(({ failures }) => failures),
    slow: slowest(runs.flatMap(({ slow }) => slow)),
  };
}

function vitestCommand(...args: readonly string[]): Step['command'] {
  const command = ['vitest', 'run', ...args] as const;
  const limited = isMinimal ? ([MINIMAL, ...command] as const) : command;
  return canRunOffline() ? [OFFLINE, ...limited] : limited;
}

async function vitest(...args: readonly string[]): Promise<Counts> {
  return countsOf(await run(vitestCommand(...args), true));
}

async function runQuick(): Promise<Counts> {
  const checks = runChecks();
  // An ordinary user runs these tests on the machine's network, so even an attempt to use it fails (each-file.ts).
  if (canRunOffline()) env['PICKET_LOOPBACK_ONLY'] = '1';
  const tests = await vitest('--project', 'unit', '--project', 'loopback');
  const failures = await checks;
  return sum([{ passed: 0, failed: failures.length, skipped: 0, again: [], failures, slow: [] }, tests]);
}

/** The package installation and the tests with real components often wait, so the simulations run in the idle time. */
async function runIntegration(): Promise<Counts> {
  const simulations = run([WHEN_IDLE, ...vitestCommand('--project', 'simulation')], true);
  await obtainPackages();
  const real = await vitest('--project', 'programs', '--project', 'clusters');
  return sum([real, countsOf(await simulations)]);
}

/** A busy machine does not explain more missed deadlines than this. */
const MOST_AGAIN = 8;

/** Reruns each file that only missed deadlines, alone. In the result, `again` lists the files that were rerun. */
async function rerun(first: Counts): Promise<Counts> {
  let { passed, failed, skipped, failures } = first;
  if (first.again.length > MOST_AGAIN) return { ...first, again: [] };
  for (const { file, ...before } of first.again) {
    console.log(`\n${file} missed a deadline (see above); rerunning it alone`);
    const alone = await vitest(file, '--maxWorkers=1');
    console.log(`${file} alone: ${alone.passed} passed, ${alone.failed} failed\n`);
    passed += alone.passed - before.passed;
    failed += alone.failed - before.failed;
    skipped += alone.skipped - before.skipped;
    failures = [...failures.filter((line) => !line.includes(file)), ...alone.failures];
  }
  return { ...first, passed, failed, skipped, failures };
}

/** Downloads all packages in advance, because the tests have no network. Exits if that fails. */
async function obtainPackages(): Promise<void> {
  // The installation blocks its process, and this one must keep reading the output of the simulations.
  if ((await run([process.execPath, COMPONENTS], true)).ok) return;
  console.log('0 passed, 1 failed');
  process.exit(1);
}

const [suite, ...args] = process.argv.slice(2);
if (suite === 'integration' && args.length > 0) await obtainPackages();
const isMinimal = suite !== 'integration' && args.length === 0;
const runSuite = suite === 'integration' ? runIntegration : runQuick;
const first = await (args.length === 0 ? runSuite() : vitest(...args));
const { passed, failed, skipped, again, failures, slow } = await rerun(first);
const isIncomplete = args.length === 0 && skipped > 0;
process.exitCode = failed > 0 || isIncomplete ? 1 : 0;
for (const line of [...slow, ...failures]) console.log(line);
if (isIncomplete) console.log('FAILED because tests were skipped');
console.log(`Reruns after a missed deadline: ${again.length}`);
console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`);
