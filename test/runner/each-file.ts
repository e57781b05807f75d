/** Runs before each test file: seeds all property tests, and gives the reporter what it needs to decide on a rerun (rerun.ts). */

import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { afterAll, beforeEach, expect } from 'vitest';
import { finishAudits, hasMissedDeadline, missedDeadline } from './deadline.ts';
import { unroutedPackets } from './offline.ts';

fc.configureGlobal({ seed: Number(process.env['PICKET_SEED'] ?? 1) });

/** Wraps the matchers of `expect.poll`, including those behind `.not`. They only fail when the timeout expires. */
function markingTimeouts<T extends object>(matchers: T): T {
  return new Proxy(matchers, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member instanceof Object ? markingTimeouts(member) : member;
      return (...args: unknown[]) =>
        member(...args).catch((error: Error) => {
          // The name of an AssertionError is read-only.
          throw missedDeadline(new Error(error.message, { cause: error }));
        });
    },
  });
}

/** Pauses after a slow check, as `until` does. A check that starts a program would otherwise occupy a CPU for the whole wait. */
function paced<Options>(check: (options: Options) => unknown, interval = 0): typeof check {
  let pause = 0;
  return async (options) => {
    if (pause > interval) await sleep(pause - interval);
    const begun = performance.now();
    try {
      return await check(options);
    } finally {
      pause = Math.min(2 * (performance.now() - begun), 1_000);
    }
  };
}

let hasRealCluster = false;

// Test files that share a worker also share `expect`, so each file restores it.
const { poll } = expect;
expect.poll = (check, options) =>
  markingTimeouts(poll(hasRealCluster ? (paced(check, options?.interval) as typeof check) : check, options));
afterAll(() => {
  expect.poll = poll;
});

beforeEach(({ signal, skip, task }) => {
  // The other projects compute in simulated time, where a timeout indicates a hang.
  if (!['loopback', 'programs', 'clusters'].includes(task.file.projectName ?? '')) return;
  hasRealCluster = task.file.projectName === 'clusters';
  // An interrupted test leaves a shared cluster in an unknown state, and the resulting failures would prevent the rerun.
  skip(hasMissedDeadline(task.file), 'an earlier test of this file missed a deadline');
  // On a timeout, vitest aborts the signal with the error that fails the test.
  signal.addEventListener('abort', () => {
    if (signal.reason instanceof Error) missedDeadline(signal.reason);
  });
});

// A simulation would wait half an hour for the result that an unhandled rejection has lost, and only the end of its worker stops it.
beforeEach(({ task }) => {
  if (task.file.projectName !== 'simulation') return undefined;
  function end(reason: unknown): void {
    writeSync(2, ` FAIL  ${task.fullName}\n${inspect(reason)}\n`);
    process.kill(process.pid, 'SIGKILL');
  }
  process.once('unhandledRejection', end);
  return () => process.off('unhandledRejection', end);
});

if (process.env['PICKET_LOOPBACK_ONLY'] !== undefined) {
  const before = unroutedPackets();
  afterAll(() => {
    if (unroutedPackets() > before)
      throw new Error(
        'This test file, or a concurrent one, tried to reach an address or a name server outside loopback',
      );
  });
}

// Hooks run in reverse order, so this one follows every teardown of the file.
// biome-ignore lint/correctness/noEmptyPattern: vitest requires a destructuring pattern for the first argument
afterAll(async ({}, file) => {
  file.meta.findings = await finishAudits();
});
