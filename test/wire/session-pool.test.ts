/** Sessions between two nodes over real TLS on loopback: requests, refusals and timeouts. */
import { afterEach, describe, expect, test } from 'vitest';
import { createClock } from '#src/host/clock.ts';
import { createSessions } from '#src/host/sessions.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { deriveKeys, type SharedKey } from '#src/wire/keys.ts';
import { createSessionPool, type SessionPool } from '#src/wire/session-pool.ts';
import type { Member } from '#src/wire/types.ts';
import { VERSION } from '#src/wire/version.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { until } from '../host/until.ts';
import { epoch, member } from '../membership/support/samples.ts';

const SECRET = new Uint8Array(32).fill(7);
const ASK: Request = { type: 'forward', command: 'service', argument: 'web' };

const pools: SessionPool[] = [];
// These ports are below the ephemeral range, and no other test file uses them.
let nextPort = 15_000 + (process.pid % 4_000);

afterEach(() => {
  for (const pool of pools.splice(0)) pool.close();
});

interface Side {
  readonly self: Member;
  readonly port: number;
  readonly secret?: Uint8Array;
  /** Replaces key 1 and `secret` with these keys, each with its own secret. */
  readonly keyIds?: readonly number[];
  readonly cluster?: string;
  readonly handle?: (from: Member, request: Request) => Promise<Reply>;
}

/** Node 1 dials, node 2 accepts. */
async function open(side: Side, peerPort: number): Promise<SessionPool> {
  const cluster = side.cluster ?? 'pair';
  const pool = createSessionPool({
    self: side.self,
    cluster,
    deadtime: 10_000,
    psks: () => deriveKeys('pair', keysOf(side)).sessions,
    listenOn: [{ host: '127.0.0.1', port: side.port }],
    peers: [1, 2].filter((id) => id !== side.self.id),
    routes: () => [{ from: '127.0.0.1', to: { host: '127.0.0.1', port: peerPort } }],
    handle: side.handle ?? (async () => ({ type: 'done' })),
    changed: () => {},
    sessions: createSessions(),
    clock: createClock(),
    log: SILENT,
  });
  pools.push(pool);
  await pool.listen();
  return pool;
}

function keysOf({ secret = SECRET, keyIds }: Side): readonly SharedKey[] {
  return keyIds?.map((id) => ({ id, secret: new Uint8Array(32).fill(id) })) ?? [{ id: 1, secret }];
}

function twoPorts(): readonly [number, number] {
  nextPort += 2;
  return [nextPort, nextPort + 1];
}

async function connected(
  first: Partial<Side> = {},
  second: Partial<Side> = {},
): Promise<readonly [SessionPool, SessionPool]> {
  const [a, b] = twoPorts();
  const one = await open({ self: member(1), port: a, ...first }, b);
  const two = await open({ self: member(2), port: b, ...second }, a);
  one.connect(2);
  await until('the session is open', () => one.openTo(2) !== undefined && two.openTo(1) !== undefined);
  return [one, two];
}

test.each([
  ['the peer does not have the new first key yet', [2, 1], [1]],
  ['the peer sends with another key, but accepts ours', [1, 2], [2, 1]],
  ['the peer has only the new key left', [1, 2], [2]],
])('while keys change, a session opens: %s', async (_, ours, theirs) => {
  const [one] = await connected({ keyIds: ours }, { keyIds: theirs });
  expect(await one.request(member(2), ASK, 30_000)).toEqual({ type: 'done' });
});

describe('a session', () => {
  test('carries requests and answers both ways', async () => {
    const handle = async (from: Member): Promise<Reply> => ({
      type: 'forwarded',
      result: `hello node ${from.id}`,
    });
    const [one, two] = await connected({ handle }, { handle });
    expect(await one.request(member(2), ASK, 30_000)).toEqual({ type: 'forwarded', result: 'hello node 1' });
    expect(await two.request(member(1), ASK, 30_000)).toEqual({ type: 'forwarded', result: 'hello node 2' });
  });

  test('gives each request its own answer, in whatever order they come', async () => {
    const parked: (() => void)[] = [];
    const handle = (_: Member, request: Request): Promise<Reply> =>
      new Promise((resolve) => {
        const result = request.type === 'forward' ? request.argument : '';
        parked.push(() => resolve({ type: 'forwarded', result }));
        if (parked.length === 3) for (const answer of parked.toReversed()) answer();
      });
    const [one] = await connected({}, { handle });
    const asked = ['a', 'b', 'c'].map((argument) => one.request(member(2), { ...ASK, argument }, 30_000));
    expect(await Promise.all(asked)).toEqual(
      ['a', 'b', 'c'].map((result) => ({ type: 'forwarded', result })),
    );
  });

  test('survives requests and replies from a later version, which are rejected', async () => {
    const answers: Reply[] = [{ type: 'unknown' } as unknown as Reply, { type: 'done' }];
    const first = Promise.withResolvers<void>();
    const handle = async (): Promise<Reply> => {
      await first.promise;
      return answers.shift() as Reply;
    };
    const [one, two] = await connected({}, { handle });
    const open = one.remoteOf(2);
    const inProgress = one.request(member(2), ASK, 30_000);
    const later = { type: 'perform', epoch: epoch(1), version: 1, service: 'web', operation: 'defrost' };
    expect(await one.request(member(2), later as unknown as Request, 30_000)).toEqual({
      type: 'refused',
      reason: `Picket ${VERSION} on node 2 does not support this request`,
      promised: 0,
    });
    first.resolve();
    await expect(inProgress).rejects.toThrow('node 2 sent a reply that requires a newer version of Picket');
    expect(await one.request(member(2), ASK, 30_000)).toEqual({ type: 'done' });
    expect([one.remoteOf(2), two.openTo(1)]).toEqual([open, member(1).incarnation]);
  });

  test('reaches only the addressed incarnation', async () => {
    const [one] = await connected();
    const former = member(2, { ...member(2).incarnation, count: 7 });
    await expect(one.request(former, ASK, 5_000)).rejects.toThrow('no session with node 2');
  });

  test('times a request out, and continues with the next', async () => {
    let answers = false;
    const handle = (): Promise<Reply> =>
      answers ? Promise.resolve({ type: 'done' }) : new Promise(() => {});
    const [one] = await connected({}, { handle });
    await expect(one.request(member(2), ASK, 50)).rejects.toThrow(
      'did not respond to the forward request within 50 ms',
    );
    answers = true;
    expect(await one.request(member(2), ASK, 30_000)).toEqual({ type: 'done' });
  });

  test('fails its pending requests when it closes, and reopens automatically', async () => {
    const [one, two] = await connected({}, { handle: () => new Promise(() => {}) });
    const asked = one.request(member(2), ASK, 60_000);
    two.drop(1, 'the test wants it');
    await expect(asked).rejects.toThrow('the session with node 2 was closed');
    await until('the session is open', () => one.openTo(2) !== undefined && two.openTo(1) !== undefined);
  });
});

describe('a connection is refused', () => {
  test.each([
    ['with another key', { secret: new Uint8Array(32).fill(9) }],
    ['from another cluster', { cluster: 'other' }],
    ['as a node that is not expected', { self: member(3) }],
  ])('%s', async (_, stranger) => {
    const [a, b] = twoPorts();
    const one = await open({ self: member(1), port: a, ...stranger }, b);
    const heard: Request[] = [];
    const handle = async (from: Member, request: Request): Promise<Reply> => {
      heard.push(request);
      return { type: 'forwarded', result: String(from.id) };
    };
    const two = await open({ self: member(2), port: b, handle }, a);
    const [x] = twoPorts();
    const good = await open({ self: member(1), port: x }, b);
    one.connect(2);
    good.connect(2);
    // Once the valid peer has connected, the invalid one has had enough time.
    await until('the good one is in', () => good.openTo(2) !== undefined);
    await expect(one.request(member(2), ASK, 200)).rejects.toThrow();
    await until('the other end knows it', () => two.openTo(1) !== undefined);
    expect(two.openTo(1)).toEqual(member(1).incarnation);
    expect(heard).toEqual([]);
  });
});

test.each([
  [1_000, 2_000],
  [60_000, 12_000],
])('with a deadtime of %i ms, each step of opening a session may take %i ms', async (deadtime, expected) => {
  const timeouts: Record<string, number | undefined> = {};
  const address = { host: '127.0.0.1', port: 694 };
  const ignore = (): void => {};
  const pool = createSessionPool({
    self: member(1),
    cluster: 'pair',
    deadtime,
    psks: () => deriveKeys('pair', [{ id: 1, secret: SECRET }]).sessions,
    listenOn: [address],
    peers: [2],
    routes: () => [{ from: address.host, to: address }],
    handle: async () => ({ type: 'done' }),
    changed: ignore,
    sessions: {
      async listen(_local, _psks, _accept, timeout) {
        timeouts['accept'] = timeout;
        return { close: ignore };
      },
      async dial(_from, remote, _psk, timeout) {
        timeouts['dial'] = timeout;
        return { remote, send: ignore, close: ignore, onFrame: ignore, onClose: ignore };
      },
    },
    clock: {
      ...createClock(),
      after(timeout) {
        timeouts['hello'] = timeout;
        return ignore;
      },
    },
    log: SILENT,
  });
  await pool.listen();
  pool.connect(2);
  await expect.poll(() => timeouts).toEqual({ accept: expected, dial: expected, hello: expected });
});
