/**
 * Any kernel error from bind, connect or send is reported as an error of that socket. Nothing is thrown,
 * other links keep working, and the affected socket recovers when the error clears.
 */
import { createSocket } from 'node:dgram';
import { connect, type NetConnectOpts, Server } from 'node:net';
import { constants } from 'node:os';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Address, DatagramSocket, HostError } from '#src/base/ports.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createSessions } from '#src/host/sessions.ts';
import { serve } from '#test/api/serve.ts';
import { until } from './until.ts';

const ERRNOS = [
  'EACCES',
  'EADDRINUSE',
  'EADDRNOTAVAIL',
  'EAFNOSUPPORT',
  'ECONNREFUSED',
  'EHOSTUNREACH',
  'EINVAL',
  'EIO',
  'EMFILE',
  'EMSGSIZE',
  'ENETDOWN',
  'ENETUNREACH',
  'ENOBUFS',
  'ENOMEM',
  'EPERM',
] as const;
type Errno = (typeof ERRNOS)[number];
type Call = (this: object, ...args: never[]) => unknown;
type Calls = Record<'bind' | 'connect' | 'send', Call>;
interface SendRequest {
  oncomplete: (error: number) => void;
}

/** The common prototype of Node's UDP handles, which passes bind, connect and send to the kernel. */
function systemCalls(): Calls {
  const socket = createSocket('udp4');
  const symbol = Object.getOwnPropertySymbols(socket).find(
    ({ description }) => description === 'state symbol',
  );
  const { handle } = Reflect.get(socket, symbol ?? '') as { handle: object };
  socket.close();
  return Object.getPrototypeOf(handle) as Calls;
}

const calls = systemCalls();
const real = { ...pick(calls) };
const sockets: DatagramSocket[] = [];
const datagrams = createDatagrams();

function pick({ bind, connect, send }: Calls): Calls {
  return { bind, connect, send };
}

afterEach(() => {
  Object.assign(calls, real);
  for (const socket of sockets.splice(0)) socket.close();
});

interface End {
  readonly socket: DatagramSocket;
  readonly at: Address;
  readonly heard: string[];
  readonly failed: string[];
  readonly refused: Address[];
}

// These ports are below the ephemeral range, and no other test file uses them.
let port = 10_000 + (process.pid % 4_000);

async function open(host: string): Promise<End> {
  const at = { host, port: port++ };
  const [heard, failed, refused]: [string[], string[], Address[]] = [[], [], []];
  const socket = await datagrams.open(
    at,
    (packet) => heard.push(Buffer.from(packet).toString()),
    (error) => failed.push(error.code),
    (by) => refused.push(by),
  );
  sockets.push(socket);
  return { socket, at, heard, failed, refused };
}

/** Sends heartbeats, as a link does, until `fact` is true. */
async function beatUntil(what: string, from: readonly End[], to: End, fact: () => boolean): Promise<void> {
  await until(what, () => {
    for (const { socket, at } of from) socket.send(Buffer.from(at.host), to.at);
    return fact();
  });
}

/** The points at which a kernel error can reach Node. */
const WAYS: Readonly<Record<string, (errno: Errno) => Call>> = {
  immediately: (errno) => () => -constants.errno[errno as 'EIO'],
  later: (errno) => (request: SendRequest) => {
    setImmediate(() => request.oncomplete(-constants.errno[errno as 'EIO']));
    return 0;
  },
};

describe('a socket error is reported without other effects when', () => {
  const table = (['connect', 'send', 'bind'] as const).flatMap((call) =>
    Object.keys(WAYS)
      .filter((way) => way !== 'later' || call === 'send')
      .map((way) => [call, way] as const),
  );
  test.each(table)('%s fails %s', async (call, way) => {
    const to = await open('127.0.0.3');
    for (const errno of ERRNOS) {
      const broken = await open('127.0.0.1');
      const fine = await open('127.0.0.2');
      await beatUntil('both are heard', [fine], to, () => to.heard.includes('127.0.0.2'));
      const fault = (WAYS[way] as (errno: Errno) => Call)(errno);
      calls[call] = function (...args) {
        const from = call === 'bind' ? args[0] : boundTo(this);
        return (from === fine.at.host ? real[call] : fault).apply(this, args);
      };
      const isReported = (): boolean => broken.failed.includes(errno) || broken.refused.length > 0;
      to.heard.length = 0;
      await beatUntil(`${errno} is reported`, [broken, fine], to, isReported);
      await beatUntil('the other link is heard', [broken, fine], to, () => to.heard.includes('127.0.0.2'));
      expect(fine.failed).toEqual([]);
      Object.assign(calls, real);
      to.heard.length = 0;
      await beatUntil('it works again', [broken], to, () => to.heard.includes('127.0.0.1'));
      for (const { socket } of [broken, fine]) socket.close();
    }
  });

  test('the address of a link cannot be bound', async () => {
    for (const errno of ERRNOS) {
      calls.bind = (WAYS['immediately'] as (errno: Errno) => Call)(errno);
      const opened = open('127.0.0.1').then(
        () => 'bound',
        (error: HostError) => error,
      );
      expect(await opened).toMatchObject({ name: 'HostError', code: errno });
    }
  });
});

/** Injects accept errors into the server that most recently started listening. */
function failAccepting(listen: { readonly mock: { readonly contexts: readonly unknown[] } }): void {
  const server = listen.mock.contexts.at(-1);
  const { onconnection } = Reflect.get(server as object, '_handle');
  for (const errno of ERRNOS)
    onconnection.call(Reflect.get(server as object, '_handle'), -constants.errno[errno as 'EIO']);
}

function connects(to: NetConnectOpts): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(to, () => resolve(socket.destroy().destroyed));
    socket.on('error', () => resolve(false));
  });
}

describe('accept errors are not fatal, and later connections are accepted, for', () => {
  test('sessions between nodes', async () => {
    const listen = vi.spyOn(Server.prototype, 'listen');
    const at = { host: '127.0.0.1', port: port++ };
    const listener = await createSessions().listen(
      at,
      () => [],
      () => {},
    );
    onTestFinished(() => listener.close());
    failAccepting(listen);
    expect(await connects(at)).toBe(true);
  });

  test('operators and programs', async () => {
    const listen = vi.spyOn(Server.prototype, 'listen');
    const { socketPath } = await serve();
    failAccepting(listen);
    expect(await connects({ path: socketPath })).toBe(true);
  });
});

/** The address that a handle is bound to; undefined before. */
function boundTo(handle: object): string | undefined {
  const name: { address?: string } = {};
  (handle as { getsockname(name: object): number }).getsockname(name);
  return name.address;
}
