/** The control API server: responses, error messages, and isolation between clients. */
import { existsSync, statSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BODY_LIMIT } from '#src/api/body.ts';
import { createControlClient } from '#src/api/client.ts';
import { serveControl } from '#src/api/server.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import { createClock } from '#src/host/clock.ts';
import { claim, publish, remove } from '#src/host/control-socket.ts';
import { memoryCluster } from './memory-cluster.ts';
import { healthy } from './sample-status.ts';
import { parseAnswer, type RawAnswer, serve } from './serve.ts';

/** Sends raw bytes, so that no HTTP client normalizes the request. */
function raw(socketPath: string, text: string): Promise<RawAnswer> {
  return new Promise((resolve, reject) => {
    const socket = connect(socketPath);
    let answer = '';
    socket.on('data', (data) => {
      answer += data.toString();
    });
    socket.on('error', reject);
    socket.on('close', () => resolve(parseAnswer(answer)));
    socket.write(text);
  });
}

function ask(socketPath: string, method: string, path: string, body = ''): Promise<RawAnswer> {
  const length = `content-length: ${Buffer.byteLength(body)}`;
  return raw(
    socketPath,
    `${method} ${path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n${length}\r\n\r\n${body}`,
  );
}

test('a program can read the status with any HTTP client', async () => {
  const { socketPath } = await serve();
  const answer = await ask(socketPath, 'GET', '/v1/status');
  expect(answer.status).toBe(200);
  expect(answer.headers['content-type']).toBe('application/json');
  expect(JSON.parse(answer.body)).toEqual(healthy());
});

test('the OpenAPI document is served', async () => {
  const { socketPath } = await serve();
  const answer = await ask(socketPath, 'GET', '/v1/openapi.json');
  expect(JSON.parse(answer.body)).toMatchObject({ openapi: '3.1.0', info: { title: 'Picket control API' } });
});

const REFUSALS: readonly (readonly [
  string,
  method: string,
  path: string,
  body: string,
  status: number,
  detail: RegExp,
])[] = [
  ['an unknown path', 'GET', '/v1/nothing', '', 404, /no route matches \/v1\/nothing/],
  ['an unknown operation', 'POST', '/v1/services/web/explode', '', 404, /enable, disable, stop/],
  ['an empty name', 'POST', '/v1/nodes//fence', '', 404, /no route matches/],
  ['the wrong method', 'POST', '/v1/status', '', 405, /accepts GET, not POST/],
  ['reading a command', 'GET', '/v1/reload', '', 405, /accepts POST, not GET/],
  ['broken JSON', 'POST', '/v1/services/web/enable', '{"node":', 400, /not valid JSON/],
  ['JSON that is not an object', 'POST', '/v1/services/web/enable', '[1]', 400, /must be a JSON object/],
  [
    'a misspelled field',
    'POST',
    '/v1/services/web/enable',
    '{"nod":"node1"}',
    400,
    /unknown field "nod" \(allowed: node, prefer, who, althoughUnclear, force\)/,
  ],
  [
    'a field of the wrong type',
    'POST',
    '/v1/services/web/enable',
    '{"node":7}',
    400,
    /node must be a string/,
  ],
  [
    'a node for a command that accepts none',
    'POST',
    '/v1/services/web/disable',
    '{"node":"node1"}',
    400,
    /does not accept a node/,
  ],
  ['an unknown fence action', 'POST', '/v1/nodes/node2/fence', '{"action":"on"}', 400, /off or reboot/],
  ['a confirmation without a user', 'POST', '/v1/nodes/node2/confirm-down', '{}', 400, /who is missing/],
  [
    'a required field that is null',
    'POST',
    '/v1/maintenance',
    '{"on":null}',
    400,
    /^on is missing: true to begin maintenance, false to end it$/,
  ],
  [
    'a count out of range',
    'POST',
    '/v1/drbd/r0/fence-peer',
    '{"patience":601}',
    400,
    /^patience must be a whole number from 0 to 600$/,
  ],
  [
    'an empty file',
    'POST',
    '/v1/config/diff',
    '{"text":""}',
    400,
    /^text is missing: the content of cluster.xml$/,
  ],
  [
    'attributes in an array',
    'POST',
    '/v1/guests/g/add',
    '{"who":"x","attributes":[]}',
    400,
    /^attributes must be an object with string values$/,
  ],
  [
    'a path field in the body',
    'POST',
    '/v1/nodes/node2/fence',
    '{"node":"node1"}',
    400,
    /^unknown field "node" \(allowed: action\)$/,
  ],
  [
    'a query flag that is not a boolean',
    'POST',
    '/v1/reload?wait=no',
    '',
    400,
    /^wait must be true or false$/,
  ],
  ['a broken escape', 'POST', '/v1/services/%E0%A4%A/enable', '', 400, /invalid % escape/],
  ['an invalid number', 'GET', '/v1/events?after=-1', '', 400, /after must be a whole number/],
  ['a body that is too long', 'POST', '/v1/reload', 'x'.repeat(BODY_LIMIT + 1), 413, /65536 bytes/],
];

test.each(REFUSALS)(
  '%s is refused with a problem document that gives the reason',
  async (_, method, path, body, status, detail) => {
    const { socketPath, cluster, errors } = await serve();
    const answer = await ask(socketPath, method, path, body);
    expect(answer.status).toBe(status);
    expect(answer.headers['content-type']).toBe('application/problem+json');
    const document = JSON.parse(answer.body);
    expect(document).toMatchObject({ type: 'about:blank', status, title: expect.any(String) });
    expect(document.detail).toMatch(detail);
    expect(cluster.received).toEqual([]);
    expect(errors).toEqual([]);
  },
);

test('405 names the methods that are allowed', async () => {
  const { socketPath } = await serve();
  expect((await ask(socketPath, 'DELETE', '/v1/status')).headers['allow']).toBe('GET');
});

test('a request that is not HTTP gets a response', async () => {
  const { socketPath } = await serve();
  const answer = await raw(socketPath, 'hello?\r\n\r\n');
  expect(answer.status).toBe(400);
  expect(JSON.parse(answer.body).detail).toBe('this is not an HTTP/1.1 request');
});

test('an internal error is logged, and reported without its details', async () => {
  const { socketPath, cluster, errors } = await serve();
  cluster.outcome = () => {
    throw new Error('secret inner state');
  };
  const answer = await ask(socketPath, 'POST', '/v1/services/web/enable');
  expect(answer.status).toBe(500);
  expect(answer.body).not.toContain('secret');
  expect(errors).toHaveLength(1);
});

test('the read-only socket serves queries and refuses commands', async () => {
  const { socketPath, cluster } = await serve({ access: 'read' });
  expect((await ask(socketPath, 'GET', '/v1/status')).status).toBe(200);
  const answer = await ask(socketPath, 'POST', '/v1/nodes/node2/fence', '{"action":"off"}');
  expect(answer.status).toBe(403);
  expect(JSON.parse(answer.body).detail).toContain('control.sock');
  // This query returns the keys in a guest's TPM.
  expect((await ask(socketPath, 'GET', '/v1/guests/g1/stored-state')).status).toBe(403);
  expect(cluster.received).toEqual([]);
});

test('the command socket is for its owner and group, and the read-only socket is for everyone', async () => {
  const write = await serve({ access: 'write' });
  const read = await serve({ access: 'read' });
  expect((statSync(write.socketPath).mode & 0o777).toString(8)).toBe('660');
  expect((statSync(read.socketPath).mode & 0o777).toString(8)).toBe('666');
});

test('an operation continues after its client disconnects', async () => {
  const { socketPath, cluster } = await serve();
  let finish: (result: CommandResult) => void = () => {};
  let begun = (): void => {};
  const started = new Promise<void>((resolve) => {
    begun = resolve;
  });
  const operation = new Promise<CommandResult>((resolve) => {
    finish = resolve;
  });
  cluster.outcome = () => {
    begun();
    return operation;
  };
  const sent = httpRequest({ socketPath, path: '/v1/services/web/enable', method: 'POST', agent: false });
  sent.on('error', () => {});
  sent.end();
  await started;
  sent.destroy();
  finish({ code: 'SUCCESS', message: 'done', owner: 'node1' });
  expect((await createControlClient(socketPath).status()).cluster).toBe('an-cluster');
  expect(cluster.received).toHaveLength(1);
});

test('idle clients and partial requests do not block others', async () => {
  const { socketPath, client } = await serve();
  const idle: Socket[] = [];
  onTestFinished(() => {
    for (const socket of idle) socket.destroy();
  });
  for (const opening of [
    '',
    'GET /v1/sta',
    'POST /v1/reload HTTP/1.1\r\nhost: x\r\ncontent-length: 100\r\n\r\n{',
  ]) {
    for (let count = 0; count < 20; count++) {
      const socket = connect(socketPath);
      socket.on('error', () => {});
      await new Promise((resolve) => socket.once('connect', resolve));
      if (opening !== '') socket.write(opening);
      idle.push(socket);
    }
  }
  expect((await client.status()).cluster).toBe('an-cluster');
});

test('at the connection limit, the oldest idle connection is closed, but a pending request is not', async () => {
  const { socketPath, client, cluster } = await serve();
  cluster.outcome = () => new Promise(() => {});
  const sockets: Socket[] = [];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  const enter = async (message = ''): Promise<Socket> => {
    const socket = connect(socketPath);
    socket.on('error', () => {});
    socket.resume();
    await new Promise((resolve) => socket.once('connect', resolve));
    if (message !== '') socket.write(message);
    sockets.push(socket);
    return socket;
  };
  const held = await enter('POST /v1/services/web/enable HTTP/1.1\r\nhost: x\r\ncontent-length: 0\r\n\r\n');
  await expect.poll(() => cluster.received).toHaveLength(1);
  const oldest = await enter();
  const gone = new Promise((resolve) => oldest.once('close', resolve));
  while (sockets.length < 300) await enter();
  await gone;
  expect((await client.status()).cluster).toBe('an-cluster');
  expect(held.destroyed).toBe(false);
});

test('event streams leave connections free for other requests', async () => {
  const { socketPath, client, cluster } = await serve();
  const followers = Array.from({ length: 200 }, () => {
    const socket = connect(socketPath);
    socket.on('error', () => {});
    socket.write('GET /v1/events/stream HTTP/1.1\r\nhost: x\r\n\r\n');
    return socket;
  });
  onTestFinished(() => {
    for (const socket of followers) socket.destroy();
  });
  await expect.poll(() => cluster.listeners()).toBe(192);
  const answer = await ask(socketPath, 'GET', '/v1/events/stream');
  expect(answer.status).toBe(503);
  expect(answer.body).toContain('the limit of 192 event streams is reached');
  expect((await client.status()).cluster).toBe('an-cluster');
});

test('a daemon that starts after a crash replaces the socket that was left behind', async () => {
  const first = await serve();
  const path = join(first.directory, 'stale.sock');
  // This creates a socket file without a listener.
  const { createServer } = await import('node:net');
  const crashed = createServer();
  await new Promise<void>((resolve) => crashed.listen(`${path}.old`, resolve));
  await publish(`${path}.old`, path, 'write');
  await new Promise((resolve) => crashed.close(resolve));
  expect(existsSync(path)).toBe(true);
  const server = await serveControl({
    control: first.cluster,
    socketPath: path,
    access: 'write',
    clock: createClock(),
    log: { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => expect.fail() },
    sockets: { claim, publish, remove },
  });
  expect((await createControlClient(path).status()).cluster).toBe('an-cluster');
  await server.close();
  expect(existsSync(path)).toBe(false);
});

test('a second daemon on the same socket reports that one is already running', async () => {
  const { socketPath, client } = await serve();
  await expect(claim(socketPath)).rejects.toThrow(
    `another picketd is running and listening on ${socketPath}`,
  );
  expect((await client.status()).cluster).toBe('an-cluster');
});

test('closing ends event streams and held requests, and removes the socket', async () => {
  const cluster = memoryCluster(healthy());
  const { server, client, socketPath } = await serve({ cluster });
  cluster.outcome = () => new Promise(() => {});
  let connected = (): void => {};
  const streaming = new Promise<void>((resolve) => {
    connected = resolve;
  });
  const stream = client.follow({ connected }, () => {});
  const held = client.service({ verb: 'enable', service: 'web' });
  const ended = Promise.allSettled([stream, held]);
  await streaming;
  await expect.poll(() => cluster.received).toHaveLength(1);
  await server.close();
  const [streamEnd, heldEnd] = await ended;
  expect(streamEnd.status).toBe('rejected');
  expect(heldEnd).toMatchObject({ status: 'rejected', reason: { kind: 'gone' } });
  expect(existsSync(socketPath)).toBe(false);
  await expect(client.status()).rejects.toThrow('picketd is not running on this host');
});
