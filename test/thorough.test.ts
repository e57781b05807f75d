/** A test of a data loss must not leave CI, and a renamed file must not leave the lab. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { DATA_LOSS_TESTS, LAB_ONLY_TESTS, LONG_TESTS } from './thorough.ts';

test('CI runs a test for each class of data loss', () => {
  expect(LAB_ONLY_TESTS.filter((name) => name in DATA_LOSS_TESTS)).toEqual([]);
});

test('all listed files exist', () => {
  expect(LONG_TESTS.filter((name) => !existsSync(`test/integration/${name}.test.ts`))).toEqual([]);
});
