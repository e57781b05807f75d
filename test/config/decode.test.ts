/** A file saved on Windows or in a legacy encoding is equivalent to the plain UTF-8 file. */
import { expect, it, test } from 'vitest';
import { decodeText } from '#src/base/xml/decode.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { load, SAMPLE } from './sample.ts';

const big = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();
const little = (text: string): Buffer => Buffer.from(text, 'utf16le');
const declared = (encoding: string): string =>
  SAMPLE.replace(/^(<\?xml.*\?>\s*)?/, `<?xml version="1.0" encoding="${encoding}"?>\n`);

test.each<readonly [saved: string, bytes: Buffer]>([
  ['UTF-8', Buffer.from(declared('UTF-8'))],
  ['UTF-16 with a mark, as Windows saves it', little(`\uFEFF${declared('UTF-16')}`)],
  ['UTF-16, the other order, with a mark', big(`\uFEFF${declared('UTF-16')}`)],
  ['UTF-16 without a mark', little(declared('utf-16'))],
  ['UTF-16, the other order, without a mark', big(declared('utf-16'))],
])('%s', (_, bytes) => {
  expect(decodeText(bytes)).toBe(declared('UTF-8'));
  expect(load(decodeText(bytes)).config).toEqual(load(SAMPLE).config);
});

it('keeps the UTF-8 byte order mark, because the digest of an active cluster.xml includes it', () => {
  expect(decodeText(Buffer.from(`\uFEFF${SAMPLE}`))).toBe(`\uFEFF${SAMPLE}`);
  expect(load(`\uFEFF${SAMPLE}`).config).toEqual(load(SAMPLE).config);
});

const old = '<a path="/b\u00FCro \u20AC"/>';
const bytesOf = (text: string): Buffer => Buffer.from(text.replace('\u20AC', '\x80'), 'latin1');

test.each(['ISO-8859-1', 'iso8859-1', 'latin1', 'windows-1252'])('%s is decoded as declared', (encoding) => {
  const text = (name: string): string => `<?xml version='1.0' encoding='${name}'?>\n${old}`;
  expect(decodeText(bytesOf(text(encoding)))).toBe(text('UTF-8'));
});

test('valid UTF-8 is read as UTF-8 despite a wrong declaration', () => {
  const text = `<?xml version="1.0" encoding="ISO-8859-1"?>\n${old}`;
  expect(decodeText(Buffer.from(text))).toBe(text);
});

test('without a declaration, the encoding is not guessed and the value is rejected', () => {
  const text = SAMPLE.replace('name="web"', 'name="w\u00E4b"');
  const [first = ''] = formatProblems(load(decodeText(Buffer.from(text, 'latin1'))).problems);
  expect(first).toMatch(
    /^cluster\.xml:\d+:\d+: error: <service>: the value of name is not valid UTF-8 \(convert the file with iconv /,
  );
});
