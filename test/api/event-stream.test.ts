/** Event streams send keepalives, and disconnect clients that stop reading. */
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { KEEPALIVE, MAX_UNSENT_EVENTS } from '#src/api/event-stream.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { serve } from './serve.ts';

/** Opens an event stream, and returns a function that reports the text received so far. */
function stream(socketPath: string, headers = ''): () => string {
  const socket = connect(socketPath);
  onTestFinished(() => void socket.destroy());
  let text = '';
  socket.on('data', (data) => {
    text += data.toString();
  });
  socket.write(`GET /v1/events/stream HTTP/1.1\r\nhost: x\r\n${headers}\r\n`);
  return () => text;
}

test('an idle stream sends a keepalive every 15 s', async () => {
  const clock = manualClock();
  const { socketPath } = await serve({ clock, access: 'read' });
  const text = stream(socketPath);
  await expect.poll(text).toContain(': picket events');
  expect(text()).not.toContain(': alive');
  clock.advance(KEEPALIVE);
  await expect.poll(() => text().split(': alive').length - 1).toBe(1);
  clock.advance(KEEPALIVE);
  await expect.poll(() => text().split(': alive').length - 1).toBe(2);
});

test('a browser that reconnects receives the events it missed', async () => {
  const { socketPath, cluster } = await serve();
  for (const name of ['one', 'two']) cluster.emit({ at: 1, name, message: '' });
  const text = stream(socketPath, 'last-event-id: 1\r\n');
  await expect.poll(text).toContain('event: two');
  expect(text()).toContain('id: 2\n');
  expect(text()).not.toContain('event: one');
});

test('a client that stops reading is disconnected, so that memory stays bounded', async () => {
  const { socketPath, cluster, client } = await serve();
  const socket = connect(socketPath);
  onTestFinished(() => void socket.destroy());
  socket.on('error', () => {});
  socket.pause();
  socket.write('GET /v1/events/stream HTTP/1.1\r\nhost: x\r\n\r\n');
  await expect.poll(() => cluster.listeners()).toBe(1);
  cluster.emit({ at: 1, name: 'big', message: 'x'.repeat(1_000_000) });
  await client.status();
  for (let count = 0; count <= MAX_UNSENT_EVENTS; count++) {
    cluster.emit({ at: 1, name: 'small', message: '' });
    if (count % 1_000 === 0) await client.status();
  }
  await expect.poll(() => cluster.listeners()).toBe(0);
  expect((await client.status()).cluster).toBe('an-cluster');
});

test('a slow client receives all events in order', async () => {
  const { socketPath, cluster, client } = await serve();
  const text = stream(socketPath);
  await expect.poll(() => cluster.listeners()).toBe(1);
  for (let count = 0; count < 20; count++) {
    cluster.emit({ at: 1, name: 'big', message: 'x'.repeat(300_000) });
    if (count % 2 === 0) await client.status();
  }
  await expect
    .poll(() => [...text().matchAll(/^id: (\d+)$/gm)].map(([, id]) => Number(id)))
    .toEqual(Array.from({ length: 20 }, (_, index) => index + 1));
});
