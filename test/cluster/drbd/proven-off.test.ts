/** The record of confirmed-off peers that a DRBD start reads. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createProvenOff } from '#src/cluster/drbd/proven-off.ts';
import { createFiles } from '#src/host/files.ts';
import { SILENT } from '#test/host/silent-log.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'picket-test-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function reporting(...off: readonly string[]): ReturnType<typeof createProvenOff> {
  return createProvenOff({
    files: createFiles(),
    runDirectory: directory,
    names: () => Promise.resolve(off),
    log: SILENT,
  });
}

test('a peer that is off is listed until the start has finished', async () => {
  const proven = reporting('node2');
  await proven.notify('r0');
  expect(readFileSync(join(directory, 'drbd-off-r0'), 'utf8')).toMatch(/^\d+ node2\n$/);
  await proven.over('r0');
  expect(readdirSync(directory)).toEqual([]);
});

test('a record left by a killed daemon is ignored for a peer that has returned', async () => {
  writeFileSync(join(directory, 'drbd-off-r0'), '1 node2\n');
  await reporting().notify('r0');
  expect(readdirSync(directory)).toEqual([]);
});
