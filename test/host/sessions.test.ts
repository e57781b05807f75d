/** Sessions carry the ledger between nodes: real TLS on loopback, with the right key, a wrong one and none. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  type Address,
  type Connection,
  FRAME_LIMIT,
  type Psk,
  type SessionListener,
} from '#src/base/ports.ts';
import { SEND_LIMIT } from '#src/host/connection.ts';
import { MAX_HANDSHAKES } from '#src/host/handshakes.ts';
import { createSessions } from '#src/host/sessions.ts';
import { until } from '#test/host/until.ts';

const sessions = createSessions();
const psk: Psk = { identity: 'picket-1', key: new Uint8Array(32).fill(7) };
const ends: (() => void)[] = [];
afterEach(() => {
  for (const end of ends.splice(0)) end();
});

let nextPort = 22_000 + (process.pid % 10_000);

async function listen(
  accept: (connection: Connection) => void,
  timeout?: number,
): Promise<{ at: Address; listener: SessionListener }> {
  for (;;) {
    const at = { host: '127.0.0.1', port: nextPort };
    nextPort += 1;
    const listener = await sessions
      .listen(at, () => [psk], accept, timeout)
      .catch((error: { code?: string }) => {
        if (error.code === 'EADDRINUSE') return undefined;
        throw error;
      });
    if (listener === undefined) continue;
    ends.push(() => listener.close());
    return { at, listener };
  }
}

/** Both ends of a session. */
async function pair(): Promise<{ near: Connection; far: Connection }> {
  const accepted = Promise.withResolvers<Connection>();
  const { at } = await listen(accepted.resolve);
  const near = await sessions.dial('127.0.0.1', at, psk, 10_000);
  const far = await accepted.promise;
  ends.push(near.close, far.close);
  return { near, far };
}

/** A plain TCP socket without the key. */
function stranger(at: Address & { readonly localAddress?: string }): {
  socket: Socket;
  closed: Promise<void>;
} {
  const socket = connect(at);
  const closed = Promise.withResolvers<void>();
  socket.on('error', () => {});
  socket.on('close', () => closed.resolve());
  socket.resume();
  ends.push(() => socket.destroy());
  return { socket, closed: closed.promise };
}

describe('a session between nodes with the same key', () => {
  it('delivers frames in order and whole, small, empty and as large as allowed', async () => {
    const { near, far } = await pair();
    const large = new Uint8Array(FRAME_LIMIT);
    large.forEach((_, index) => {
      large[index] = index * 31;
    });
    const got: Uint8Array[] = [];
    near.send(Buffer.from('one'));
    near.send(new Uint8Array(0));
    near.send(large);
    near.send(Buffer.from('four'));
    far.onFrame((frame) => got.push(frame));
    await until('four frames arrived', () => got.length === 4, 30_000);
    expect(got.map((frame) => frame.byteLength)).toEqual([3, 0, FRAME_LIMIT, 4]);
    expect(Buffer.from(got[2] ?? []).equals(large)).toBe(true);
    expect(Buffer.from(got[3] ?? []).toString()).toBe('four');
  });

  it('is bidirectional and identifies the peer', async () => {
    const { near, far } = await pair();
    const got: string[] = [];
    far.onFrame((frame) => far.send(frame));
    near.onFrame((frame) => got.push(Buffer.from(frame).toString()));
    near.send(Buffer.from('echo'));
    await until('the echo came', () => got.length > 0);
    expect(far.remote.host).toBe('127.0.0.1');
  });

  it('sends queued frames before closing, and reports the reason once on each side', async () => {
    const { near, far } = await pair();
    const got: number[] = [];
    const reasons: string[] = [];
    far.onFrame((frame) => got.push(frame.byteLength));
    far.onClose((reason) => reasons.push(`far: ${reason}`));
    near.onClose((reason) => reasons.push(`near: ${reason}`));
    near.send(new Uint8Array(FRAME_LIMIT)); // This exceeds the kernel's buffers.
    // The time limit for sending them never expires, because a busy machine may exceed it.
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    near.close();
    vi.useRealTimers();
    near.send(Buffer.from('too late'));
    await until('both know', () => reasons.length === 2);
    expect(got).toEqual([FRAME_LIMIT]);
    expect(reasons.sort()).toEqual(['far: the peer closed the connection', 'near: closed locally']);
    far.close();
  });

  it('also reports the reason to a listener that is added after closing', async () => {
    const { near, far } = await pair();
    far.onFrame(() => {});
    const ended = Promise.withResolvers<string>();
    far.onClose(() => far.onClose(ended.resolve));
    near.close();
    expect(await ended.promise).toBe('the peer closed the connection');
  });

  it('closes instead of filling memory if the peer reads nothing', async () => {
    const { near } = await pair();
    const ended = Promise.withResolvers<string>();
    near.onClose(ended.resolve);
    const frame = new Uint8Array(4 * 1024 * 1024);
    for (let sent = 0; sent <= SEND_LIMIT; sent += frame.byteLength) near.send(frame);
    expect(await ended.promise).toMatch(/is not reading/);
  });

  it('closes without buffering if the peer announces a frame over the limit', async () => {
    const accepted = Promise.withResolvers<Connection>();
    const { at } = await listen(accepted.resolve);
    const wild = connectTls({
      ...at,
      ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
      maxVersion: 'TLSv1.2',
      pskCallback: () => ({ identity: psk.identity, psk: psk.key }),
      checkServerIdentity: () => undefined,
    });
    wild.on('error', () => {});
    ends.push(() => wild.destroy());
    wild.write(Buffer.from([0xff, 0xff, 0xff, 0xff]));
    const far = await accepted.promise;
    const ended = Promise.withResolvers<string>();
    const got: Uint8Array[] = [];
    far.onFrame((frame) => got.push(frame));
    far.onClose(ended.resolve);
    expect(await ended.promise).toMatch(/sent a frame that exceeds the limit/);
    expect(got).toEqual([]);
  });

  it('refuses to send a frame over the limit', async () => {
    const { near } = await pair();
    const ended = Promise.withResolvers<string>();
    near.onClose(ended.resolve);
    near.send(new Uint8Array(FRAME_LIMIT + 1));
    expect(await ended.promise).toMatch(/exceeds the limit/);
  });
});

describe('a peer without the key', () => {
  it('gets a key mismatch error, and is never accepted', async () => {
    const accepted: Connection[] = [];
    const { at } = await listen((connection) => accepted.push(connection));
    const wrong = { ...psk, key: new Uint8Array(32).fill(8) };
    const dialled = sessions.dial('127.0.0.1', at, wrong, 10_000);
    await expect(dialled).rejects.toMatchObject({ name: 'HostError', code: 'EKEY' });
    await expect(dialled).rejects.toThrow(/have different keys/);
    await expect(sessions.dial('127.0.0.1', at, { ...psk, identity: 'other' }, 10_000)).rejects.toMatchObject(
      {
        code: 'EKEY',
      },
    );
    const right = await sessions.dial('127.0.0.1', at, psk, 10_000);
    ends.push(right.close);
    await until('the right key is accepted', () => accepted.length > 0);
    expect(accepted.length).toBe(1);
  });

  it('is disconnected if it uses another protocol', async () => {
    const accepted: Connection[] = [];
    const { at } = await listen((connection) => accepted.push(connection));
    const { socket, closed } = stranger(at);
    socket.write('GET / HTTP/1.1\r\n\r\n');
    await closed;
    expect(accepted).toEqual([]);
  });

  it('is disconnected if it sends nothing', async () => {
    const { at } = await listen(() => {});
    await stranger(at).closed;
  });

  it('holds few connections, and displaces no other host', async () => {
    const { at } = await listen(() => {}, 600_000);
    const slow = stranger({ ...at, localAddress: '127.0.0.2' });
    await once(slow.socket, 'connect');
    const crowd: Socket[] = [];
    while (crowd.length < 2 * MAX_HANDSHAKES) {
      const { socket } = stranger(at);
      crowd.push(socket);
      await once(socket, 'connect');
    }
    await until('most are closed', () => crowd.filter(({ closed }) => !closed).length === MAX_HANDSHAKES - 1);
    ends.push((await sessions.dial('127.0.0.1', at, psk, 10_000)).close);
    expect(slow.socket.closed).toBe(false);
  });

  it('is disconnected when the listener closes', async () => {
    const { at, listener } = await listen(() => {});
    const { socket, closed } = stranger(at);
    await new Promise((connected) => socket.once('connect', connected));
    // Until the listener has accepted the socket, closing it may simply reset the connection.
    listener.close();
    await closed;
    await expect(sessions.dial('127.0.0.1', at, psk, 10_000)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });
});

describe('connecting', () => {
  it('times out if the peer does not respond', async () => {
    const { createServer } = await import('node:net');
    const silent = createServer(() => {});
    await new Promise<void>((up) => silent.listen(0, '127.0.0.1', up));
    ends.push(() => silent.close());
    const { port } = silent.address() as { port: number };
    const dialled = sessions.dial('127.0.0.1', { host: '127.0.0.1', port }, psk, 200);
    await expect(dialled).rejects.toThrow(`port ${port}: timed out after 200 ms`);
  });

  it('reports a refused connection', async () => {
    const { at, listener } = await listen(() => {});
    listener.close();
    await expect(sessions.dial('127.0.0.1', at, psk, 10_000)).rejects.toThrow(
      /refused; check that picketd is running/,
    );
  });

  it('reports a local address that this host does not have', async () => {
    const { at } = await listen(() => {});
    await expect(sessions.dial('192.0.2.1', at, psk, 10_000)).rejects.toMatchObject({ name: 'HostError' });
  });

  it('reports a port that is in use', async () => {
    const { at } = await listen(() => {});
    await expect(
      sessions.listen(
        at,
        () => [psk],
        () => {},
      ),
    ).rejects.toThrow(`port ${at.port}: the port is in use`);
  });
});
