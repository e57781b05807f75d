/** The real Webhooks against servers on loopback. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { createWebhooks } from '#src/host/webhooks.ts';
import { tempDirectory } from '#test/api/serve.ts';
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
  const bundle = `${await tempDirectory()}/bundle.pem`;
  const own = createWebhooks({ SSL_CERT_FILE: bundle });
  expect(await own.get(url, TIMEOUT)).toMatchObject({ kind: 'failed' });
  writeFileSync(bundle, tls.cert);
  expect(await own.get(url, TIMEOUT)).toEqual({ kind: 'answered', status: 200 });
});

test('a proxy is used unless no_proxy lists the host, and its password is not reported', async () => {
  const tls = await selfSigned();
  const SSL_CERT_FILE = `${await tempDirectory()}/bundle.pem`;
  writeFileSync(SSL_CERT_FILE, tls.cert);
  const url = await listen(
    createTlsServer(tls, (_request, response) => response.end()),
    'https',
  );
  let tunnels = 0;
  const server = createServer((_request, response) => response.writeHead(202).end()).on(
    'connect',
    (request, socket) => {
      if (request.headers['proxy-authorization'] !== `Basic ${btoa('user:right')}`)
        return void socket.end('HTTP/1.1 407 Denied\r\n\r\n');
      tunnels++;
      const target = connect(Number(new URL(url).port), '127.0.0.1', () =>
        socket.write('HTTP/1.1 200 OK\r\n\r\n'),
      );
      pipeline(socket, target, socket, () => {});
    },
  );
  const { host } = new URL(await listen(server));
  const through = (password: string, no_proxy = '') => {
    const proxy = `http://user:${password}@${host}`;
    return createWebhooks({ SSL_CERT_FILE, https_proxy: proxy, http_proxy: proxy, no_proxy }).get;
  };
  expect([await through('right')(url, TIMEOUT), tunnels]).toEqual([{ kind: 'answered', status: 200 }, 1]);
  expect(await through('right')(url.replace('https', 'http'), TIMEOUT)).toMatchObject({ status: 202 });
  expect(await through('S3CRET', '127.0.0.1')(url, TIMEOUT)).toMatchObject({ status: 200 });
  expect(JSON.stringify(await through('S3CRET')(url, TIMEOUT))).toMatch(/^(?!.*S3CRET).*407/);
});

test('a proxy that does not respond, or whose URL is invalid, is a failure', async () => {
  const silent = createServer().on('connect', (request) => void request.socket.unref());
  const { host } = new URL(await listen(silent));
  const through = (https_proxy: string) => createWebhooks({ https_proxy }).get('https://127.0.0.1:9/', 200);
  expect(await through(`http://${host}`)).toMatchObject({ kind: 'failed' });
  expect(JSON.stringify(await through(`http://user:S3CRET/x@${host}`))).toMatch(/^(?!.*S3CRET).*failed/);
});
