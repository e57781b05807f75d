/** backup.env, as the manual commands read it and `picket guest schedule` edits it. */
import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseIncremental, parseRate, resticEnvironment } from '#src/apps/backup/settings.ts';
import { parseVariables, withVariables } from '#src/config/environment-file.ts';
import { environmentFiles } from './environment-files.ts';

test.each([
  ['A=1\nA=2', { A: '2' }],
  ['  A = two words  \r\nB=\r\n', { A: 'two words', B: '' }],
  ['#A=1\n;B=2\nexport C=3\nD', {}],
  ['A=x # no comment', { A: 'x # no comment' }],
  ['A="one\nB=\\"two\\" \\$ \\n"', { A: 'one\nB="two" $ \\n' }],
  ["A='a\\' \"b\"c'd'", { A: "a\\bc'd'" }],
  ['A=one \\\ntwo\\ ', { A: 'one two ' }],
])('%j is read as systemd reads it', (text, expected) => expect(parseVariables(text)).toEqual(expected));

test('any value can be written to any file, and the other variables keep theirs', () => {
  fc.assert(
    fc.property(environmentFiles, environmentFiles, (text, value) => {
      const edited = withVariables(text, { A: `x${value}` });
      expect(parseVariables(edited)).toEqual({ ...parseVariables(text), A: `x${value}` });
    }),
    { numRuns: 2_000 },
  );
});

test('a setting replaces its example in the template', () => {
  const template = readFileSync('packaging/backup.env', 'utf8');
  expect(withVariables(template, { SCHEDULE: 'Sun 03:00', KEEP: '' })).toBe(
    template.replace('#SCHEDULE=02:00', 'SCHEDULE="Sun 03:00"'),
  );
});

test("restic's variables come from the settings, unless the operator has specified others", () => {
  const stored = { RESTIC_REPOSITORY: 's3:a', RESTIC_PASSWORD_FILE: '/p', AWS_PROFILE: 'a' };
  const own = { RESTIC_PASSWORD: 'secret' };
  expect(resticEnvironment('', {}, () => stored)).toEqual(stored);
  expect(resticEnvironment('s3:b', own, () => stored)).toEqual(own);
  expect(resticEnvironment('', own, () => stored)).toMatchObject({
    ...stored,
    ...own,
    RESTIC_PASSWORD_FILE: '',
  });
});

test('an invalid rate or count names its option and its variable', () => {
  expect(['', '0', '2M', '1 GiB/s'].map(parseRate)).toEqual([undefined, undefined, 2 ** 21, 2 ** 30]);
  expect(() => parseRate('100')).toThrow('--rate (RATE)');
  for (const text of ['yes', '-1', '1.5', '101'])
    expect(() => parseIncremental(text)).toThrow('--incremental (INCREMENTAL)');
});

test('the deletion recipe of version 0.2.0 cannot be combined with incremental backups', () => {
  const recipe = 'find "$guest" -maxdepth 1 -print0 | sort -z | head -z -n -7 | xargs -0 rm -rf';
  expect(parseIncremental('', recipe)).toBe(0);
  expect(() => parseIncremental('6', recipe)).toThrow('Replace it with --keep');
});
