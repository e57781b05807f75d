/**
 * `npm run test:lab`: runs the virtual machine labs sequentially, with timeouts that allow for emulation. It also runs
 * the full versions of the scenarios that CI shortens, and the tests of the lab's own fixtures.
 */
import { defineConfig } from 'vitest/config';
import { LAB_FILES } from './test/runner/suites.ts';

export default defineConfig({
  test: {
    include: [...LAB_FILES],
    env: { PICKET_THOROUGH: '1' },
    reporters: ['verbose', './test/vm/recorder.ts', './test/runner/reporter.ts'],
    setupFiles: ['./test/runner/each-file.ts'],
    globalSetup: 'test/lab/install.ts',
    fileParallelism: false,
    // More clusters at a time starve each other on two CPUs.
    maxConcurrency: 3,
    // Some outcomes take minutes. Each wait within a test has its own timeout and reports what it was waiting for.
    testTimeout: 30 * 60_000,
    hookTimeout: 30 * 60_000,
    // As in vitest.config.ts, which runs many of the same files.
    expect: { poll: { timeout: 30_000 } },
  },
});
