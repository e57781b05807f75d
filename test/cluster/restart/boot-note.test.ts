/** State that a daemon leaves for its successor in the same boot, which may be a different version. */
import { expect, test } from 'vitest';
import { createWatchdogNotes, type WatchdogNote } from '#src/cluster/quorum/watchdog-note.ts';
import { readableLog } from '#test/fencing/support/world.ts';
import { testDisk } from '#test/membership/support/disk.ts';

const PATH = '/run/picket/watchdog.json';
const NOTE: WatchdogNote = {
  boot: 'a',
  device: '/dev/watchdog',
  timeout: 10_000,
  lease: 20_000,
  strict: true,
  heard: true,
};

test.each([
  ['this version', {}, 0],
  ['the first release, which wrote no format', { format: undefined }, 0],
  ['a later version', { format: 2, colour: 'red' }, 1],
])('a note from %s is valid within its boot', async (_who, more, warnings) => {
  const { files, done } = testDisk();
  const log = readableLog();
  const notes = createWatchdogNotes(files, PATH, log);
  expect(await done(notes.write(NOTE))).toBe(true);
  const written = JSON.parse(Buffer.from((await files.read(PATH)) ?? []).toString('utf8'));
  expect(written).toMatchObject({ patience: NOTE.lease, format: 1 });
  await done(files.writeDurably(PATH, Buffer.from(JSON.stringify({ ...written, ...more }))));
  expect(await notes.read('a')).toMatchObject(NOTE);
  expect(await notes.read('b')).toBeUndefined();
  expect(log.lines.filter((line) => line.includes('has a newer format'))).toHaveLength(warnings);
});
