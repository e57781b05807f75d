/** Access links: their storage and expiry. */
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Access, openAccess } from '#src/apps/web/access.ts';
import { createFiles } from '#src/host/files.ts';
import { createRandom } from '#src/host/random.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '../host/silent-log.ts';

const HOUR = 3_600_000;
const clock = manualClock();

async function openAt(path: string): Promise<Access> {
  return openAccess(path, { files: createFiles(), random: createRandom(), clock, log: SILENT });
}

test('a link survives a restart, and its token is not stored', async () => {
  const path = join(await tempDirectory(), 'links');
  const first = await openAt(path);
  const { token } = await first.grant('look', 'erika', HOUR);
  const text = await readFile(path, 'utf8');
  expect(text).not.toContain(token);
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  const second = await openAt(path);
  expect(second.cookie).toBe(first.cookie);
  expect(second.check(token)).toMatchObject({ right: 'look', who: 'erika' });
  expect(second.check(`${token}x`)).toBeUndefined();
  // The stored hashes cannot be used as tokens.
  for (const hash of Object.keys((JSON.parse(text) as { passes: object }).passes))
    expect(second.check(hash)).toBeUndefined();
});

test('a link expires, and can be revoked earlier', async () => {
  const path = join(await tempDirectory(), 'links');
  const access = await openAt(path);
  const short = await access.grant('command', 'erika', HOUR);
  const long = await access.grant('command', 'erika', 3 * HOUR);
  clock.advance(2 * HOUR);
  expect(access.check(short.token)).toBeUndefined();
  expect(access.check(long.token)).toBeDefined();
  await access.revoke();
  expect(access.check(long.token)).toBeUndefined();
  expect(access.list()).toEqual([]);
  expect((await openAt(path)).check(long.token)).toBeUndefined();
});

test.each(['', '{', '[]', '{"cookie":"x; Path=/","passes":{}}', '{"cookie":"picket-1","passes":{"a":null}}'])(
  'a damaged file (%s) grants no access, and new links work',
  async (text) => {
    const path = join(await tempDirectory(), 'links');
    await writeFile(path, text);
    const access = await openAt(path);
    expect(access.list()).toEqual([]);
    const { token } = await access.grant('look', 'erika', HOUR);
    expect(access.check(token)).toBeDefined();
  },
);
