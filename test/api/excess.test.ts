/** Clients that send too much, read too little or disconnect early cannot make the server's memory grow. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { BODY_LIMIT, MAX_PIECES } from '#src/api/body.ts';
import { MAX_UNREAD_BYTES } from '#src/api/http-limits.ts';
import { MAX_LARGE, MAX_PER_OPERATION } from '#src/api/pending-requests.ts';
import { sharedQuery } from '#src/api/shared-query.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { serve } from './serve.ts';

const get = (path: string, headers = 'host: x\r\n'): string => `GET ${path} HTTP/1.1\r\n${headers}\r\n`;

/** The client reads nothing until it is resumed. */
function send(socketPath: string, text: string): Socket {
  const socket = connect(socketPath).on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.pause().write(text);
  return socket;
}

function closed(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.resume().on('close', resolve));
}

/** The server's end of the connection, for each request that Node.js has built. */
function builtRequests(): readonly Socket[] {
  const sockets: Socket[] = [];
  const note = (message: unknown): void => void sockets.push((message as { socket: Socket }).socket);
  subscribe('http.server.request.start', note);
  onTestFinished(() => void unsubscribe('http.server.request.start', note));
  return sockets;
}

test.each([
  ['ordinary requests', 'host: x\r\n'],
  ['requests without a host', ''],
  ['requests with an expectation', 'host: x\r\nexpect: more\r\n'],
])('a client that pipelines %s is disconnected before the rest is built', async (_, headers) => {
  const { socketPath, client } = await serve({ access: 'read' });
  const built = builtRequests();
  await closed(send(socketPath, get('/v1/openapi.json', headers).repeat(1_000)));
  expect(built).toHaveLength(3);
  expect((await client.status()).cluster).toBe('an-cluster');
});

test('a connection can be reused, even before the previous response is complete', async () => {
  const { socketPath } = await serve();
  const socket = send(socketPath, get('/v1/status') + get('/v1/events')).resume();
  let text = '';
  socket.on('data', (data) => {
    text += data.toString();
  });
  await expect.poll(() => text).toContain('{"events":[]}');
  socket.write(get('/v1/events', 'host: x\r\nconnection: close\r\n'));
  await once(socket, 'close');
  expect(text.match(/HTTP\/1.1 200/g)).toHaveLength(3);
});

test('a request that has waited does not inherit the timeout of the previous response', async () => {
  const { socketPath } = await serve();
  const built = builtRequests();
  let text = '';
  send(socketPath, get('/v1/status') + get('/v1/events/stream'))
    .resume()
    .on('data', (data) => {
      text += data.toString();
    });
  await expect.poll(() => text).toContain(': picket events');
  expect(built[1]?.timeout).toBe(0);
});

test('unread responses share one limit, and the oldest are dropped', async () => {
  const { socketPath, cluster, client } = await serve({ access: 'read' });
  cluster.emit({ at: 1, name: 'big', message: 'x'.repeat(MAX_UNREAD_BYTES / 4.5) });
  const built = builtRequests();
  for (const path of ['/v1/events', '/v1/events/stream?after=0', ...Array(4).fill('/v1/events')])
    await once(send(socketPath, get(path)), 'readable');
  await expect
    .poll(() => built.map(({ destroyed }) => destroyed))
    .toEqual([true, true, false, false, false, false]);
  expect(await client.events(0)).toHaveLength(1);
});

test('abandoned commands are limited, and do not block other operations', async () => {
  const { socketPath, cluster, client } = await serve();
  const { promise, resolve } = Promise.withResolvers<Awaited<ReturnType<typeof cluster.service>>>();
  let running = 0;
  cluster.service = () => {
    running++;
    return promise;
  };
  for (const share of [0.5, 1]) {
    const sockets = Array.from({ length: MAX_PER_OPERATION / 2 }, () =>
      send(socketPath, 'POST /v1/services/web/enable HTTP/1.1\r\nhost: x\r\n\r\n'),
    );
    await expect.poll(() => running, { timeout: 20_000 }).toBe(share * MAX_PER_OPERATION);
    for (const socket of sockets) socket.destroy();
  }
  const enable = () => client.service({ verb: 'enable', service: 'web' });
  await expect(enable()).rejects.toThrow(
    /^256 requests for POST .* are already in progress; try again later/,
  );
  expect((await client.status()).cluster).toBe('an-cluster');
  resolve({ code: 'SUCCESS', message: 'done', owner: null });
  await expect.poll(enable).toMatchObject({ code: 'SUCCESS' });
});

test('only a few large requests are in progress, and small ones are still served', async () => {
  const { cluster, client } = await serve();
  const { promise, resolve } = Promise.withResolvers<void>();
  let running = 0;
  cluster.config.check = async (text) => {
    running++;
    if (text.length > 1) await promise;
    return { nodes: [] };
  };
  const large = () => client.config.check('x'.repeat(BODY_LIMIT), 'f');
  const all = Array.from({ length: MAX_LARGE }, large);
  await expect.poll(() => running).toBe(MAX_LARGE);
  await expect(large()).rejects.toThrow('8 requests with more than 64 KiB are already in progress');
  expect(await client.config.check('x', 'f')).toEqual({ nodes: [] });
  resolve();
  await Promise.all(all);
  expect(await large()).toEqual({ nodes: [] });
});

test('a client that sends its body in tiny pieces is disconnected', async () => {
  const { socketPath, cluster, errors } = await serve();
  const head = 'POST /v1/lock HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n';
  const socket = send(socketPath, head);
  const ended = closed(socket);
  // Node.js joins the chunks that arrive together.
  for (let sent = 0; sent < 4 * MAX_PIECES && socket.writable; sent++) {
    socket.write('1\r\n \r\n');
    await setImmediate();
  }
  socket.write('2\r\n{}\r\n0\r\n\r\n');
  await ended;
  expect([cluster.received, errors]).toEqual([[], []]);
});

test('concurrent clients share a status, but never one that predates their request', async () => {
  const { cluster, client, socketPath } = await serve({ clock: manualClock(), access: 'read' });
  const { promise, resolve } = Promise.withResolvers<void>();
  let version = 0;
  Object.assign(cluster, {
    async status() {
      const document = { ...cluster.document, version: String(++version) };
      await promise;
      return document;
    },
  });
  send(socketPath, get('/v1/status'));
  await expect.poll(() => version).toBe(1);
  const built = builtRequests();
  const later = Array.from({ length: 20 }, () => client.status());
  await expect.poll(() => built).toHaveLength(20);
  resolve();
  expect(new Set((await Promise.all(later)).map((one) => one.version))).toEqual(new Set(['2']));
});

test('a query that hangs does not block the next one', async () => {
  const clock = manualClock();
  let runs = 0;
  const query = sharedQuery(clock, async () => (++runs === 1 ? new Promise<number>(() => {}) : runs));
  void query();
  await expect.poll(() => runs).toBe(1);
  const next = query();
  clock.advance(1_000);
  expect(await next).toBe(2);
});
