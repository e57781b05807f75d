/** Witness datagrams, and the authentication of all datagrams. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createDice } from '#src/sim/random.ts';
import { deriveKeys } from '#src/wire/keys.ts';
import { createSealer } from '#src/wire/seal.ts';
import {
  decodeWitnessAnswer,
  decodeWitnessRequest,
  encodeWitnessAnswer,
  encodeWitnessRequest,
} from '#src/wire/witness-codec.ts';
import type { WitnessAnswer, WitnessRequest } from '#src/wire/witness-types.ts';
import { epoch, incarnation, nodeId, shortText } from '#test/wire/support.ts';
import { damagedBytes, forAll } from './damaged.ts';

const head = {
  node: nodeId,
  incarnation,
  sequence: fc.maxSafeNat(),
  witness: fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => Buffer.from(bytes).toString('hex')),
};
const members = fc.array(nodeId, { maxLength: 16 });
const grantedBoots = fc.array(
  fc.record({ boot: incarnation.map(({ boot }) => boot), view: fc.maxSafeNat() }),
  { minLength: 1, maxLength: 2 },
);
const request: fc.Arbitrary<WitnessRequest> = fc.record({
  ...head,
  vote: fc.option(fc.record({ epoch, members, lease: fc.nat() }), { nil: undefined }),
});
const answer: fc.Arbitrary<WitnessAnswer> = fc.record({
  ...head,
  granted: fc.boolean(),
  why: shortText,
  holder: fc.option(fc.record({ epoch, members }), { nil: undefined }),
  former: fc.array(
    fc.record({ node: nodeId, epoch, boots: grantedBoots }, { requiredKeys: ['node', 'epoch'] }),
    { maxLength: 8 },
  ),
});

test('witness requests and responses are read as they were written', async () => {
  await forAll(request, (one) => expect(decodeWitnessRequest(encodeWitnessRequest(one))).toEqual(one));
  await forAll(answer, (one) => expect(decodeWitnessAnswer(encodeWitnessAnswer(one))).toEqual(one));
});

test('a damaged request or response is rejected, or has a sender and only valid members', async () => {
  const [asked] = (await fc.sample(request, { numRuns: 1, seed: 5 })).map(encodeWitnessRequest);
  const [answered] = (await fc.sample(answer, { numRuns: 1, seed: 5 })).map(encodeWitnessAnswer);
  await forAll(damagedBytes(asked ?? new Uint8Array()), (bytes) => {
    const read = decodeWitnessRequest(bytes);
    if (read === undefined) return;
    expect(read.node).toBeGreaterThan(0);
    expect(read.vote?.members.every((id) => id > 0) ?? true).toBe(true);
  });
  await forAll(damagedBytes(answered ?? new Uint8Array()), (bytes) => {
    expect(decodeWitnessAnswer(bytes)?.witness ?? '0'.repeat(32)).toHaveLength(32);
  });
});

test('an authenticated datagram yields its original content, and a damaged one is rejected', async () => {
  const sealer = createSealer(deriveKeys('pair', [{ id: 1, secret: new Uint8Array(32) }]), createDice(1));
  await forAll(fc.uint8Array({ maxLength: 2_000 }), (plain) =>
    expect(sealer.open(sealer.seal(plain))).toEqual(Buffer.from(plain)),
  );
  const packet = sealer.seal(Buffer.from('a heartbeat'));
  await forAll(damagedBytes(packet), (bytes) => {
    if (!Buffer.from(packet).equals(bytes)) expect(sealer.open(bytes)).toBeUndefined();
  });
});
