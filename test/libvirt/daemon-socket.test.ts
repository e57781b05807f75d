/**
 * The libvirt RPC client and its error handling, tested against a simulated daemon.
 * test/integration/guests/vm-agent.long.test.ts covers the real daemon.
 */
import { expect, it, test, vi } from 'vitest';
import type { Clock, Commands } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { askDaemon } from '#src/libvirt/daemon-socket.ts';
import { LIFECYCLE, subscribe } from '#src/libvirt/domain-events.ts';
import { reuseConnections } from '#src/libvirt/idle-connections.ts';
import type { Reading } from '#src/libvirt/readings.ts';
import { createXdrReader, joined, text, textParameter, word } from '#src/libvirt/xdr.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const URI = 'qemu:///system';
const [OPEN, CLOSE, LOOKUP, AUTH_LIST, GET_STATE, JOB_STATS, CREATE, MIGRATE] = [
  ...[1, 2, 23, 66, 212, 298, 196, 305],
] as const;

/** The reply to a procedure: a payload, an error, no response, a closed connection or malformed data. */
type Reply = Uint8Array | { readonly error: string; readonly code?: number } | 'silence' | 'end' | 'nonsense';

const REGISTER = 316;
const KEEPALIVE = 0x6b65_6570;
const NONE = new Uint8Array();
/** A domain consists of its name, its UUID and its ID, which is -1 while it is not running. */
const guest = (id: number) => joined(text('g1'), Buffer.alloc(16, 7), word(id));
const POLITE = { [AUTH_LIST]: joined(word(1), word(0)), [OPEN]: NONE, [CLOSE]: NONE, [LOOKUP]: guest(3) };

function message(type: number, procedure: number, serial: number, status: number, content: Uint8Array) {
  const header = [28 + content.length, 0x2000_8086, 1, procedure, type, serial, status];
  return joined(...header.map(word), content);
}

interface Asked {
  readonly procedure: number;
  readonly content: Uint8Array;
}

interface Options {
  readonly path?: string;
  readonly clock?: Clock;
}

function daemon(
  replies: Readonly<Record<number, Reply>>,
  { path = '/run/libvirt/libvirt-sock', clock = createClock() }: Options = {},
) {
  const asked: Asked[] = [];
  const open = new Set<object>();
  let heard: Parameters<Commands['dial']>[1] | undefined;
  let disconnect = (): void => {};
  const dial: Commands['dial'] = (to, hear, ended) => {
    if (to !== path) {
      queueMicrotask(() => ended('no such socket'));
      return { send: () => {}, end: () => {} };
    }
    heard = hear;
    disconnect = () => ended('it closed the connection');
    const stream = {
      send(bytes: Uint8Array) {
        const head = createXdrReader(bytes);
        const [, program, , procedure = 0, , serial = 0] = Array.from({ length: 7 }, () => head.word());
        if (program === KEEPALIVE) return;
        asked.push({ procedure, content: bytes.subarray(28) });
        const reply = ({ ...POLITE, ...replies } as Readonly<Record<number, Reply>>)[procedure] ?? {
          error: 'unknown procedure',
        };
        if (reply === 'silence') return;
        if (reply === 'end') return queueMicrotask(() => ended('it closed the connection'));
        // This error has no body.
        if (reply === 'nonsense') return queueMicrotask(() => hear(message(1, procedure, serial, 1, NONE)));
        const answer =
          'error' in reply
            ? message(
                1,
                procedure,
                serial,
                1,
                joined(word(reply.code ?? 1), word(10), word(1), text(reply.error)),
              )
            : message(1, procedure, serial, 0, reply);
        // An event precedes the reply, and both arrive in fragments.
        const all = joined(message(2, 319, 0, 0, word(5)), answer);
        queueMicrotask(() => {
          for (let at = 0; at < all.length; at += 9) hear(all.subarray(at, at + 9));
        });
      },
      end: () => void open.delete(stream),
    };
    open.add(stream);
    return stream;
  };
  const ports = { clock, commands: { dial } };
  return {
    asked,
    ports,
    count: (wanted: number) => asked.filter(({ procedure }) => procedure === wanted).length,
    disconnect: () => disconnect(),
    emit: (event: number) => heard?.(message(2, 318, 0, 0, joined(word(0), guest(3), word(event), word(0)))),
    pong: () => heard?.(joined(...[28, KEEPALIVE, 1, 2, 2, 0, 0].map(word))),
    open: () => open.size,
    ask: (line: string, cancel?: AbortSignal, timeout = 60_000) =>
      askDaemon(ports, URI, line.split(' '), timeout, cancel),
  };
}

const done = (stdout: string) => ({ kind: 'exited', code: 0, stdout, stderr: '' });
const doneWith = (reading: Reading) => ({ ...done(''), reading });
const refused = (message: string, refusal?: number) => ({
  kind: 'exited',
  code: 1,
  stdout: '',
  stderr: `error: ${message}\n`,
  ...(refusal === undefined ? {} : { refusal }),
});

it('returns the values that virsh would print, and closes the connection cleanly', async () => {
  const { ask, asked, open } = daemon({ [GET_STATE]: joined(word(3), word(2)) });
  expect(await ask('domstate --reason g1')).toEqual(
    doneWith({ state: { state: 'paused', reason: 'migrating' } }),
  );
  await Promise.resolve();
  expect(asked.map(({ procedure }) => procedure)).toEqual([AUTH_LIST, OPEN, LOOKUP, GET_STATE, CLOSE]);
  await expect.poll(open).toBe(0);
});

it('returns the job information from libvirt', async () => {
  const number = (name: string, value: number) => joined(text(name), word(1), word(value));
  const size = (name: string, value: number) => joined(text(name), word(4), word(0), word(value));
  const parameters = [
    ...[number('operation', 5), size('data_total', 4096), size('data_remaining', 1024)],
    ...[textParameter('errmsg', 'none'), number('memory_iteration', 2)],
  ];
  const { ask } = daemon({ [JOB_STATS]: joined(word(2), word(parameters.length), ...parameters) });
  const job = {
    type: 'Unbounded',
    operation: 'Outgoing migration',
    iteration: 2,
    bandwidth: undefined,
    processed: 0,
    remaining: 1024,
    total: 4096,
  };
  expect(await ask('domjobinfo g1')).toEqual(doneWith({ job }));
});

it('migrates with the flags and values that virsh would send', async () => {
  const { ask, asked } = daemon({ [MIGRATE]: word(0) });
  const line =
    'migrate --p2p --persistent --live --auto-converge --bandwidth 5 --domain g1 --desturi qemu+tcp://n2/system';
  expect(await ask(`${line} --migrateuri tcp://n2`)).toEqual(done(''));
  const bandwidth = joined(text('bandwidth'), word(4), word(0), word(5));
  expect(asked[3]?.content).toEqual(
    joined(
      ...[guest(3), word(1), text('qemu+tcp://n2/system'), word(2), textParameter('migrate_uri', 'tcp://n2')],
      ...[bandwidth, word(0), word(1 + 2 + 8 + 8192)],
    ),
  );
});

it('requests compression with the types that libvirt requires', async () => {
  const { ask, asked } = daemon({ [MIGRATE]: word(0) });
  const zstd = '--parallel --parallel-connections 1 --comp-methods zstd --available-switchover-bandwidth 96';
  expect(await ask(`migrate ${zstd} --domain g1 --desturi qemu+tcp://n2/system`)).toEqual(done(''));
  expect(asked[3]?.content).toEqual(
    joined(
      ...[guest(3), word(1), text('qemu+tcp://n2/system'), word(3)],
      ...[text('bandwidth.avail.switchover'), word(4), word(0), word(96)],
      ...[textParameter('compression', 'zstd'), text('parallel.connections'), word(1), word(1)],
      ...[word(0), word(1 << 17)],
    ),
  );
});

it('reports libvirt errors, such as starting a running guest', async () => {
  const { ask } = daemon({ [CREATE]: { error: 'internal error: no\nsuch disk' } });
  expect(await ask('start g1')).toEqual(refused('Domain is already active', 55));
  const off = daemon({ [LOOKUP]: guest(-1), [CREATE]: { error: 'internal error: no\nsuch disk' } });
  expect(await off.ask('start --force-boot g1')).toEqual(refused('internal error: no\nsuch disk', 1));
});

it("returns libvirt's error code, in any language", async () => {
  const { ask } = daemon({ [LOOKUP]: { error: 'Domäne nicht gefunden', code: 42 } });
  expect(await ask('domstate g1')).toEqual(refused('Domäne nicht gefunden', 42));
});

it('waits for a reply as long as libvirt responds to keepalives', async () => {
  const clock = manualClock();
  const tolerant = daemon({ [MIGRATE]: 'silence' }, { clock });
  const answer = tolerant.ask('migrate g1', undefined, 600_000);
  await expect.poll(() => tolerant.asked.at(-1)?.procedure).toBe(MIGRATE);
  for (let beat = 0; beat < 30; beat++) {
    clock.advance(5_000);
    tolerant.pong();
  }
  clock.advance(40_000);
  expect(await answer).toEqual(refused(`Disconnected from ${URI} due to unanswered keepalives`));
  expect(tolerant.open()).toBe(0);
});

it('closes the connection even if libvirt does not acknowledge the close', async () => {
  const clock = manualClock();
  const { ask, open } = daemon({ [GET_STATE]: joined(word(1), word(1)), [CLOSE]: 'silence' }, { clock });
  expect(await ask('domstate g1')).toEqual(doneWith({ state: { state: 'running', reason: '' } }));
  expect(open()).toBe(1);
  clock.advance(1_000);
  expect(open()).toBe(0);
});

test.each<[string, Readonly<Record<number, Reply>>, Options?]>([
  ['the socket is not listening', {}, { path: '/elsewhere' }],
  ['it requires a password', { [AUTH_LIST]: joined(word(1), word(1)) }],
  ['it refuses the connection', { [OPEN]: { error: 'no driver' } }],
  ['its reply is truncated', { [AUTH_LIST]: word(1) }],
  ['it speaks no sense', { [OPEN]: 'nonsense' }],
  ['it goes away before the guest is asked for', { [LOOKUP]: 'end' }],
])('falls back to virsh if %s', async (_, replies, options) => {
  const { ask, open } = daemon(replies, options);
  expect(await ask('start g1')).toBeUndefined();
  await expect.poll(open).toBe(0);
});

it.each(['list --all', 'dumpxml --unheard-of g1', 'save g1 /tmp/g1', 'domstate g1 g2', 'constructor g1'])(
  'leaves `%s` to virsh',
  async (line) => {
    const { ask, asked } = daemon({});
    expect(await ask(line)).toBeUndefined();
    expect(asked).toEqual([]);
  },
);

it('reports a disconnect during a call, which may have taken effect', async () => {
  const { ask } = daemon({ [GET_STATE]: 'end' });
  const message = `Disconnected from ${URI} due to it closed the connection`;
  expect(await ask('domstate g1')).toEqual(refused(message));
});

it.each([AUTH_LIST, GET_STATE])('times out if procedure %i gets no reply', async (procedure) => {
  const { ask, open } = daemon({ [procedure]: 'silence' });
  expect(await ask('domstate g1', undefined, 1)).toMatchObject({ kind: 'timed-out' });
  expect(open()).toBe(0);
  const abandoned = new AbortController();
  const answer = ask('domstate g1', abandoned.signal);
  abandoned.abort();
  expect(await answer).toMatchObject({ kind: 'cancelled' });
  expect(open()).toBe(0);
});

it('reuses an idle connection, replaces one that libvirt has closed, and never shares one', async () => {
  const { ask, ports, count, disconnect } = daemon(
    { [GET_STATE]: joined(word(1), word(1)) },
    { clock: manualClock() },
  );
  const running = doneWith({ state: { state: 'running', reason: '' } });
  reuseConnections(ports.commands.dial);
  expect([await ask('domstate g1'), await ask('domstate g1')]).toEqual([running, running]);
  expect(count(OPEN)).toBe(1);
  disconnect();
  expect(await ask('domstate g1')).toEqual(running);
  expect([count(OPEN), count(GET_STATE)]).toEqual([2, 3]);
  await Promise.all([ask('domstate g1'), ask('domstate g1')]);
  expect(count(OPEN)).toBe(3);
});

it('does not repeat a request that was sent on a reused connection', async () => {
  const { ask, ports, count } = daemon(
    { [GET_STATE]: joined(word(1), word(1)), [MIGRATE]: 'end' },
    { clock: manualClock() },
  );
  reuseConnections(ports.commands.dial);
  await ask('domstate g1');
  expect(await ask('migrate g1')).toMatchObject({ code: 1 });
  expect([count(OPEN), count(MIGRATE)]).toEqual([1, 1]);
});

it('reports lifecycle events until libvirt closes the connection', async () => {
  const { ports, count, emit, disconnect } = daemon({ [REGISTER]: word(0) });
  const subscriber = { event: vi.fn(), ended: vi.fn(), unavailable: vi.fn() };
  subscribe(ports, URI, LIFECYCLE, subscriber);
  await expect.poll(() => count(REGISTER)).toBe(1);
  emit(5);
  disconnect();
  expect(subscriber.event.mock.calls).toEqual([[{ guest: 'g1', what: 'Stopped', detail: '' }]]);
  expect(subscriber.ended).toHaveBeenCalledOnce();
  expect(subscriber.unavailable).not.toHaveBeenCalled();
});

it('reports that events are unavailable if libvirt refuses the subscription', async () => {
  const { ports, open } = daemon({});
  await new Promise<void>((unavailable) => {
    subscribe(ports, URI, LIFECYCLE, { event: () => {}, ended: () => {}, unavailable });
  });
  await expect.poll(open).toBe(0);
});
