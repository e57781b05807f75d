/**
 * A test runner for Stryker that loads the tests once, and calls them again for each mutant. Stryker's runner for vitest
 * starts a worker and imports all modules for each mutant, which takes far longer than these tests.
 */
import { globSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { collected, type Test } from './collect.ts';
import { TARGETS } from './targets.ts';

/** The variables that the instrumented code uses. */
interface Instrumentation {
  activeMutant?: string;
  currentTestId?: string | undefined;
  mutantCoverage?: object;
  hitCount?: number;
  /** A mutant throws when it has run this often, which ends an endless loop. */
  hitLimit?: number;
}

interface MutantRun {
  readonly activeMutant: { readonly id: string; readonly fileName: string };
  /** The tests that reach the mutant. Undefined for a mutant that runs during an import, which gets a new process. */
  readonly testFilter?: readonly string[];
  readonly hitLimit?: number;
}

/** Values of Stryker's TestStatus. */
const [PASSED, FAILED] = [0, 1];
const state: Instrumentation = {};
const loaded = new Map<string, readonly Test[]>();
const rejections: unknown[] = [];

/** Returns the tests of the source files by their IDs. */
async function testsOf(sources: readonly string[]): Promise<ReadonlyMap<string, Test>> {
  const targets = Object.entries(TARGETS).filter(([file]) => sources.some((one) => one.endsWith(`src/${file}`)));
  const tests = new Map<string, Test>();
  for (const file of globSync(targets.map(([, pattern]) => `test/${pattern}`))) {
    if (!loaded.has(file)) {
      await import(pathToFileURL(file).href);
      loaded.set(file, collected.splice(0));
    }
    loaded.get(file)?.forEach((test, index) => tests.set(`${file}#${index}`, test));
  }
  return tests;
}

/** As in vitest, an unhandled rejection is a failure. */
async function failureOf(test: Test): Promise<string | undefined> {
  try {
    await test.run();
  } catch (error) {
    rejections.push(error);
  }
  await setImmediate();
  return rejections.splice(0).map(String)[0];
}

const runner = {
  capabilities: () => ({ reloadEnvironment: false }),
  init(): void {
    Object.assign(globalThis, { __stryker__: state });
    const collector = import.meta.resolve('./collect.ts');
    registerHooks({ resolve: (name, context, next) => next(name === 'vitest' ? collector : name, context) });
    process.removeAllListeners('unhandledRejection').on('unhandledRejection', (error) => rejections.push(error));
    fc.configureGlobal({ seed: 1, endOnFailure: true });
  },
  async dryRun({ files }: { readonly files: readonly string[] }): Promise<object> {
    const tests: object[] = [];
    for (const [id, test] of await testsOf(files)) {
      state.currentTestId = id;
      const began = performance.now();
      const failureMessage = await failureOf(test);
      const status = failureMessage === undefined ? PASSED : FAILED;
      tests.push({ id, name: `${id} ${test.name}`, status, failureMessage, timeSpentMs: performance.now() - began });
    }
    state.currentTestId = undefined;
    return { status: 'complete', tests, mutantCoverage: state.mutantCoverage };
  },
  async mutantRun({ activeMutant, testFilter, hitLimit }: MutantRun): Promise<object> {
    Object.assign(state, { activeMutant: activeMutant.id, hitCount: 0, hitLimit });
    let nrOfTests = 0;
    for (const [id, test] of await testsOf([activeMutant.fileName])) {
      if (testFilter?.includes(id) === false) continue;
      nrOfTests++;
      const failureMessage = await failureOf(test);
      if (failureMessage !== undefined) return { status: 'killed', killedBy: [id], failureMessage, nrOfTests };
    }
    return { status: 'survived', nrOfTests };
  },
};

export const strykerPlugins = [{ kind: 'TestRunner', name: 'tables', factory: () => runner }];
