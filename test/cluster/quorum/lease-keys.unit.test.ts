/** The witness's key can vote, but can neither grant a lease as a node nor pass for a node's keeper. */
import { expect, test } from 'vitest';
import type { Datagrams } from '#src/base/ports.ts';
import { keeperKeys } from '#src/cluster/quorum/keeper-settings.ts';
import { type KeeperSettings, runLeaseKeeper } from '#src/cluster/quorum/lease-keeper.ts';
import { createLeaseGrants } from '#src/membership/lease-grants.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { createDice } from '#src/sim/random.ts';
import { deriveKeys } from '#src/wire/keys.ts';
import { createSealer } from '#src/wire/seal.ts';
import { decodeWitnessRequest, encodeWitnessAnswer, encodeWitnessRequest } from '#src/wire/witness-codec.ts';
import { votingKey } from '#src/wire/witness-keys.ts';

type Server = (packet: Uint8Array, reply: (packet: Uint8Array) => void) => unknown;

const keys = deriveKeys('test', [{ id: 1, secret: new Uint8Array(32).fill(7) }]);
const random = createDice(1);
const boot = 'ab'.repeat(16);
const LEASE = 8_000;

function witnessSealer(kind: 'request' | 'answer') {
  const sending = { id: 1, datagram: votingKey(keys)[kind], fingerprint: 0 };
  return createSealer({ sending, accepted: [sending] }, random);
}

/** A witness that answers in the name of `peer`, for its own request or for the one that is `offset` later. */
function falseWitness(peer: number | undefined, offset: number): Server {
  return (packet, reply) => {
    const request = decodeWitnessRequest(witnessSealer('request').open(packet) ?? expect.unreachable());
    const { node, incarnation, sequence } = request ?? expect.unreachable();
    const answer = { node, incarnation, sequence: sequence + offset, witness: boot, why: '', former: [] };
    const grant = { ...answer, holder: undefined, granted: true, ...(peer && { peer }) };
    reply(witnessSealer('answer').seal(encodeWitnessAnswer(grant)));
  };
}

function daemon(isUpgraded: boolean): Server {
  return createLeaseGrants({ self: 2, keys, random, grant: () => true, hasPeerKeys: () => isUpgraded });
}

/** Runs the keeper of the first of three nodes. Its lease needs the grant of a peer, because the witness is spare. */
async function isRenewed(servers: Readonly<Record<string, Server>>, isUpgraded = true): Promise<boolean> {
  const timeline = createTimeline();
  const clock = createClock(timeline, () => 0, { over: false });
  const nodes = [1, 2, 3].map((id) => ({ id, votes: 1 }));
  const settings: KeeperSettings = {
    ...{ node: 1, boot, lease: LEASE, renewAfter: 1_000, resetAfter: 5_000, voteLease: 20_000 },
    votes: { nodes, expectedVotes: 3, twoNode: false, witness: 1, isWitnessSpare: true },
    routes: [
      { from: '0.0.0.0', to: { host: 'witness', port: 1 } },
      { from: '10.0.0.1', to: { host: 'peer', port: 1 }, isPeer: true },
    ],
    keys: keeperKeys(keys).witness,
    peerKeys: isUpgraded ? keeperKeys(keys).peer : undefined,
  };
  const datagrams = {
    open: async (_: unknown, receive: (packet: Uint8Array) => void) => ({
      send: (packet: Uint8Array, to: { host: string }) =>
        servers[to.host]?.(packet, (reply) => clock.after(to.host === 'peer' ? 2 : 1, () => receive(reply))),
      close() {},
    }),
  } as unknown as Datagrams;
  let end = LEASE;
  const extend = (next: number): void => {
    end = next;
  };
  const lease = {
    isOver: () => false,
    settings: () => settings,
    end: () => end,
    extend,
    record: () => true,
    checkFeeder() {},
  };
  void runLeaseKeeper({ clock, datagrams, random, lease });
  await timeline.run(LEASE, () => {});
  return end > LEASE;
}

test.each([0, 1])('the witness cannot grant a lease as a node (sequence + %i)', async (offset) => {
  expect(await isRenewed({ witness: falseWitness(2, offset) })).toBe(false);
});

test("the witness cannot displace a node's grant", async () => {
  expect(await isRenewed({ witness: falseWitness(undefined, 1), peer: daemon(true) })).toBe(true);
});

test("a node ignores a keeper's request that has the witness's key", () => {
  const request = { node: 1, incarnation: { boot, count: 1 }, sequence: 1, witness: '', vote: undefined };
  const packet = witnessSealer('request').seal(encodeWitnessRequest(request));
  expect(daemon(true)(packet, () => {})).toBe(false);
});

test.each([false, true])('a node of a half-upgraded cluster answers a keeper (upgraded: %s)', async (is) => {
  expect(await isRenewed({ peer: daemon(false) }, is)).toBe(true);
});
