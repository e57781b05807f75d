/**
 * `npm run test:lab`: runs the virtual machine labs sequentially, with timeouts that allow for emulation. It also runs
 * the full versions of the scenarios that CI shortens, and the tests of the lab's own fixtures.
 */
import { defineConfig } from 'vitest/config';
import { LONG_TESTS } from './test/thorough.ts';

export default defineConfig({
  test: {
    include: [
      'test/{lab,vm}/**/*.test.ts',
      'test/sim/{sabotage-runs,seeds}.test.ts',
      'test/cluster/commands/commands-while-fencing.test.ts',
      'test/config/schema.test.ts',
      'test/resources/rules/service-machine-walk.test.ts',
      ...LONG_TESTS.map((name) => `test/integration/${name}.test.ts`),
    ],
    env: { PICKET_THOROUGH: '1' },
    reporters: ['verbose', './test/reporter.ts'],
    setupFiles: ['./test/each-file.ts'],
    globalSetup: 'test/lab/install.ts',
    fileParallelism: false,
    // Some outcomes take minutes. Each wait within a test has its own timeout and reports what it was waiting for.
    testTimeout: 30 * 60_000,
    hookTimeout: 30 * 60_000,
  },
});
