/** The relay between QEMU and the reader of a backup. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { relay } from '#src/apps/backup/source/relay.ts';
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
