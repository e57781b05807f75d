/** The real Webhooks against servers on loopback. */
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer, globalAgent } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { createWebhooks } from '#src/host/webhooks.ts';
import { selfSigned } from '#test/fencing/support/management.ts';

const { post, get } = createWebhooks();
const TIMEOUT = 60_000;

async function listen(server: Server, protocol = 'http'): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return `${protocol}://127.0.0.1:${(server.address() as AddressInfo).port}/secret`;
}

test('a request has its length, and neither a redirect nor an endless response is followed', async () => {
  const seen: unknown[] = [];
  const url = await listen(
    createServer((request, response) => {
      void text(request).then((body) => {
        seen.push([request.method, request.headers['content-type'], request.headers['content-length'], body]);
        response.writeHead(302, { location: '/other' }).write('more');
      });
    }),
  );
  expect(await post(url, '"ü"', TIMEOUT)).toEqual({ kind: 'answered', status: 302 });
  expect(await get(url, TIMEOUT)).toEqual({ kind: 'answered', status: 302 });
  expect(seen).toEqual([
    ['POST', 'application/json', '4', '"ü"'],
    ['GET', undefined, undefined, ''],
  ]);
});

test.each<[string, number, RequestListener]>([
  ['the request timed out', 50, () => {}],
  ['socket hang up', TIMEOUT, (request) => void request.socket.end()],
  [
    'the server closed the connection',
    TIMEOUT,
    (_request, response) => void response.writeHead(101, { connection: 'upgrade', upgrade: 'x' }).end(),
  ],
])('a server without a response is a failure: %s', async (reason, timeout, listener) => {
  expect(await get(await listen(createServer(listener)), timeout)).toEqual({ kind: 'failed', reason });
});

test('the certificate of the server is verified', async () => {
  const tls = await selfSigned();
  const url = await listen(
    createTlsServer(tls, (_request, response) => response.end()),
    'https',
  );
  expect(await get(url, TIMEOUT)).toEqual({
    kind: 'failed',
    reason: expect.stringMatching(/^self-signed certificate/),
  });
  globalAgent.options.ca = tls.cert;
  onTestFinished(() => {
    globalAgent.options.ca = undefined;
  });
  expect(await get(url, TIMEOUT)).toEqual({ kind: 'answered', status: 200 });
});
