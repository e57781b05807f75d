/** Runs before each test file: seeds all property tests, and gives the reporter what it needs to decide on a rerun (again.ts). */
import fc from 'fast-check';
import { afterAll, beforeEach } from 'vitest';
import { finishAudits, hasMissedDeadline, missedDeadline } from './deadline.ts';

fc.configureGlobal({ seed: Number(process.env['PICKET_SEED'] ?? 1) });

beforeEach(({ signal, skip, task }) => {
  // The other projects compute in simulated time, where a timeout indicates a hang.
  if (!['loopback', 'programs', 'clusters'].includes(task.file.projectName ?? '')) return;
  // An interrupted test leaves a shared cluster in an unknown state, and the resulting failures would prevent the rerun.
  skip(hasMissedDeadline(task.file), 'an earlier test of this file missed a deadline');
  // On a timeout, vitest aborts the signal with the error that fails the test.
  signal.addEventListener('abort', () => {
    if (signal.reason instanceof Error) missedDeadline(signal.reason);
  });
});

// Hooks run in reverse order, so this one follows every teardown of the file.
// biome-ignore lint/correctness/noEmptyPattern: vitest requires a destructuring pattern for the first argument
afterAll(async ({}, file) => {
  file.meta.findings = await finishAudits();
});
