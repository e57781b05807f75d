/** When the backup helper closes the disks without the command, because their storage is stopping. */
import { expect, test } from 'vitest';
import { storageCheck } from '#src/admin/backup/source/storage-watch.ts';
import type { StatusDocument } from '#src/api/types/status.ts';

const id = 'service:storage@n1';

async function statusWith(state: string | undefined): Promise<StatusDocument> {
  if (state === 'no daemon') throw new Error('ECONNREFUSED');
  const services = [
    { id: 'vm:db', state: 'disabled' },
    { id, state },
  ];
  return {
    view: state === 'no view' ? null : { quorate: state !== 'unknown' },
    services,
  } as unknown as StatusDocument;
}

test.each([
  [['started', 'checking', 'stopping']],
  [['unknown', 'started', 'unknown', 'unknown', 'unknown']],
  [['no view', 'no daemon', 'no daemon', 'unknown', 'unknown', 'unknown']],
])('the export ends at the last of the storage states %j', async (states) => {
  const remaining = [...states];
  let now = 0;
  const check = storageCheck({ now: () => now }, () => statusWith(remaining.shift()), [id]);
  for (; now < 2_500 * (states.length - 1); now += 2_500) await check();
  await expect(check()).rejects.toThrow(`${id} is ${states.at(-1)}`);
});

test.each([
  [[id], [0, 1_000, 2_000]],
  [[], []],
])('for the storage %j, the status is read at %j ms', async (storage, expected) => {
  const reads: number[] = [];
  let now = 0;
  const check = storageCheck(
    { now: () => now },
    () => statusWith('started').finally(() => reads.push(now)),
    storage,
  );
  for (; now <= 2_000; now += 500) await check();
  expect(reads).toEqual(expected);
});
