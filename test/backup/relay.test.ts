/** The relay between QEMU and the reader of a backup. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { relay } from '#src/admin/backup/source/relay.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { scratchDirectory } from './fixtures.ts';

test('all replies are accepted while the reader stalls, and reused buffers do not change them', async () => {
  const directory = scratchDirectory();
  const over = new AbortController();
  onTestFinished(() => over.abort());
  const [stalled, flowing] = [randomBytes(5_000_001), randomBytes(20_000_003)];
  const accepted = Promise.withResolvers<unknown>();
  const qemu = createServer((socket) => {
    socket.write(stalled, accepted.resolve);
    socket.once('data', () => socket.end(flowing));
  });
  await once(qemu.listen({ path: `${directory}/qemu`, signal: over.signal }), 'listening');
  await relay(`${directory}/relay`, `${directory}/qemu`, over.signal);

  const reader = connect(`${directory}/relay`);
  await accepted.promise;
  reader.write('request');
  expect((await buffer(reader)).equals(Buffer.concat([stalled, flowing]))).toBe(true);
});

test('a rate limit delays each request until the earlier replies are within the limit', async () => {
  const directory = scratchDirectory();
  const over = new AbortController();
  onTestFinished(() => over.abort());
  const clock = manualClock();
  const times: number[] = [];
  const qemu = createServer((socket) =>
    socket.on('data', () => {
      times.push(clock.now());
      socket.write(Buffer.alloc(2_000));
    }),
  );
  await once(qemu.listen({ path: `${directory}/qemu`, signal: over.signal }), 'listening');
  await relay(`${directory}/relay`, `${directory}/qemu`, over.signal, 1_000, {
    now: clock.now,
    after(delay, action) {
      queueMicrotask(() => clock.advance(delay));
      return clock.after(delay, action);
    },
  });

  const [first, second] = [connect(`${directory}/relay`), connect(`${directory}/relay`)];
  for (const reader of [first, first, second, first]) {
    reader.write('request');
    await once(reader, 'data');
  }
  expect(times).toEqual([0, 2_000, 4_000, 6_000]);
});
