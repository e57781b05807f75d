/** Services and agents get the normal OOM score, the daemon keeps its own. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createOomUnprotected } from '#src/host/spawn.ts';

const directory = mkdtempSync(join(tmpdir(), 'picket-oom-'));
afterAll(() => rmSync(directory, { recursive: true }));

function score(value: string): { readonly file: string; readonly read: () => string } {
  const file = join(directory, 'oom_score_adj');
  writeFileSync(file, value);
  return { file, read: () => readFileSync(file, 'utf8') };
}

test('a protected daemon forks with the normal score and restores its own, even if the fork throws', () => {
  const { file, read } = score('-1000\n');
  const unsheltered = createOomUnprotected(file);
  expect(unsheltered(read)).toBe('0\n');
  expect(read()).toBe('-1000\n');
  const failing = (): never => {
    throw new Error(`at ${read()}`);
  };
  expect(() => unsheltered(failing)).toThrow('at 0');
  expect(read()).toBe('-1000\n');
});

test('a score that gives no protection is not changed', () => {
  for (const value of ['0\n', '300\n', 'no number']) {
    const { file, read } = score(value);
    expect(createOomUnprotected(file)(read)).toBe(value);
    expect(read()).toBe(value);
  }
});

test('the fork also works without a score', () => {
  expect(createOomUnprotected('/nowhere/oom_score_adj')(() => 'forked')).toBe('forked');
});
