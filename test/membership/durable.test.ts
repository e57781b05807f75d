/** Durable state is either on disk, or the node knows that it is missing. */

import { describe, expect, test } from 'vitest';
import { readText } from '#src/base/ports.ts';
import { createDurableDirectory } from '#src/membership/durable-directory.ts';
import { nextIncarnation } from '#src/membership/incarnation.ts';
import {
  createLedgerStore,
  type DurableState,
  decode,
  encode,
  NOTHING_KNOWN,
} from '#src/membership/ledger-store.ts';
import { VERSION } from '#src/wire/version.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { type TestDisk, testDisk } from './support/disk.ts';
import { boot, epoch, member, record, view } from './support/samples.ts';

const DIRECTORY = '/var/lib/picket';
const STATE: DurableState = {
  promised: epoch(7, 2),
  known: [member(1), member(2)],
  view: view(6, 1, 1, 2),
  version: 12,
  records: [record('service:web', { state: 'started', why: 'grün' })],
};

function storeOn(disk: TestDisk) {
  const directory = createDurableDirectory(disk.files, DIRECTORY);
  return { directory, store: createLedgerStore(disk.files, directory, SILENT) };
}

describe('the ledger file', () => {
  test('may be absent', async () => {
    const { store } = storeOn(testDisk());
    expect(await store.load()).toEqual({ state: NOTHING_KNOWN, problem: undefined });
  });

  test('returns the saved state, even after a power failure', async () => {
    const disk = testDisk();
    await disk.done(storeOn(disk).store.save(STATE));
    disk.disk.powerLost();
    expect(await storeOn(testDisk(disk.disk)).store.load()).toEqual({ state: STATE, problem: undefined });
  });

  test('has the old or the new content if the power fails during a write', async () => {
    const outcomes = new Set<number>();
    for (let seed = 1; seed <= 20; seed++) {
      const disk = testDisk(undefined, seed);
      await disk.done(storeOn(disk).store.save(STATE));
      void storeOn(disk).store.save({ ...STATE, version: 13 });
      disk.life.end('power-lost');
      disk.disk.powerLost();
      const { state, problem } = await storeOn(testDisk(disk.disk)).store.load();
      expect(problem).toBeUndefined();
      outcomes.add(state.version);
    }
    expect([...outcomes].toSorted()).toEqual([12, 13]);
  });

  test.each([
    ['empty', () => new Uint8Array()],
    ['torn', () => encode(STATE).subarray(0, 200)],
    [
      'with a flipped bit that lowers its format',
      () => encode(STATE).map((byte, index) => (index === 14 ? byte ^ 1 : byte)),
    ],
    ['with a flipped bit', () => encode(STATE).map((byte, index) => (index === 150 ? byte ^ 1 : byte))],
    ['something else', () => Buffer.from('hello\n')],
  ])('that is %s is moved aside, and the node continues without state', async (_, content) => {
    const disk = testDisk();
    await disk.done(disk.files.writeDurably(`${DIRECTORY}/ledger`, content()));
    await disk.done(disk.files.writeDurably(`${DIRECTORY}/ledger.corrupt.1`, new Uint8Array(3)));
    const { state, problem } = await storeOn(disk).store.load();
    expect(state).toEqual(NOTHING_KNOWN);
    expect(problem).toContain(`${DIRECTORY}/ledger.corrupt.2`);
    expect(await disk.files.read(`${DIRECTORY}/ledger`)).toBeUndefined();
    const kept = await disk.files.read(`${DIRECTORY}/ledger.corrupt.2`);
    expect(Buffer.from(kept ?? [])).toEqual(Buffer.from(content()));
  });

  test.each([
    ['2', '99.0.0', /ledger was written in format 2 by Picket 99.0.0, but Picket .* reads only format 1/],
    ['2 by another rule', '99.0.0', /ledger was written in format 2 by/],
    ['2', VERSION, /ledger was written in format 2 by a newer build of Picket/],
  ])(
    'in the newer format %s of %s prevents startup and is left in place',
    async (format, writer, message) => {
      const disk = testDisk();
      const text = Buffer.from(encode(STATE))
        .toString('utf8')
        .replace('picket-ledger 1', `picket-ledger ${format}`)
        .replace(/"picket":"[^"]*"/, `"picket":"${writer}"`);
      await disk.done(disk.files.writeDurably(`${DIRECTORY}/ledger`, Buffer.from(text)));
      await expect(storeOn(disk).store.load()).rejects.toMatchObject({
        lines: [expect.stringMatching(message), expect.stringMatching(/^reinstall .* on this host/)],
      });
      expect(Buffer.from((await disk.files.read(`${DIRECTORY}/ledger`)) ?? []).toString('utf8')).toBe(text);
    },
  );

  test('is never partially trusted: every truncation and every changed byte is detected', () => {
    const whole = encode(STATE);
    expect(decode(whole)).toEqual(STATE);
    for (let length = 0; length < whole.length; length++)
      expect(decode(whole.subarray(0, length))).toBeUndefined();
    for (let at = 0; at < whole.length - 1; at++) {
      const changed = whole.map((byte, index) => (index === at ? byte ^ 4 : byte));
      expect(decode(changed), `byte ${at}`).toBeUndefined();
    }
  });
});

async function countOf(
  disk: ReturnType<typeof testDisk>,
  bootId = boot(5),
  known: Parameters<typeof nextIncarnation>[2] = [],
): Promise<number> {
  const counter = { files: disk.files, directory: storeOn(disk).directory, runDirectory: '/run/picket' };
  const { incarnation } = await disk.done(nextIncarnation(counter, bootId, known));
  // This waits for the copy in the run directory.
  await disk.done(disk.files.writeDurably('/run/picket/later', Buffer.from('')));
  await disk.done(disk.files.writeDurably('/run/picket/later', Buffer.from('')));
  return incarnation.count;
}

describe('a full disk', () => {
  test('does not prevent writing the ledger or the start counter', async () => {
    const disk = testDisk();
    const { directory, store } = storeOn(disk);
    await disk.done(directory.reserve());
    disk.disk.become('full');
    for (const count of [1, 2, 3]) {
      await disk.done(store.save({ ...STATE, version: count }));
      expect(await countOf(disk)).toBe(count);
      disk.disk.powerLost();
      expect((await store.load()).state).toEqual({ ...STATE, version: count });
    }
  });

  test('without a reserve is reported, and the old ledger is kept', async () => {
    const disk = testDisk();
    const { store } = storeOn(disk);
    await disk.done(store.save(STATE));
    disk.disk.become('full');
    await expect(disk.done(store.save({ ...STATE, version: 13 }))).rejects.toMatchObject({ code: 'ENOSPC' });
    expect((await store.load()).state).toEqual(STATE);
  });

  test('gets a ledger that fills its reserve exactly, also with characters of several bytes', () => {
    expect(encode(STATE, 4_096)).toHaveLength(4_096);
    expect(decode(encode(STATE, 4_096))).toEqual(STATE);
    expect(encode(STATE, 10)).toEqual(encode(STATE));
  });
});

describe('the start counter', () => {
  test('increases with every start and is stored first', async () => {
    const disk = testDisk();
    for (const count of [1, 2, 3]) {
      expect(await countOf(disk)).toBe(count);
      disk.disk.powerLost();
    }
  });

  test.each(['', 'garbage\n', '12', '99999999999999\n', '-1\n'])(
    'restarts after a file that contains %j',
    async (text) => {
      const disk = testDisk();
      await disk.done(disk.files.writeDurably(`${DIRECTORY}/starts`, Buffer.from(text)));
      expect(await countOf(disk)).toBe(1);
    },
  );

  test('never repeats or lowers a count that a read-only disk has refused', async () => {
    const disk = testDisk();
    const counts = [await countOf(disk)];
    disk.disk.become('read-only');
    while (counts.length <= 20) counts.push(await countOf(disk));
    await expect(countOf(disk)).rejects.toMatchObject({ code: 'EROFS' });
    disk.disk.become('ok');
    counts.push(await countOf(disk, boot(6)));
    expect(counts).toEqual(Array.from({ length: 22 }, (_, index) => index + 1));
  });

  test('repeats no count of a read-only disk after the copy is deleted', async () => {
    const disk = testDisk();
    const known = [{ boot: boot(5), count: await countOf(disk) }];
    disk.disk.become('read-only');
    const last = await countOf(disk, boot(5), known);
    await disk.done(disk.files.remove('/run/picket/starts'));
    await expect(countOf(disk, boot(5), known)).rejects.toMatchObject({ code: 'EROFS' });
    disk.disk.become('ok');
    expect(await countOf(disk, boot(5), known)).toBeGreaterThan(last);
  });

  test('requires a writable disk after version 0.3.0, whose file reserves no counts', async () => {
    const disk = testDisk();
    await countOf(disk);
    await disk.done(disk.files.writeDurably(`${DIRECTORY}/starts`, Buffer.from('2\n')));
    disk.disk.become('read-only');
    await expect(countOf(disk)).rejects.toMatchObject({ code: 'EROFS' });
  });

  test('is stored in a form that version 0.3.0 reads', async () => {
    const disk = testDisk();
    const count = await countOf(disk);
    const text = await disk.done(readText(disk.files, `${DIRECTORY}/starts`));
    expect(text).toMatch(/^\d{1,9}\n$/);
    expect(Number(text)).toBe(count);
  });

  test('skips no count after a daemon that has left no copy in this boot, which peers would report as a crash loop', async () => {
    const disk = testDisk();
    await disk.done(disk.files.writeDurably(`${DIRECTORY}/starts`, Buffer.from('7\n')));
    expect(await countOf(disk, boot(5), [{ boot: boot(5), count: 7 }])).toBe(8);
  });

  test('requires a writable disk for the first start in a boot', async () => {
    const disk = testDisk();
    await countOf(disk);
    disk.disk.become('read-only');
    await expect(countOf(disk, boot(6))).rejects.toMatchObject({ code: 'EROFS' });
  });
});
