/**
 * `npm run test:lab`: one laboratory of virtual machines after the other, with the patience that emulation needs, and the
 * stories that `npm test` cuts short.
 */
import { defineConfig } from 'vitest/config';
import { LONG_STORIES } from './test/thorough.ts';

export default defineConfig({
  test: {
    include: [
      'test/vm/**/*.test.ts',
      'test/sim/sabotage-runs.test.ts',
      ...LONG_STORIES.map((name) => `test/integration/${name}.test.ts`),
    ],
    env: { PICKET_THOROUGH: '1' },
    reporters: ['verbose', './test/reporter.ts'],
    setupFiles: ['./test/each-file.ts'],
    globalSetup: 'test/lab/install.ts',
    fileParallelism: false,
    // Some outcomes are minutes away; every wait inside has a deadline of its own and says what did not come.
    testTimeout: 30 * 60_000,
    hookTimeout: 30 * 60_000,
  },
});
