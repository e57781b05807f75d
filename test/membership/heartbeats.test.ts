/** Heartbeats continue during long synchronous work, but not during an endless loop. */
import { expect, onTestFinished, test } from 'vitest';
import { type Clock, NO_LOG } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createHeartbeatExchange } from '#src/membership/heartbeats.ts';
import { NODE_RECORD } from '#src/membership/ledger.ts';
import { encode, NOTHING_KNOWN } from '#src/membership/ledger-store.ts';
import { createDice } from '#src/sim/random.ts';
import { decodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import { deriveKeys } from '#src/wire/keys.ts';
import { createSealer } from '#src/wire/seal.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { heartbeat } from './support/samples.ts';

const RECORD = { standing: 'member' };
const readRecords = (): void => {
  for (let count = 0; count < 100; count++) NODE_RECORD.read(RECORD);
};

async function start(whileComposing = (): void => {}) {
  const state = { now: 0, ready: false, turns: 0, timer: (): void => {} };
  const sent: Heartbeat[] = [];
  const clock: Clock = {
    ...createClock(),
    now: () => state.now,
    wall: () => state.now,
    after(_, fn) {
      state.timer = fn;
      return () => {};
    },
  };
  const sealer = createSealer(deriveKeys('pair', [{ id: 1, secret: new Uint8Array(32) }]), createDice(1));
  const send = (packet: Uint8Array): void =>
    void sent.push(decodeHeartbeat(sealer.open(packet) as Uint8Array) as Heartbeat);
  const address = { host: '10.0.0.1', port: 694 };
  const exchange = createHeartbeatExchange({
    self: { id: 1, incarnation: heartbeat().incarnation },
    links: ['a', 'b'].map((name) => ({ name, local: address, peers: new Map([[2, address]]) })),
    keepalive: 500,
    warntime: 3_000,
    sealer,
    clock,
    log: NO_LOG,
    datagrams: { open: async () => ({ send, close() {} }) },
    compose(link, sequence, health) {
      whileComposing();
      const echoes = [{ node: 2, incarnation: heartbeat().incarnation, sequence: 70 + link }];
      return heartbeat({ link, sequence, echoes, ready: state.ready, wall: state.now, ...health });
    },
    turned: () => void state.turns++,
    sent() {},
    refused() {},
    heard: () => true,
    narrowed() {},
  });
  await exchange.start();
  onTestFinished(exchange.stop);
  function work(duration: number, step = readRecords): void {
    for (const end = state.now + duration; state.now < end; state.now += 10) step();
  }
  return {
    state,
    sent,
    exchange,
    work,
    times: () => sent.filter(({ link }) => link === 0).map(({ wall = 0 }) => wall),
  };
}

test.each([
  ['reading records', readRecords],
  ['writing the ledger', () => void encode(NOTHING_KNOWN)],
])('heartbeats continue while %s blocks the timer', async (_, step) => {
  const { work, times } = await start();
  work(1_200, step);
  expect(times()).toEqual([0, 510, 1_010]);
});

test('a repetition announces no half-made change, and keeps the echoes of its link', async () => {
  const { state, sent, work } = await start();
  state.ready = true;
  work(600);
  expect(sent.slice(2)).toEqual(sent.slice(0, 2).map((one) => ({ ...one, sequence: 2, wall: 510 })));
});

test('an endless loop causes silence, and is reported as a stall if it does end', async () => {
  const { state, sent, exchange, work, times } = await start();
  work(60_000);
  expect(times()).toEqual([0, 510, 1_010, 1_510]);
  expect(state.turns).toBe(1);
  state.timer();
  expect(sent.at(-1)?.pausedMs).toBe(59_500);
  expect(exchange.lastStall?.for).toBe(59_500);
});

test('nothing is repeated while a late heartbeat is being composed, or after the stop', async () => {
  const { state, exchange, work, times } = await start(readRecords);
  state.now = 600;
  state.timer();
  exchange.stop();
  work(1_000);
  expect(times()).toEqual([0, 600]);
});
