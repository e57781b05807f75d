/** Three groups of tests: the simulator's, everything else that can run side by side, and real clusters, a few at a time. */
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { LAB_STORIES } from './test/thorough.ts';

/** Real daemons in real time. Each file has networks and folders of its own; most of the time they wait. */
const WHOLE = ['daemon', 'demo', 'integration', 'lab'].map((area) => `test/${area}/**/*.test.ts`);
/** They compute, in simulated time: run.ts plays them behind the others. */
const SIMULATED = 'test/sim/**/*.test.ts';
/** Virtual machines take many minutes: npm run test:lab. */
const LAB = 'test/vm/**';

/** Minutes each, and short to read: begun last, as vitest orders files by their size, they would run alone in the end. */
const LONG =
  /(fencing-(bmc|duel|return|methods)|membership-3|guest-(migration|agent|guard)|guests-(behind|migration|source-dies|drbd-migration|drbd-cut))\.test/;

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const long = sorted.filter(({ moduleId }) => LONG.test(moduleId));
    const rest = sorted.filter(({ moduleId }) => !LONG.test(moduleId));
    const first = rest.findIndex(({ project }) => project.name === 'whole');
    return first < 0 ? [...rest, ...long] : rest.toSpliced(first, 0, ...long);
  }
}

export default defineConfig({
  test: {
    reporters: ['default', './test/reporter.ts'],
    setupFiles: ['./test/each-file.ts'],
    testTimeout: 60_000,
    hookTimeout: 60_000,
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        extends: true,
        test: {
          name: 'simulated',
          include: [SIMULATED],
          maxWorkers: '100%',
          isolate: false,
          // They get what the others leave of the processors.
          testTimeout: 900_000,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'parts',
          include: ['test/**/*.test.ts'],
          exclude: [...WHOLE, LAB, SIMULATED],
          // They compute; by itself vitest leaves one processor idle.
          maxWorkers: '100%',
          // Modules of src keep nothing but answers that never change, or what belongs to one host: no need to read them anew.
          isolate: false,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'whole',
          include: WHOLE,
          exclude: LAB_STORIES.map((name) => `test/integration/${name}.test.ts`),
          globalSetup: 'test/lab/install.ts',
          // More would make each other's healthy nodes look dead, on a machine with two processors.
          maxWorkers: 3,
          testTimeout: 180_000,
          hookTimeout: 180_000,
          sequence: { groupOrder: 1 },
        },
      },
    ],
    coverage: { provider: 'v8', include: ['src/**/*.ts'], reporter: ['text-summary', 'html'] },
  },
});
