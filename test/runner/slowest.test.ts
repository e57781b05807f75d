import { expect, test } from 'vitest';
import { slowest, slowLine } from './slowest.ts';

test('the ten slowest files are selected from the output of several runs', () => {
  const run = (...seconds: number[]) => seconds.flatMap((one) => slowLine(`${one}.test.ts`, one * 1_000));
  const shown = slowest([...run(9, 1, 1_200, 6, 7, 8), '3 passed, 0 failed', ...run(5, 10, 11, 12, 13, 14)]);
  expect(shown).toEqual(run(1_200, 14, 13, 12, 11, 10, 9, 8, 7, 6));
  expect(shown[1]).toBe('SLOW   14 s  14.test.ts');
  expect(slowest(run(1, 4))).toEqual([]);
});
