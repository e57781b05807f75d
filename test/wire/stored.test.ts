/** Files from other versions or bad disks are read correctly or reported as damaged, without an exception. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { checksum } from '#src/base/checksum.ts';
import { asHistory, historyText } from '#src/cluster/base/config-history.ts';
import { readStored, writeStored } from '#src/wire/stored.ts';
import { VERSION } from '#src/wire/version.ts';

const NAME = 'picket-test';
const object = fc.dictionary(
  fc.string().filter((key) => key !== 'picket' && key !== '__proto__'),
  fc.jsonValue(),
);
const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

test('stored data round-trips, and an earlier version recognizes it as a later format', async () => {
  await fc.assert(
    fc.property(object, fc.integer({ min: 1, max: 999 }), (value, format) => {
      const bytes = writeStored(NAME, format, JSON.stringify(value));
      expect(readStored(NAME, format, bytes)).toEqual({ kind: 'whole', value: asJson(value) });
      const byLater = Buffer.from(bytes).toString().replace(`"picket":"${VERSION}"`, '"picket":"99.0.0"');
      const later = { format, writer: '99.0.0' };
      expect(readStored(NAME, format - 1, Buffer.from(byLater))).toEqual({ kind: 'later', later });
      const byAnotherBuild = { format, writer: VERSION };
      expect(readStored(NAME, format - 1, bytes)).toEqual({ kind: 'later', later: byAnotherBuild });
      expect(readStored(NAME, format + 1, bytes)).toEqual({ kind: 'damaged' });
      expect(readStored('picket', format, bytes)).toEqual({ kind: 'damaged' });
    }),
  );
});

test.each([
  ['no writer', `7 ${checksum('{}')}\n{}\n`],
  ['another kind of checksum', '7 crc32=a3a6bf43\n{}\n'],
  ['a binary body', '7\n\x1f\x8b\0'],
])('a later format with %s is not damaged', (_, rest) => {
  expect(readStored(NAME, 1, Buffer.from(`${NAME} ${rest}`))).toEqual({
    kind: 'later',
    later: { format: 7 },
  });
});

test('anything else is damaged', async () => {
  const begin = fc.constantFrom('', 'picket-test', 'picket-test 1 ', 'picket-test x\n', 'picket-test 0 ');
  await fc.assert(
    fc.property(begin, fc.uint8Array(), (prefix, rest) => {
      const bytes = Buffer.concat([Buffer.from(prefix), Buffer.from(rest)]);
      expect(readStored(NAME, 1, bytes)).toEqual({ kind: 'damaged' });
    }),
  );
});

const entry = fc.record({
  version: fc.nat(),
  digest: fc.string(),
  at: fc.nat(),
  by: fc.string(),
  why: fc.string(),
});

test('a history round-trips, and only valid entries are read from any other text', async () => {
  await fc.assert(
    fc.property(fc.array(entry, { minLength: 1 }), (entries) => {
      expect(asHistory(historyText(entries))).toEqual({ entries });
    }),
  );
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string(),
        fc.json(),
        fc.array(fc.jsonValue()).map((list) => JSON.stringify(list)),
      ),
      (text) => {
        expect(asHistory(text).entries).toEqual([]);
      },
    ),
  );
});
