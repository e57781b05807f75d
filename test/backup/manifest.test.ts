/** The parser of manifest.json. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { closingFiles, type Manifest, parseManifest, stateFile } from '#src/admin/backup/manifest.ts';
import { HostError } from '#src/base/ports.ts';
import { damaged, forAll } from '#test/parsers/damaged.ts';

const TEXT = readFileSync(`${import.meta.dirname}/format-1/manifest.json`, 'utf8');
const STORED: Manifest = JSON.parse(TEXT);
const parse = (text: string) => parseManifest(text, '/backup/manifest.json');
const formatManifest = (manifest: Manifest) => String(closingFiles(manifest).get('manifest.json'));

/** Returns the stored manifest with one field replaced. The path is separated by dots. */
function changed(path: string, value: unknown): string {
  const copy = JSON.parse(TEXT);
  const keys = path.split('.');
  keys.slice(0, -1).reduce((inner, key) => inner[key], copy)[keys.at(-1) ?? ''] = value;
  return JSON.stringify(copy);
}

function pathsOf(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [key, ...pathsOf(inner).map((p) => `${key}.${p}`)]);
}

test('format 1 is read completely, also after an editor or a later release has changed it', () => {
  expect(parse(TEXT)).toEqual(STORED);
  expect(parse(formatManifest(STORED))).toEqual(STORED);
  expect(parse(`\uFEFF${TEXT.replaceAll('\n', '\r\n')}`)).toEqual(STORED);
  for (const path of ['later', 'service.later', 'files.0.later', 'disks.0.later'])
    expect(parse(changed(path, { any: 1 }))).toEqual(STORED);
});

test('a newer format is refused with advice, whatever its other fields are', () => {
  expect(() => parse('{"format": 3, "disks": 7}')).toThrow(
    '/backup/manifest.json has format 3, but this version of Picket reads only formats up to 2. Upgrade Picket',
  );
});

test.each([
  ['', 'the file is empty'],
  [TEXT.slice(0, 200), 'it is not valid JSON'],
  ['null', 'the content must be an object, but is null'],
  ['[]', '"format" is missing'],
  [changed('format', '1'), '"format" must be 1 or 2, but is "1"'],
  [changed('format', 2), '"parent" is missing'],
  [changed('parent', { name: 'a', id: 'a' }), '"parent" requires format 2'],
  [changed('parent', { name: '..', id: 'a' }), '"parent.name" must be a file name without a directory'],
  [changed('uuid', undefined), '"uuid" is missing'],
  [changed('guest', '../x'), '"guest" must not contain a slash'],
  [changed('time', '2026-02-30T02:00:00.000Z'), '"time" must be a time such as'],
  [changed('consistency', 'warm'), '"consistency" must be one of frozen, crash-consistent, stopped'],
  [changed('service.attributes', ['a']), '"service.attributes" must be an object, but is an array'],
  [changed('service.attributes', { 'a="" b': '' }), 'must be the name of an attribute'],
  [changed('disks.1.size', -1), '"disks[1].size" must be a whole number'],
  [changed('files.0.size', 2 ** 40), '"files[0].size" must be a whole number from 0 to 134217728'],
  [changed('disks.0.sha256', 'abc'), '"disks[0].sha256" must be 64 hexadecimal digits'],
  [changed('disks.1.target', 'vda'), '"disks" lists vda twice'],
  [changed('disks.1.name', 'domain.xml'), 'the file name domain.xml is used twice'],
  [changed('files.1.name', 'manifest.json'), 'the file name manifest.json is used twice'],
  [changed('files', []), 'exactly one entry with the role definition'],
  [changed('files.2.role', 'nvram'), 'at most one entry with the role nvram'],
])('damage %# is reported with the file, the cause and a remedy', (text, cause) => {
  expect(() => parse(text)).toThrow(cause);
  expect(() => parse(text)).toThrow(/^\/backup\/manifest.json is damaged: .+\. Use another backup/);
});

test.each(['../vda.qcow2', '/etc/shadow', 'a/b', '..', '.', '', '-f', 'json:{}', 'a\\b', 'a\n', 'a\0'])(
  'the file name %j is neither read nor written',
  (name) => {
    for (const path of ['files.0.name', 'disks.0.name'])
      expect(() => parse(changed(path, name))).toThrow('must be a file name without a directory');
    expect(() => stateFile('tpm', name, new Uint8Array())).toThrow('cannot store a file named');
  },
);

test('a manifest that could not be read is not written', () => {
  expect(() => formatManifest({ ...STORED, uuid: '' })).toThrow('"uuid" must be a UUID');
});

test('any text is either refused in one line, or names only files in its own directory', async () => {
  const fields = fc.tuple(
    fc.constantFrom(...pathsOf(STORED)),
    fc.oneof(fc.jsonValue(), damaged('vda.qcow2')),
  );
  const texts = fc.oneof(
    damaged(TEXT),
    fields.map(([path, value]) => changed(path, value)),
  );
  let accepted = 0;
  await forAll(texts, (text) => {
    let manifest: Manifest;
    try {
      manifest = parse(text);
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      expect(error.message).toMatch(/^\/backup\/manifest.json \P{Cc}{1,500}$/u);
      return;
    }
    accepted++;
    for (const { name } of [...manifest.files, ...manifest.disks])
      expect(dirname(join('/backup/one', name))).toBe('/backup/one');
    expect(parse(formatManifest(manifest))).toEqual(manifest);
  });
  expect(accepted).toBeGreaterThan(10);
});
