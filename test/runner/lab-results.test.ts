/** `npm run test:lab -- --resume` must not omit a file that has yet to pass. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { addResult, hasPassed, lastResults, type Result, resultLine } from '#test/vm/results.ts';

const PASS: Result = {
  file: 'a.test.ts',
  commit: 'new',
  date: '2026-01-02T03:04:05Z',
  seconds: 90,
  passed: 3,
  failed: 0,
  skipped: 0,
};

test.for<[string, Partial<Result>[], boolean]>([
  ['never ran', [], false],
  ['passed', [{}], true],
  ['passed on an earlier commit', [{ commit: 'old' }], false],
  ['passed with some tests skipped', [{ skipped: 1 }], false],
  ['has no tests', [{ passed: 0 }], false],
  ['failed and then passed', [{ failed: 1 }, {}], true],
  ['passed and then failed', [{}, { failed: 1 }], false],
  ['passed and then passed in part', [{}, { skipped: 2 }], true],
  ['failed and then passed in part', [{ failed: 1 }, { skipped: 2 }], false],
])('a file that %s', ([, runs, isDone]) => {
  const directory = mkdtempSync(join(tmpdir(), 'picket-results-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'results.jsonl');
  for (const run of runs) addResult({ ...PASS, ...run }, path);
  expect(hasPassed(lastResults(new Set(['new']), path).get(PASS.file))).toBe(isDone);
});

test('the list marks a file that takes more than 20 minutes', () => {
  expect(resultLine(PASS.file, { ...PASS, seconds: 1260 })).toBe(
    'passed   a.test.ts (new, 2026-01-02, 21.0 min, too long)',
  );
});
