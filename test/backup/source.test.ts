/** The disks that the backup helper exports, and when it closes them without the command. */
import { expect, it } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { omittedDisks, writableDisks } from '#src/apps/backup/source/contents.ts';
import { storageCheck } from '#src/apps/backup/source/storage-watch.ts';
import { diskElement, domainXml } from '#test/storage/copies.ts';

it('omits a disk that other guests can write, with a warning', () => {
  const definition = domainXml(
    'db',
    diskElement('vda', '/dev/a') + diskElement('vdb', '/dev/b', 'raw', '<shareable/>'),
  );
  const disks = writableDisks(definition);
  expect(disks.map(({ target }) => target)).toEqual(['vda']);
  expect(omittedDisks(disks, definition)).toEqual([expect.stringMatching(/vdb .* shared with other guests/)]);
});

it.each([
  [['started', 'checking', 'stopping'], 'stopping'],
  [['unknown', 'started', 'unknown', 'unknown', 'unknown'], 'unknown'],
])('ends the export at the last of the storage states %j', async (states, last) => {
  const id = 'service:storage@n1';
  const remaining = [...states];
  let now = 0;
  async function status(): Promise<StatusDocument> {
    const state = remaining.shift();
    return { view: { quorate: state !== 'unknown' }, services: [{ id, state }] } as unknown as StatusDocument;
  }
  const check = storageCheck({ now: () => now }, status, [id]);
  for (; remaining.length > 1; now += 2_000) await check();
  await expect(check()).rejects.toThrow(`${id} is ${last}`);
});
