/** Heartbeats survive encoding and decoding and fit in a datagram, and garbage is rejected. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { createDice } from '#src/sim/random.ts';
import { decodeHeartbeat, encodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import { deriveKeys } from '#src/wire/keys.ts';
import { createSealer } from '#src/wire/seal.ts';
import { boot, epoch, heartbeat } from '../membership/support/samples.ts';
import { anyHeartbeat } from './support.ts';

test('every heartbeat is read as it was written', async () => {
  await fc.assert(
    fc.property(anyHeartbeat, (one) => void expect(decodeHeartbeat(encodeHeartbeat(one))).toEqual(one)),
  );
});

describe('an invalid heartbeat', () => {
  test('is rejected without an exception, regardless of its bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        const read = decodeHeartbeat(bytes);
        return read === undefined || (read.sender >= 1 && /^[0-9a-f]{32}$/.test(read.incarnation.boot));
      }),
      { numRuns: 2000 },
    );
  });

  test('with changed bytes is rejected or still well-formed', async () => {
    const change = fc.record({ at: fc.nat(), to: fc.integer({ min: 0, max: 255 }) });
    await fc.assert(
      fc.property(anyHeartbeat, fc.array(change, { minLength: 1, maxLength: 5 }), (one, changes) => {
        const bytes = Uint8Array.from(encodeHeartbeat(one));
        for (const { at, to } of changes) bytes[at % bytes.length] = to;
        const read = decodeHeartbeat(bytes);
        return read === undefined || (Number.isSafeInteger(read.sequence) && read.sequence >= 0);
      }),
      { numRuns: 2000 },
    );
  });

  test.each([
    ['nothing at all', new Uint8Array()],
    ['a sender without an incarnation', Uint8Array.of(8, 2)],
    ['no sender', encodeHeartbeat({ ...heartbeat(), sender: 0 })],
    [
      'a boot id that is too short',
      encodeHeartbeat({ ...heartbeat(), incarnation: { boot: 'abcd', count: 1 } }),
    ],
  ])('is refused: %s', (_, bytes) => {
    expect(decodeHeartbeat(bytes)).toBeUndefined();
  });
});

test('an unknown state from a later version keeps its sender alive, but out of new views', () => {
  const bytes = encodeHeartbeat(heartbeat({ ready: true, version: '0.9.0', abilities: [4] }));
  const later = decodeHeartbeat(Uint8Array.from([...bytes, 40, 99, 160, 1, 77]));
  expect(later).toMatchObject({ sender: heartbeat().sender, state: 'unknown', ready: false });
  expect(later).toMatchObject({ version: '0.9.0', abilities: [4, 77] });
});

test.each([
  [2, 300],
  [16, 1200],
])('an encrypted heartbeat for %i nodes is smaller than %i bytes', (nodes, limit) => {
  const echoes = Array.from({ length: nodes - 1 }, (_, index) => ({
    node: 240 + index,
    incarnation: { boot: boot(2 ** 40), count: 1_000_000 },
    sequence: 2 ** 31,
    up: true,
    keptUs: 1_000_000,
  }));
  const full = heartbeat({
    sequence: 2 ** 31,
    view: epoch(1_000_000),
    highestEpoch: 1_000_000,
    echoes,
    pausedMs: 5000,
    failedSends: 100,
    carriers: ['up', 'up'],
    keys: [2 ** 32 - 1, 2 ** 31],
    version: '10.10.10',
    commit: 'fe60613f, modified',
    abilities: [4],
  });
  const sealer = createSealer(deriveKeys('pair', [{ id: 1, secret: new Uint8Array(32) }]), createDice(1));
  expect(sealer.seal(encodeHeartbeat(full)).length).toBeLessThan(limit);
});
