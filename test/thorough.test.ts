/** A test of a data loss must not leave CI, and a renamed file must not leave the lab. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { DATA_LOSS_TESTS, LAB_FILES, LAB_ONLY_TESTS, LONG_TESTS } from './thorough.ts';

test('CI runs a test for each class of data loss', () => {
  expect(LAB_ONLY_TESTS.filter((name) => name in DATA_LOSS_TESTS)).toEqual([]);
});

test('all listed files exist', () => {
  expect(LONG_TESTS.filter((name) => !existsSync(`test/integration/${name}.test.ts`))).toEqual([]);
});

test('the lab runs every file of which CI runs only a part', () => {
  const omitted = globSync('test/**/*.test.ts', { exclude: [...LAB_FILES] });
  expect(omitted.filter((file) => /from '#test\/thorough/.test(readFileSync(file, 'utf8')))).toEqual([]);
});
