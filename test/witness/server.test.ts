/** The witness responds only to nodes with the key, stores its grants durably, and ignores replayed requests. */
import { expect, test } from 'vitest';
import { HostError } from '#src/base/ports.ts';
import type { StoredVote } from '#src/membership/witness/rule.ts';
import type { WitnessServer } from '#src/membership/witness/server.ts';
import { deriveKeys } from '#src/wire/keys.ts';
import type { WitnessAnswer, WitnessRequest } from '#src/wire/witness-types.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { epoch, incarnation } from '../membership/support/samples.ts';
import { createAsker, settle, witnessServer } from './support.ts';

const LEASE = 10_000;

function fixture(store?: (vote: StoredVote) => Promise<void>) {
  const clock = manualClock();
  const written: StoredVote[] = [];
  const asker = createAsker();
  const sequences = new Map<number, number>();
  let witness = '';
  let server = start(undefined);

  function start(initial: StoredVote | undefined): WitnessServer {
    const save = async (vote: StoredVote): Promise<void> => void written.push(vote);
    return witnessServer(clock, store ?? save, initial);
  }

  function request(node: number, number: number, members: readonly number[] = [node]): WitnessRequest {
    const sequence = (sequences.get(node) ?? 0) + 1;
    sequences.set(node, sequence);
    const vote = { epoch: epoch(number, members[0] ?? node), members, lease: LEASE };
    return { node, incarnation: incarnation(node), sequence, witness, vote };
  }

  async function send(packet: Uint8Array): Promise<WitnessAnswer | undefined> {
    return asker.open(await server.answer(packet));
  }

  return {
    clock,
    written,
    asker,
    request,
    send,
    get server() {
      return server;
    },
    /** Like a real node, introduces itself first if the witness does not know it. */
    async ask(...args: Parameters<typeof request>): Promise<WitnessAnswer | undefined> {
      const answer = await send(asker.seal(request(...args)));
      if (answer === undefined || answer.witness === witness) return answer;
      witness = answer.witness;
      return send(asker.seal(request(...args)));
    },
    restart() {
      server = start(written.at(-1));
    },
  };
}

test('the vote is stored before it is given, and once for each view and boot', async () => {
  const { ask, written } = fixture();
  expect(await ask(1, 1, [1, 2])).toMatchObject({ granted: true, why: '', holder: { members: [1, 2] } });
  expect(written).toMatchObject([{ epoch: { number: 1, proposer: 1 }, members: [1, 2], lease: LEASE }]);
  for (const node of [2, 1, 2]) expect(await ask(node, 1, [1, 2])).toMatchObject({ granted: true });
  expect(written).toHaveLength(2);
});

test('the first request is only an introduction and changes nothing', async () => {
  const { asker, request, send, written } = fixture();
  const answer = await send(asker.seal(request(1, 1)));
  expect(answer).toMatchObject({ granted: false, why: 'the witness has restarted', holder: undefined });
  expect(written).toEqual([]);
});

test('datagrams without the key are not queued behind a write that hangs', async () => {
  const written = Promise.withResolvers<void>();
  const { ask, asker, request, send } = fixture(() => written.promise);
  const first = ask(1, 1, [1, 2]);
  await settle();
  const strangers = await Promise.all(Array.from({ length: 10_001 }, () => send(new Uint8Array(100))));
  expect(new Set(strangers)).toEqual(new Set([undefined]));
  const second = send(asker.seal(request(2, 1, [1, 2])));
  written.resolve();
  expect([await first, await second]).toMatchObject([{ granted: true }, { granted: true }]);
});

test('a vote that cannot be stored is not granted', async () => {
  const { ask, server } = fixture(() => Promise.reject(new HostError('ENOSPC', 'no space')));
  expect(await ask(1, 1)).toMatchObject({ granted: false, why: 'the witness cannot store the vote' });
  expect(server.holder).toBeUndefined();
});

test('after a restart, the holder keeps the vote and is treated as recently seen', async () => {
  const fixtureOf = fixture();
  await fixtureOf.ask(2, 5);
  fixtureOf.clock.advance(3 * LEASE);
  fixtureOf.restart();
  expect(await fixtureOf.ask(1, 6)).toMatchObject({
    granted: false,
    why: 'another partition holds the vote and is still alive',
  });
  fixtureOf.clock.advance(LEASE + 1);
  expect(await fixtureOf.ask(1, 6)).toMatchObject({ granted: true });
});

test('the last vote of a former holder is reported, also after a restart', async () => {
  const { ask, clock, restart } = fixture();
  expect((await ask(1, 5, [1, 2]))?.former).toEqual([]);
  await ask(1, 6);
  restart();
  expect((await ask(1, 7))?.former).toEqual([{ node: 2, epoch: epoch(5, 1) }]);
  clock.advance(LEASE + 1);
  expect((await ask(2, 8))?.former).toMatchObject([{ node: 1, epoch: epoch(7, 1) }]);
  clock.advance(LEASE + 1);
  expect((await ask(1, 9))?.former).toMatchObject([{ node: 2, epoch: epoch(8, 2) }]);
});

test('the last two boots of a former holder are reported, also after a restart', async () => {
  const { ask, asker, request, send, restart } = fixture();
  const boots = ['1', '2', '3'].map((digit) => incarnation(2).boot.replace(/^./, digit));
  await ask(1, 5, [1, 2]);
  for (const [index, boot] of [...boots, boots[1] as string].entries())
    await send(asker.seal({ ...request(2, 5 + index, [1, 2]), incarnation: { boot, count: 1 } }));
  restart();
  expect((await ask(1, 9))?.former[0]?.boots).toEqual([
    { boot: boots[2], view: 7 },
    { boot: boots[1], view: 8 },
  ]);
});

test('a replayed request gets no reply and does not keep its sender alive', async () => {
  const { ask, asker, request, send, clock } = fixture();
  await ask(2, 5);
  const renewal = asker.seal(request(2, 5));
  expect(await send(renewal)).toMatchObject({ granted: true });
  clock.advance(LEASE);
  expect(await send(renewal)).toBeUndefined();
  clock.advance(1);
  expect(await ask(1, 6)).toMatchObject({ granted: true });
});

test('a request for an earlier run of the witness gets a reply but has no effect', async () => {
  const fixtureOf = fixture();
  await fixtureOf.ask(2, 5);
  const recorded = fixtureOf.asker.seal(fixtureOf.request(2, 7));
  fixtureOf.restart();
  expect(await fixtureOf.send(recorded)).toMatchObject({ granted: false, why: 'the witness has restarted' });
  expect(fixtureOf.server.holder?.epoch.number).toBe(5);
});

test('a request without the key gets no reply', async () => {
  const { request, send, server } = fixture();
  const stranger = createAsker(deriveKeys('test', [{ id: 1, secret: new Uint8Array(32).fill(4) }]));
  const otherCluster = createAsker(deriveKeys('other', [{ id: 1, secret: new Uint8Array(32).fill(3) }]));
  for (const { seal } of [stranger, otherCluster]) expect(await send(seal(request(1, 1)))).toBeUndefined();
  expect(await send(new Uint8Array(100))).toBeUndefined();
  expect(server.holder).toBeUndefined();
});
