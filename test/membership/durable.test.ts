/** What a node must not forget is on its disk, or the node knows that it is not. */
import { describe, expect, test } from 'vitest';
import { createDurableDirectory } from '#src/membership/durable-directory.ts';
import { nextIncarnation } from '#src/membership/incarnation.ts';
import {
  createLedgerStore,
  type DurableState,
  decode,
  encode,
  NOTHING_KNOWN,
} from '#src/membership/ledger-store.ts';
import { readableLog } from '#test/fencing/support/world.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { type TestDisk, testDisk } from './support/disk.ts';
import { boot, epoch, member, record, view } from './support/samples.ts';

const FOLDER = '/var/lib/picket';
const STATE: DurableState = {
  promised: epoch(7, 2),
  known: [member(1), member(2)],
  view: view(6, 1, 1, 2),
  version: 12,
  records: [record('service:web', { state: 'started', why: 'grün' })],
};

function storeOn(disk: TestDisk) {
  const folder = createDurableDirectory(disk.files, FOLDER, SILENT);
  return { folder, store: createLedgerStore(disk.files, folder, SILENT) };
}

describe('the ledger file', () => {
  test('that was never written is no problem', async () => {
    const { store } = storeOn(testDisk());
    expect(await store.load()).toEqual({ state: NOTHING_KNOWN, problem: undefined });
  });

  test('gives back what was saved, also after a loss of power', async () => {
    const disk = testDisk();
    await disk.done(storeOn(disk).store.save(STATE));
    disk.disk.powerLost();
    expect(await storeOn(testDisk(disk.disk)).store.load()).toEqual({ state: STATE, problem: undefined });
  });

  test('is the old or the new one when the power goes while it is written', async () => {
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
      'with a flipped bit in its format',
      () => encode(STATE).map((byte, index) => (index === 14 ? byte ^ 4 : byte)),
    ],
    ['with a flipped bit', () => encode(STATE).map((byte, index) => (index === 150 ? byte ^ 1 : byte))],
    ['something else', () => Buffer.from('hello\n')],
  ])('that is %s is kept aside, and the node goes on as one that knows nothing', async (_, content) => {
    const disk = testDisk();
    await disk.done(disk.files.writeDurably(`${FOLDER}/ledger`, content()));
    await disk.done(disk.files.writeDurably(`${FOLDER}/ledger.corrupt.1`, new Uint8Array(3)));
    const { state, problem } = await storeOn(disk).store.load();
    expect(state).toEqual(NOTHING_KNOWN);
    expect(problem).toContain(`${FOLDER}/ledger.corrupt.2`);
    expect(await disk.files.read(`${FOLDER}/ledger`)).toBeUndefined();
    const kept = await disk.files.read(`${FOLDER}/ledger.corrupt.2`);
    expect(Buffer.from(kept ?? [])).toEqual(Buffer.from(content()));
  });

  test.each([
    ['2', /ledger has format 2, written by Picket \d+\.\d+\.\d+; this is Picket .*, which reads format 1/],
    ['2 by another rule', /ledger has format 2,/],
  ])('of the later format %s stops the start and stays where it is', async (format, words) => {
    const disk = testDisk();
    const text = Buffer.from(encode(STATE))
      .toString('utf8')
      .replace('picket-ledger 1', `picket-ledger ${format}`)
      .replace(/"picket":"[^"]*"/, '"picket":"99.0.0"');
    await disk.done(disk.files.writeDurably(`${FOLDER}/ledger`, Buffer.from(text)));
    await expect(storeOn(disk).store.load()).rejects.toMatchObject({
      lines: [
        expect.stringMatching(words),
        expect.stringMatching(/^install Picket .* or later on this host again/),
      ],
    });
    expect(Buffer.from((await disk.files.read(`${FOLDER}/ledger`)) ?? []).toString('utf8')).toBe(text);
  });

  test('is never half believed: every cut and every change of a byte is noticed', () => {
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

describe('a full disk', () => {
  test('gives up the ballast, so that the ledger can still be written', async () => {
    const disk = testDisk();
    const { folder, store } = storeOn(disk);
    expect(await disk.done(folder.createBallast())).toBe(true);
    disk.disk.fill();
    await disk.done(store.save(STATE));
    expect((await store.load()).state).toEqual(STATE);
    expect(await disk.done(folder.createBallast())).toBe(false);
    disk.disk.room = Infinity;
    expect(await disk.done(folder.createBallast())).toBe(true);
  });

  test('whose ballast somebody has deleted gets another one when there is room', async () => {
    const disk = testDisk();
    const { folder, store } = storeOn(disk);
    await disk.done(folder.createBallast());
    await disk.done(disk.files.remove(`${FOLDER}/ballast`));
    disk.disk.fill();
    await expect(disk.done(store.save(STATE))).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(folder.full).toBe(true);
    disk.disk.room = Infinity;
    expect(await disk.done(folder.createBallast())).toBe(true);
    expect(folder.full).toBe(false);
  });

  test('without ballast is told, and the old ledger is still there', async () => {
    const disk = testDisk();
    const { store } = storeOn(disk);
    await disk.done(store.save(STATE));
    disk.disk.fill();
    await expect(disk.done(store.save({ ...STATE, version: 13 }))).rejects.toMatchObject({ code: 'ENOSPC' });
    expect((await store.load()).state).toEqual(STATE);
  });

  test('is told once, not at each try', async () => {
    const disk = testDisk();
    const log = readableLog();
    const folder = createDurableDirectory(disk.files, FOLDER, log);
    await disk.done(folder.createBallast());
    const write = (bytes: number) => disk.done(folder.write('ledger', new Uint8Array(bytes)));
    disk.disk.fill();
    await write(1_000);
    disk.disk.fill();
    for (let time = 0; time < 3; time++) await expect(write(9_000)).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(log.lines.map((line) => line.split(' {')[0])).toEqual([
      'the disk is full; giving up the ballast file to store this',
      'the disk is full, and nothing more can be stored: make room',
    ]);
  });
});

describe('the number of starts', () => {
  test('grows with every start and is on the disk first', async () => {
    const disk = testDisk();
    const { folder } = storeOn(disk);
    for (const count of [1, 2, 3]) {
      expect(await disk.done(nextIncarnation(disk.files, folder, boot(5)))).toEqual({ boot: boot(5), count });
      disk.disk.powerLost();
    }
  });

  test.each(['', 'garbage\n', '12', '99999999999999\n', '-1\n'])(
    'begins again after a file that holds %j',
    async (text) => {
      const disk = testDisk();
      await disk.done(disk.files.writeDurably(`${FOLDER}/starts`, Buffer.from(text)));
      expect(await disk.done(nextIncarnation(disk.files, storeOn(disk).folder, boot(5)))).toEqual({
        boot: boot(5),
        count: 1,
      });
    },
  );
});
