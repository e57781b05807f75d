/** Files that persist across daemon restarts, and files that administrators write. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatDuration, parseDuration } from '#src/base/duration.ts';
import type { Files } from '#src/base/ports.ts';
import { createBootNotes } from '#src/cluster/base/boot-note.ts';
import { asHistory, historyText } from '#src/cluster/base/config-history.ts';
import { createDrbdNotes } from '#src/cluster/drbd/notes.ts';
import { parseKeys } from '#src/config/key-file.ts';
import { generateKey } from '#src/config/new-key.ts';
import { decode, encode } from '#src/membership/ledger-store.ts';
import { type Journal, parseJournal } from '#src/resources/node/journal-format.ts';
import { createDice } from '#src/sim/random.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { epoch, ledgerRecord, members } from '#test/wire/support.ts';
import { damaged, damagedBytes, forAll } from './damaged.ts';

const asBytes = (text: string): Uint8Array => Buffer.from(text);
const json = fc.jsonValue({ maxDepth: 4 }).map((value) => JSON.stringify(value));

/** A directory that contains only this file. */
function holding(name: string, text: string): Files {
  const unused = (): never => {
    throw new Error('only read');
  };
  return {
    read: async (path) => (path.endsWith(name) ? asBytes(text) : undefined),
    list: async () => [name],
    remove: async () => {},
    writeDurably: unused,
    reserve: unused,
    writeReserved: unused,
    append: unused,
    rename: unused,
    rotate: unused,
    makeDirectory: unused,
    stat: unused,
  };
}

test('a ledger is read as it was written, and a damaged one never as another', async () => {
  const state = fc.record({
    promised: epoch,
    known: members,
    view: fc.record({ epoch, members }),
    version: fc.maxSafeNat(),
    records: fc.array(ledgerRecord, { maxLength: 8 }),
  });
  await forAll(state, (one) => expect(decode(encode(one))).toEqual(JSON.parse(JSON.stringify(one))));
  const whole = (await fc.sample(state, { numRuns: 1, seed: 3 })).map(encode)[0] ?? new Uint8Array();
  const known = decode(whole);
  // The final line feed carries no information.
  await forAll(damagedBytes(whole), (bytes) => expect(decode(bytes) ?? known).toEqual(known));
});

test('a damaged key file gives usable keys or a reason, and no message holds a part of a key', async () => {
  const [one = '', two = ''] = [1, 2].map((seed) => generateKey(createDice(seed)));
  const text = `${one}${two.replace(/^1 /m, '2 ')}`;
  const secrets = [...text.matchAll(/[0-9a-f]{64}/g)].map(([secret]) => secret);
  await forAll(damaged(text), (broken) => {
    const result = parseKeys(broken, 'authkey');
    if (result.ok) {
      const ids = result.keys.map(({ id }) => id);
      expect(new Set(ids).size).toBe(ids.length);
      expect(result.keys.every(({ id, secret }) => id >= 0 && id < 256 && secret.length >= 16)).toBe(true);
    } else {
      expect(result.problem).not.toContain('\n');
      const parts = secrets.flatMap((secret) => secret.match(/.{8}/g) ?? []);
      expect(parts.filter((part) => result.problem.includes(part))).toEqual([]);
    }
  });
});

test('a damaged operations.json never yields a process group beyond a single service', async () => {
  const journal: Journal = {
    version: 1,
    boot: 'a',
    allBegun: false,
    begun: ['service:a'],
    configs: { 'service:a': 'x' },
    operations: [
      { id: 'x', service: 'service:a', kind: 'start', at: 1, groups: [{ pid: 71, startTicks: 9 }] },
    ],
  };
  const text = JSON.stringify(journal);
  expect(parseJournal(asBytes(text))).toEqual(journal);
  const numbers = fc.record({ pid: fc.integer(), startTicks: fc.integer() });
  const otherGroups = numbers.map((group) => text.replace(/{"pid".*?}/, JSON.stringify(group)));
  await forAll(fc.oneof(damaged(text), json, otherGroups), (broken) => {
    const read = parseJournal(asBytes(broken));
    if (typeof read !== 'object') return;
    // Signaling group 0 or 1 would signal this daemon or every process.
    const groups = read.operations.flatMap((operation) => operation.groups);
    expect(groups.filter(({ pid }) => !(pid > 1))).toEqual([]);
  });
});

test('a damaged configuration history yields only complete entries', async () => {
  const entry = { version: 3, digest: 'ab', at: 5, by: 'root on n1', why: 'more memory' };
  const text = historyText([entry, { ...entry, version: 2 }]);
  expect(asHistory(text)).toEqual({ entries: [entry, { ...entry, version: 2 }] });
  await forAll(fc.oneof(damaged(text), json), (broken) => {
    for (const read of asHistory(broken).entries) {
      expect(Object.entries(read).map(([key, value]) => [key, typeof value])).toEqual(
        Object.entries(entry).map(([key, value]) => [key, typeof value]),
      );
    }
  });
});

test('the readable part of damaged daemon notes is used', async () => {
  const note = JSON.stringify({ boot: 'a', count: 4 });
  await forAll(fc.oneof(damaged(note), json), async (broken) => {
    const parts = { files: holding('note', broken), path: '/run/note', log: SILENT, about: 'a test' };
    const notes = createBootNotes<{ boot: string; count: number }>(parts, ({ count }) =>
      Number.isInteger(count),
    );
    const read = await notes.read('a');
    if (read !== undefined) expect(read).toMatchObject({ boot: 'a', count: expect.any(Number) });
  });
  const call = { resource: 'r0', names: ['n2'], address: '10.0.0.2', peerId: 1 };
  const calls = JSON.stringify({ format: 1, frozen: [call], told: { r0: '7-1' } });
  const anyCall = fc.record({
    resource: fc.constant('r0'),
    names: fc.array(fc.jsonValue()),
    address: fc.jsonValue(),
  });
  const frozen = anyCall.map((one) => JSON.stringify({ frozen: [one], told: { r0: one.address } }));
  await forAll(fc.oneof(damaged(calls), json, frozen), async (broken) => {
    const read = await createDrbdNotes(holding('drbd.json', broken), '/run', SILENT).read();
    for (const { resource, names } of read) {
      expect(resource).not.toBe('');
      expect(names.every((name) => typeof name === 'string')).toBe(true);
    }
  });
});

test('a duration parses to milliseconds or is rejected, and survives formatting', async () => {
  await forAll(fc.integer({ min: 0, max: 10 ** 12 }), (time) =>
    expect(parseDuration(formatDuration(time), 'plain')).toBe(time),
  );
  const digits = fc.stringMatching(/^\d{1,400}$/).map((text) => `${text}s`);
  await forAll(fc.oneof(damaged('10s', '1.5min', '500 ms', '1h30m', '2w'), digits), (text) => {
    for (const style of ['plain', 'rgmanager'] as const) {
      const time = parseDuration(text, style);
      expect(time === undefined || Number.isSafeInteger(time)).toBe(true);
    }
  });
});
