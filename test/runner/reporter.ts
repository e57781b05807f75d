/**
 * Ends every test run with one line that a script can read: `N passed, M failed`, and `, K skipped` if there are any.
 * A run in which no test has passed fails.
 */
import type { Reporter, TestCase, TestModule } from 'vitest/node';
import { againLines } from './rerun.ts';
import { slowest, slowLine } from './slowest.ts';

function skipLine(test: TestCase): string {
  const result = test.result();
  const note = result.state === 'skipped' && result.note !== undefined ? `: ${result.note}` : '';
  return `SKIPPED ${test.module.relativeModuleId} > ${test.fullName}${note}`;
}

export function countTests(modules: readonly TestModule[]): Record<'passed' | 'failed' | 'skipped', number> {
  const count = { passed: 0, failed: 0, skipped: 0, pending: 0 };
  for (const module of modules) {
    for (const test of module.children.allTests()) count[test.result().state] += 1;
    // A file that could not be loaded, or whose hook failed, has no failed test of its own.
    count.failed += module.errors().length;
    for (const suite of module.children.allSuites()) count.failed += suite.errors().length;
  }
  // A pending test never finished.
  return { passed: count.passed, failed: count.failed + count.pending, skipped: count.skipped };
}

export default class CountReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly unknown[]): void {
    const count = countTests(modules);
    const failed = count.failed + unhandled.length;
    const line = `${count.passed} passed, ${failed} failed${count.skipped > 0 ? `, ${count.skipped} skipped` : ''}`;
    // The tests of a file are usually skipped for the same reason, so the first one is enough.
    const skipped = modules.flatMap((module) => [...module.children.allTests('skipped')].slice(0, 1));
    if (count.passed === 0) process.exitCode = 1;
    const slow = modules.flatMap((module) => slowLine(module.relativeModuleId, module.diagnostic().duration));
    const lines = [...slowest(slow), ...skipped.map(skipLine), ...modules.flatMap(againLines), line, ''];
    // The count must follow the output of all other reporters.
    process.once('exit', () => process.stdout.write(lines.join('\n')));
  }
}
