/** The test projects. test/runner/run.ts assigns them to `npm test` and `npm run test:integration`. */
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { filesOf, type Suite } from './test/runner/suites.ts';

/** vitest starts the largest files first. These are small but slow (see the SLOW lines of a run), so they would run alone at the end. */
const LONG =
  /(backup\/(restore|schedule)|storage\/directory-pool|drbd\/discarded-copy|guests\/second-copy|daemon\/reporting-faults|sim\/(scenarios|seeds|sequences))\./;

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification): number => Number(LONG.test(moduleId));
    const groupOf = ({ project }: TestSpecification): number => project.config.sequence.groupOrder;
    return (await super.sort(files)).toSorted((a, b) => groupOf(a) - groupOf(b) || isLong(b) - isLong(a));
  }
}

/** The modules in src hold no state that could leak between tests, so the test files share them. */
const COMPUTING = { maxWorkers: '100%', isolate: false, sequence: { groupOrder: 0 } };

/** Three files at a time saturate two CPUs, so that healthy nodes appear late or dead. These tests run after the others. */
const REAL_TIME = {
  globalSetup: 'test/lab/install.ts',
  maxWorkers: 2,
  sequence: { groupOrder: 1 },
};

const project = (name: Suite, options: object) => ({
  extends: true as const,
  test: { name, include: filesOf(name), ...options },
});

export default defineConfig({
  test: {
    reporters: ['default', './test/runner/reporter.ts'],
    setupFiles: ['./test/runner/each-file.ts'],
    // Node.js runs the sources natively, as it does on a host. Vite's module runner costs a third more CPU time.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: 180_000,
    hookTimeout: 180_000,
    // The default of one second is too short for a busy machine.
    expect: { poll: { timeout: 30_000 } },
    sequence: { sequencer: LongestFirst },
    projects: [
      project('unit', COMPUTING),
      project('loopback', REAL_TIME),
      project('programs', REAL_TIME),
      project('clusters', REAL_TIME),
      project('simulation', { ...COMPUTING, testTimeout: 1_800_000, hookTimeout: 1_800_000 }),
    ],
    coverage: { provider: 'v8', include: ['src/**/*.ts'], reporter: ['text-summary', 'html'] },
  },
});
