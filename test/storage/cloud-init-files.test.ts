/** The verdicts follow cloud-init's handlers and PyYAML. */
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { usableContent } from '#src/admin/storage/cloud-init-files.ts';
import { HostError } from '#src/base/ports.ts';
import { readLimited } from '#src/base/text-file.ts';

const USER = '#cloud-config\npassword: S3CRET\nchpasswd:\n  expire: false\n';
const content = (data: string | Buffer, name: Parameters<typeof usableContent>[0] = 'user-data') =>
  Buffer.from(usableContent(name, 'f', Buffer.from(data)));

test.each([
  '',
  USER.replaceAll('\n', '\r\n'),
  `\n${USER}password: again\n`,
  '#cloud-config\n---\npackages: [\n  a,\n  b\n]\nruncmd:\n- [wget, -O, -, x]\n- [tar, xf, -]\n- "printf a:\t"\n',
  '#cloud-config\nwrite_files:\n- content: |\n    all:\tx\n    \techo\n  mode: !!str 644\n',
  '#cloud-config\na: "x\ny"\nb: "x"#c\nc: !!binary aGk=\n',
  '#!/bin/sh\n\techo a: b: c\n',
  '## template: jinja\n#cloud-config\nhostname: {{ v1.id }}\n',
  'Content-Type: multipart/mixed; boundary=x\nMIME-Version: 1.0\n',
  '#ps1_sysnative\nnet user a\n',
  gzipSync(USER),
])('%j is passed on unchanged', (data) => {
  expect(content(data)).toEqual(Buffer.from(data));
});

test('a byte order mark and UTF-16 are converted', () => {
  const marked = `\uFEFF${USER}# Büro\n`;
  for (const data of [marked, Buffer.from(marked, 'utf16le'), Buffer.from(marked, 'utf16le').swap16()])
    expect(String(content(data))).toBe(marked.slice(1));
});

test.each<[string | Buffer, RegExp]>([
  [USER.replace(/.*\n/, ''), /^f:1: .*#cloud-config/],
  [`\n${USER.replace('#', '# ')}`, /^f:2: .*without a space/],
  [`---\n${USER}`, /^f:1: /],
  [USER.replace('  ', '\t'), /^f:4: .*Use spaces/],
  [USER.replace(': ', ':\t'), /^f:2: .*Use spaces/],
  [USER.replace('S3', '*S3'), /^f:2: .*in quotes/],
  [USER.replace('S3', '!S3'), /in quotes/],
  [USER.replace('S3', '"S3'), /within a double quoted scalar/],
  ['#cloud-config\npassword:S3CRET\n', /^f:2: .*space after the colon/],
  [`${USER}---\na: b\n`, /^f:5: .*several documents/],
  [Buffer.from(`${USER}# B\xfcro\n`, 'latin1'), /^f:5: .*UTF-8/],
  [`#cloud-config\na: ${'['.repeat(100_000)}`, /would ignore/],
])('a file that cloud-init would ignore is refused with its line (%#)', (data, message) => {
  expect(() => content(data)).toThrow(message);
  expect(() => content(data)).not.toThrow('S3CRET');
});

test('damaged network settings are accepted or refused with a line', async () => {
  const piece = fc.constantFrom(
    'a',
    ': ',
    '\n',
    '  ',
    '\t',
    '- ',
    '[',
    ']',
    '{',
    '"',
    '&x ',
    '*x',
    '!',
    '|',
    '#',
    '---',
    '\0',
  );
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 20 }), (pieces) => {
      try {
        content(pieces.join(''), 'network-config');
      } catch (error) {
        expect(error).toBeInstanceOf(HostError);
        expect(String(error)).toMatch(/f:[1-9]\d*: /);
      }
    }),
  );
});

test('an endless file is refused', async () => {
  await expect(readLimited('f', async () => Buffer.alloc(1 << 20))).rejects.toThrow('larger than 16 MiB');
});
