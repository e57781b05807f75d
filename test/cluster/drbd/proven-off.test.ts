/** What a start on DRBD finds of peers that are off. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createProvenOff } from '#src/cluster/drbd/proven-off.ts';
import { createFiles } from '#src/host/files.ts';
import { SILENT } from '#test/host/silent-log.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'picket-test-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function telling(...off: readonly string[]): ReturnType<typeof createProvenOff> {
  return createProvenOff({
    files: createFiles(),
    runDirectory: folder,
    names: () => Promise.resolve(off),
    log: SILENT,
  });
}

test('a peer that is off is named until the start is over', async () => {
  const proven = telling('node2');
  await proven.tell('r0');
  expect(readFileSync(join(folder, 'drbd-off-r0'), 'utf8')).toMatch(/^\d+ node2\n$/);
  await proven.over('r0');
  expect(readdirSync(folder)).toEqual([]);
});

test('what a killed daemon has left does not count for a peer that is back', async () => {
  writeFileSync(join(folder, 'drbd-off-r0'), '1 node2\n');
  await telling().tell('r0');
  expect(readdirSync(folder)).toEqual([]);
});
