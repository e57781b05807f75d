/** Keeps the list of safety code in ARCHITECTURE.md complete, and keeps the display fields of fences out of its decisions. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SABOTAGES } from '../tools/sabotage/list.ts';
import { filesOf } from '../tools/sabotage/sabotage.ts';
import { SAFETY_CODE, SAFETY_RULES } from './sources.ts';

test('every product file that a sabotage of S1 to S9 patches is listed', () => {
  const patched = SABOTAGES.filter(({ rules }) => rules.some((rule) => /^S\d$/.test(rule))).flatMap(filesOf);
  expect(patched.filter((file) => !file.startsWith('sim/') && !SAFETY_CODE.includes(file))).toEqual([]);
});

test('every named file is listed, and exists', () => {
  expect(SAFETY_RULES.match(/[\w/-]+\.ts\b/g)?.filter((file) => !SAFETY_CODE.includes(file))).toEqual([]);
  expect(SAFETY_CODE.filter((file) => !existsSync(`src/${file}`))).toEqual([]);
});

test('the safety code reads whole fence records only in order to rewrite them', () => {
  const readsWhole = (file: string): boolean =>
    /\b(fenceRecords|lastFenceOf|readFence)\(/.test(readFileSync(`src/${file}`, 'utf8'));
  expect(SAFETY_CODE.filter(readsWhole).sort()).toEqual([
    'cluster/fencing/controller.ts',
    'cluster/ledger/invalid-records.ts',
    'cluster/ledger/merge-view.ts',
    'cluster/ledger/records.ts',
  ]);
});
