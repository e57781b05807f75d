/** Connections to local services, with real sockets. */
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createCommands } from '#src/host/commands.ts';
import { until } from '#test/host/until.ts';

const { dial } = createCommands();
const directory = mkdtempSync(join(tmpdir(), 'picket-dial-'));
const path = join(directory, 'socket');
const callers: Socket[] = [];
const server = createServer((socket) => {
  callers.push(socket);
  socket.on('data', (bytes) => socket.write(`<${bytes.toString()}>`));
});
await new Promise<void>((resolve) => server.listen(path, resolve));
afterAll(() => {
  server.close();
  rmSync(directory, { recursive: true });
});

function talk(to = path) {
  const talked = { heard: '', ends: [] as string[] };
  const stream = dial(
    to,
    (bytes) => {
      talked.heard += Buffer.from(bytes).toString();
    },
    (how) => talked.ends.push(how),
  );
  return { stream, talked };
}

it('sends and receives bytes, including those that arrived before a listener was added', async () => {
  const { stream, talked } = talk();
  stream.send(Buffer.from('one'));
  await until('it answers', () => talked.heard === '<one>');
  stream.send(Buffer.from('two'));
  await until('it answers again', () => talked.heard === '<one><two>');
  stream.end();
  await until('the other side knows', () => callers.at(-1)?.destroyed === true);
  expect(talked.ends).toEqual([]);
});

it('reports once that the peer disconnected or is unreachable', async () => {
  const { stream, talked } = talk();
  stream.send(Buffer.from('one'));
  await until('it answers', () => talked.heard !== '');
  callers.at(-1)?.destroy();
  await until('it has ended', () => talked.ends.length > 0);
  stream.send(Buffer.from('two'));
  const missing = talk(join(directory, 'missing'));
  await until('that has ended', () => missing.talked.ends.length > 0);
  expect(talked.ends).toEqual(['the service closed the connection']);
  expect(missing.talked.ends).toEqual([expect.stringContaining(join(directory, 'missing'))]);
});

it('connect reports whether a TCP port accepts a connection', async () => {
  const { connect } = createCommands();
  const { signal } = new AbortController();
  const listener = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const remote = { host: '127.0.0.1', port: (listener.address() as AddressInfo).port };
  expect(await connect(remote, 60_000, signal)).toBeUndefined();
  expect(await connect(remote, 60_000, AbortSignal.abort())).toMatchObject({ code: 'ECANCELED' });
  await new Promise((resolve) => listener.close(resolve));
});
