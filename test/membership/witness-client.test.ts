/** A node may count the witness vote only while the witness has recently granted it to the same view. */
import { expect, test } from 'vitest';
import { createRandom } from '#src/host/random.ts';
import type { WitnessServer } from '#src/membership/witness/server.ts';
import { createWitnessClient, type Wish } from '#src/membership/witness-client.ts';
import { createSealer } from '#src/wire/seal.ts';
import { decodeWitnessAnswer, encodeWitnessAnswer } from '#src/wire/witness-codec.ts';
import { witnessKeys } from '#src/wire/witness-keys.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '../host/silent-log.ts';
import { KEYS, settle, wayTo, witnessServer } from '../witness/support.ts';
import { epoch, member } from './support/samples.ts';

const KEEPALIVE = 1_000;
const DEADTIME = 10_000;

/** Removes from the responses what witnesses of earlier versions do not report. */
function withoutHistory(server: WitnessServer): WitnessServer {
  const sealer = createSealer(witnessKeys(KEYS, 'answer'), createRandom());
  return {
    holder: undefined,
    async answer(packet) {
      const plain = sealer.open((await server.answer(packet)) ?? new Uint8Array());
      const decoded = plain && decodeWitnessAnswer(plain);
      if (decoded === undefined) return undefined;
      const { history: _, ...answer } = decoded;
      return sealer.seal(encodeWitnessAnswer(answer));
    },
  };
}

function fixture(adapt = (server: WitnessServer): WitnessServer => server) {
  const clock = manualClock();
  // A stall is time in which no timer fires.
  let stalled = 0;
  const late = { ...clock, now: () => clock.now() + stalled };
  const server = adapt(witnessServer(clock));
  let up = true;
  let changes = 0;
  const seen: number[] = [];
  const vouched = new Map<number, number[]>();
  const node = (id: number, wanted: () => Wish | undefined) => {
    const client = createWitnessClient({
      self: member(id),
      address: { host: '10.0.0.9', port: 694 },
      keepalive: KEEPALIVE,
      deadtime: DEADTIME,
      keys: KEYS,
      datagrams: wayTo(server, () => up),
      random: createRandom(),
      clock: late,
      log: SILENT,
      wanted,
      vouched: () => vouched.get(id) ?? [],
      changed: () => void changes++,
      sawEpoch: (number) => void seen.push(number),
    });
    return client;
  };
  return {
    node,
    /** A node that has started polling and has received its first reply. */
    async asking(id: number, wanted: () => Wish | undefined) {
      const client = node(id, wanted);
      await client.start();
      await settle();
      return client;
    },
    seen,
    vouched,
    changes: () => changes,
    cut() {
      up = false;
    },
    stall(ms: number) {
      stalled += ms;
    },
    /** Second by second, so that answers arrive in time. */
    async pass(seconds: number) {
      for (let second = 0; second < seconds; second++) {
        clock.advance(1_000);
        await settle();
      }
    },
  };
}

const wish = (number: number, proposer: number, ...members: readonly number[]): Wish => ({
  epoch: epoch(number, proposer),
  members,
});

test('the vote counts while it is confirmed, and a deadtime longer', async () => {
  const at = fixture();
  const own = wish(1, 1, 1);
  const client = await at.asking(1, () => own);
  expect(client.granted(own.epoch)).toBe(true);
  await at.pass(30);
  expect(client.granted(own.epoch)).toBe(true);
  at.cut();
  await at.pass(9);
  expect(client.granted(own.epoch)).toBe(true);
  const before = at.changes();
  await at.pass(1);
  expect(client.granted(own.epoch)).toBe(false);
  expect(at.changes()).toBeGreaterThan(before);
});

test('the vote is invalid after a stall, even before a timer fires', async () => {
  const at = fixture();
  const own = wish(1, 1, 1);
  const client = await at.asking(1, () => own);
  at.stall(DEADTIME);
  expect(client.granted(own.epoch)).toBe(false);
});

test('the vote is valid only for the view that it was granted to', async () => {
  const at = fixture();
  const client = await at.asking(1, () => wish(1, 1, 1, 2));
  expect(client.granted(epoch(1, 1))).toBe(true);
  expect(client.granted(epoch(2, 1))).toBe(false);
  expect(await client.ask(wish(2, 1, 1))).toBe(true);
  expect(client.granted(epoch(2, 1))).toBe(true);
});

test('a vote that moves to the other partition is invalid immediately', async () => {
  const at = fixture();
  const both = wish(1, 1, 1, 2);
  const one = at.node(1, () => both);
  const two = at.node(2, () => undefined);
  await one.start();
  await two.start();
  await settle();
  expect(one.granted(both.epoch)).toBe(true);
  expect(await two.ask(wish(2, 2, 2))).toBe(true);
  await at.pass(1);
  expect(one.granted(both.epoch)).toBe(false);
  expect(one.state).toMatchObject({ holders: [2], why: 'a newer view holds the vote' });
});

test('only the epochs of other nodes are treated as used, not those that this node requested', async () => {
  const at = fixture();
  await at.asking(1, () => wish(7, 1, 1));
  await at.pass(3);
  expect(at.seen).toEqual([]);
  await at.asking(2, () => undefined);
  expect(new Set(at.seen)).toEqual(new Set([7]));
});

test('an unanswered request times out after two keepalives', async () => {
  const at = fixture();
  at.cut();
  const client = at.node(1, () => undefined);
  await client.start();
  let answer: boolean | undefined;
  void client.ask(wish(1, 1, 1)).then((granted) => {
    answer = granted;
  });
  await at.pass(1);
  expect(answer).toBeUndefined();
  await at.pass(1);
  expect(answer).toBe(false);
});

test('a view that takes over the vote learns when its former member was last granted a request', async () => {
  const { asking, pass, cut } = fixture();
  const [both, alone] = [
    { epoch: epoch(1, 1), members: [1, 2] },
    { epoch: epoch(2, 1), members: [1] },
  ];
  let wish = both;
  const [survivor, lost] = [await asking(1, () => wish), await asking(2, () => both)];
  await pass(3);
  lost.stop();
  await pass(5);
  expect([lost.grantedAt(), survivor.lastGrantTo(2)]).toEqual([3_000, 3_000]);
  expect(survivor.silence(alone.epoch, 2)).toBe(0);
  wish = alone;
  await pass(2);
  expect(survivor.silence(alone.epoch, 2)).toBe(7_000);
  cut();
  await pass(10);
  expect(survivor.silence(alone.epoch, 2)).toBe(0);
});

test('the witness acknowledges a node without the vote only while the proposer vouches for it', async () => {
  const { asking, pass, vouched } = fixture();
  const view = { epoch: epoch(1, 1), members: [1, 2] };
  const proposer = await asking(1, () => view);
  await asking(2, () => view);
  const outsider = await asking(3, () => undefined);
  vouched.set(2, [3]).set(3, [3]);
  await pass(2);
  expect(outsider.grantedAt()).toBeUndefined();
  vouched.set(1, [3]);
  await pass(2);
  expect([outsider.grantedAt(), outsider.state.grant]).toEqual([4_000, undefined]);
  outsider.stop();
  await pass(3);
  expect(proposer.silence(view.epoch, 3)).toBe(0);
  vouched.delete(1);
  await pass(1);
  expect(proposer.silence(view.epoch, 3)).toBe(4_000);
});

test('with a witness of an earlier version, the time counts from when the view obtained the vote', async () => {
  const { asking, pass } = fixture(withoutHistory);
  let wish = { epoch: epoch(1, 1), members: [1, 2] };
  const survivor = await asking(1, () => wish);
  await pass(5);
  wish = { epoch: epoch(2, 1), members: [1] };
  await pass(4);
  expect(survivor.lastGrantTo(2)).toBeUndefined();
  expect(survivor.silence(wish.epoch, 2)).toBe(3_000);
});
