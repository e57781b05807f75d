/** The texts of guests on a node's disk, and their records in the ledger. */
import { expect, test } from 'vitest';
import { checksum } from '#src/base/checksum.ts';
import { parseJson } from '#src/base/json.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { createTextStore } from '#src/cluster/guests/text-store.ts';
import { nextGuestRecord, TextReport, UsageRecord } from '#src/cluster/ledger/guest-records.ts';
import type { Ledger } from '#src/membership/types.ts';
import { SILENT } from '#test/host/silent-log.ts';

const [A, B] = [checksum('<a/>'), checksum('<b/>')];

function ledgerOf(digests: Readonly<Record<string, string>>): Ledger {
  const records = Object.entries(digests).map(([key, digest]) => [
    key,
    { key, value: { digest, earlier: [], at: 0, by: 'n2' } },
  ]);
  return new Map(records as never);
}

/** `others` holds the texts that another member returns. */
function node(ledger: Ledger, others: Readonly<Record<string, string>> = {}) {
  const disk = new Map<string, Uint8Array>();
  const state = { now: 0, guests: ['web', 'db'] };
  const store = createTextStore({
    directory: '/guests',
    files: {
      read: async (path) => disk.get(path),
      writeDurably: async (path, data) => void disk.set(path, data),
      makeDirectory: async () => {},
      remove: async (path) => void disk.delete(path),
      list: async () => [],
    },
    ledger: () => ledger,
    guests: () => state.guests,
    fetch: async (digest) => others[digest],
    clock: { now: () => state.now },
    log: SILENT,
  });
  return { disk, state, store };
}

test('a missing text is fetched, unless it does not match its digest', async () => {
  const { disk, store } = node(ledgerOf({ 'guest:web': A, 'guest:db': B }), { [A]: '<a/>', [B]: '<other/>' });
  await store.reconcile();
  expect([...disk.keys()]).toEqual([`/guests/definitions/${A}.xml`]);
  expect(await store.obtain(B)).toBeUndefined();
});

test('a damaged file is not used', async () => {
  const { disk, store } = node(ledgerOf({ 'guest:web': A }));
  await store.put('definition', '<a/>');
  disk.set(`/guests/definitions/${A}.xml`, Buffer.from('<a'));
  expect(await store.obtain(A)).toBeUndefined();
});

test('a text waits for its record, and is removed with its guest', async () => {
  const { disk, state, store } = node(ledgerOf({ 'guest-firmware:web': A }));
  await store.put('firmware', '<a/>');
  await store.put('firmware', '<b/>');
  await store.reconcile();
  expect(disk.size).toBe(2);
  state.now = 120_000;
  await store.reconcile();
  expect([...disk.keys()]).toEqual([`/guests/state/${A}.txt`]);
  state.guests = [];
  await store.reconcile();
  expect(disk.size).toBe(0);
});

test('a report replaces only the digest that it names, and a released version names none', () => {
  const next = (report: TextReport): unknown =>
    nextGuestRecord(ledgerOf({ 'guest:web': A }), 'guest:web', report, 7);
  const record = { digest: B, by: 'n1', at: 7, earlier: [A] };
  expect(next({ digest: B, by: 'n1', replaces: A })).toEqual(record);
  expect(next({ digest: B, by: 'n1' })).toEqual(record);
  expect(next({ digest: B, by: 'n1', replaces: '' })).toBeUndefined();
});

test.each(['', '[]', 'null', '{"digest":"x","by":"n1"}', '{"digest":1}'])(
  '%j is not a valid report',
  (text) => {
    expect(conforms(TextReport, parseJson(text))).toBe(false);
    expect(conforms(UsageRecord, parseJson(text))).toBe(false);
  },
);
