/** Tracks the slowest write of the last hour, including a write that is still in progress. */
import { expect, test } from 'vitest';
import { timedFiles } from '#src/apps/daemon/write-times.ts';
import type { Files } from '#src/base/ports.ts';

test('remembers the slowest write for an hour, and includes an unfinished write', async () => {
  let now = 0;
  let written = Promise.withResolvers<void>();
  const { files, slowest } = timedFiles({ writeDurably: () => written.promise } as unknown as Files, {
    now: () => now,
    wall: () => 1_000 + now,
  });
  const write = async (ms: number): Promise<void> => {
    written = Promise.withResolvers();
    const done = files.writeDurably('ledger', new Uint8Array());
    now += ms;
    written.resolve();
    await done;
  };
  expect(slowest()).toBeUndefined();
  await write(2_000);
  await write(30);
  expect(slowest()).toEqual({ ms: 2_000, at: 3_000 });
  now += 3_599_980;
  expect(slowest()).toEqual({ ms: 30, at: 3_030 });
  written = Promise.withResolvers();
  const hanging = files.writeDurably('ledger', new Uint8Array());
  now += 5_000;
  expect(slowest()).toMatchObject({ ms: 5_000 });
  written.reject(new Error('no space'));
  await expect(hanging).rejects.toThrow('no space');
  expect(slowest()).toMatchObject({ ms: 5_000 });
});
