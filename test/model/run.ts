/**
 * `npm run test:model` runs Spin on every check in checks.ts, two at a time. `--quick` runs the two-node model and
 * seven switches in under a minute. `--only WORD` runs the checks whose name contains WORD.
 *
 * It needs spin and gcc, and installs them when run as root on Debian. It prints one line per check and then
 * `N passed, M failed`, and exits with 0 only if all passed. A failed check keeps its directory with the trail.
 */
import { execFileSync, spawn } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { CHECKS, type Check } from './checks.ts';

const CONCURRENCY = 2;
const DEPTH = 1_000_000;
/** The hash table size as a power of two: 64 MB plus the states for `exact`, and 256 MB for `bits`. */
const SLOTS = { exact: 23, bits: 31 };
const COMPILE = {
  exact: ['-O2', '-w', '-DSAFETY', '-DNOREDUCE', '-DCOLLAPSE', '-DMEMLIM=6000'],
  bits: ['-O2', '-w', '-DSAFETY', '-DNOREDUCE', '-DBITSTATE', '-DMEMLIM=6000'],
};

interface Outcome {
  readonly output: string;
  readonly cutOff: boolean;
}

interface Found {
  readonly violation: boolean;
  /** The search covered everything within the bounds. */
  readonly complete: boolean;
  /** Undefined when the checker gave no result. */
  readonly states: number | undefined;
}

function has(program: string): boolean {
  try {
    execFileSync('which', [program], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

function missingPrograms(): readonly string[] {
  return ['spin', 'gcc'].filter((name) => !has(name));
}

function installPrograms(): void {
  const missing = missingPrograms();
  if (missing.length === 0 || process.getuid?.() !== 0) return;
  console.log(`Installing ${missing.join(' ')} ...`);
  const environment = {
    stdio: 'ignore' as const,
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    timeout: 300_000,
  };
  try {
    execFileSync('apt-get', ['update'], environment);
    execFileSync(
      'apt-get',
      ['install', '-y', '--no-install-recommends', ...missing, 'libc6-dev'],
      environment,
    );
  } catch {
    console.log('Installation failed.');
  }
}

/** Runs a program. Sends SIGINT at the time limit, and SIGKILL 20 s later. */
function call(directory: string, file: string, args: readonly string[], seconds: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = spawn('nice', [file, ...args], { cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    let cutOff = false;
    const take = (piece: Buffer): void => {
      output += piece.toString();
    };
    child.stdout.on('data', take);
    child.stderr.on('data', take);
    const end = setTimeout(() => {
      cutOff = true;
      child.kill('SIGINT');
    }, seconds * 1_000);
    const last = setTimeout(() => child.kill('SIGKILL'), (seconds + 20) * 1_000);
    const over = (): void => {
      clearTimeout(end);
      clearTimeout(last);
      resolve({ output, cutOff });
    };
    child.on('error', over);
    child.on('close', over);
  });
}

function read({ output, cutOff }: Outcome): Found {
  const errors = output.match(/errors: (\d+)/)?.[1];
  const states = output.match(/(\d+(?:\.\d+e\+\d+)?) states, stored/)?.[1];
  const whole = !cutOff && !/Search not completed|max search depth too small|out of memory/.test(output);
  const isKnown = errors !== undefined && states !== undefined;
  return { violation: Number(errors) > 0, complete: whole, states: isKnown ? Number(states) : undefined };
}

function isExpected(check: Check, { violation, complete, states }: Found): boolean {
  if (states === undefined) return false;
  switch (check.expect) {
    case 'violation':
      return violation;
    case 'safe so far':
      return !violation;
    case 'safe':
    case 'second line':
      return !violation && complete;
  }
}

function describeResult(check: Check, { violation, complete, states }: Found): string {
  if (states === undefined) return 'the checker gave no result';
  const count = `${states.toLocaleString('en')} states`;
  if (violation) return `violation after ${count}`;
  if (!complete) return `no violation in ${count}, stopped after ${check.seconds} s: not a proof`;
  return `no violation in ${count}, ${check.search === 'exact' ? 'complete' : 'bit-state search ended'}`;
}

async function runCheck(check: Check): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), 'picket-model-'));
  const began = Date.now();
  copyFileSync(join(import.meta.dirname, check.model), join(directory, check.model));
  const defines = check.options.map((option) => `-D${option}`);
  const made = await call(directory, 'spin', [...defines, '-a', check.model], 120);
  const compiled = await call(directory, 'gcc', [...COMPILE[check.search], '-o', 'pan', 'pan.c'], 900);
  const outcome = await call(
    directory,
    './pan',
    ['-E', `-m${DEPTH}`, `-w${SLOTS[check.search]}`],
    check.seconds,
  );
  const found = read(outcome);
  const right = isExpected(check, found);
  const took = ((Date.now() - began) / 1_000).toFixed(1);
  const expected = check.expect === 'second line' ? 'another measure compensates, as expected; ' : '';
  console.log(
    `${right ? 'ok    ' : 'FAILED'} ${check.name}: ${expected}${describeResult(check, found)} (${took} s)`,
  );
  if (right) {
    rmSync(directory, { recursive: true });
    return true;
  }
  if (found.states === undefined) console.log(`${made.output}${compiled.output}${outcome.output}`.trim());
  if (found.violation)
    console.log(`       cd ${directory} && spin -t -p -g ${defines.join(' ')} ${check.model}   # the steps`);
  return false;
}

function chosen(): readonly Check[] {
  const { values } = parseArgs({ options: { quick: { type: 'boolean' }, only: { type: 'string' } } });
  const asked = values.quick === true ? CHECKS.filter((check) => check.quick) : CHECKS;
  return asked.filter((check) => check.name.includes(values.only ?? ''));
}

installPrograms();
const missing = missingPrograms();
if (missing.length > 0)
  console.log(`Cannot run the checks. Install these Debian packages: ${missing.join(' ')}`);
const waiting = missing.length > 0 ? [] : [...chosen()];
let passed = 0;
let failed = missing.length > 0 ? 1 : 0;
await Promise.all(
  Array.from({ length: CONCURRENCY }, async () => {
    for (let check = waiting.shift(); check !== undefined; check = waiting.shift()) {
      if (await runCheck(check)) passed += 1;
      else failed += 1;
    }
  }),
);
if (passed + failed === 0) {
  console.log('No check has that name.');
  failed = 1;
}
process.exitCode = failed === 0 ? 0 : 1;
console.log(`${passed} passed, ${failed} failed`);
