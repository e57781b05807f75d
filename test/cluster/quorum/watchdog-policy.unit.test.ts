/** When a node feeds its watchdog, and what qualifies as a majority. */
import { describe, expect, it } from 'vitest';
import { type FeedingInput, judgeFeeding, leaseEnd, supportOf } from '#src/cluster/quorum/watchdog-policy.ts';
import type { Votes } from '#src/membership/quorum.ts';

const WELL: FeedingInput = {
  now: 100_000,
  lease: 10_000,
  owns: true,
  strict: true,
  supportedAt: 99_000,
  mustStop: false,
};

describe('a node feeds its watchdog', () => {
  const cases: readonly [string, Partial<FeedingInput>, boolean][] = [
    ['while a majority echoes its recent heartbeats', {}, true],
    ['until just before the feeding limit', { supportedAt: 90_001 }, true],
    ['not after the feeding limit', { supportedAt: 90_000 }, false],
    ['not if no node has ever echoed it', { supportedAt: undefined }, false],
    ['without a majority while it owns nothing', { supportedAt: undefined, owns: false }, true],
    ['without a majority if the policy is not strict', { supportedAt: undefined, strict: false }, true],
    ['not if its services fail to stop, even with a majority', { mustStop: true }, false],
    [
      'not if its services fail to stop, even if the policy is not strict',
      { mustStop: true, strict: false },
      false,
    ],
    ['when all required stops have finished', { mustStop: true, owns: false }, true],
  ];
  it.each(cases)('%s', (_title, change, fed) => {
    expect(judgeFeeding({ ...WELL, ...change }).feed).toBe(fed);
  });

  it('or reports why it does not', () => {
    expect(judgeFeeding({ ...WELL, supportedAt: 80_000 })).toEqual({
      feed: false,
      why: 'a majority has not acknowledged this node for 20 s, and services or their disks may be active on it',
    });
  });
});

it.each<[string, Partial<FeedingInput>, number]>([
  ['counts from the last acknowledgment', {}, 109_000],
  ['is the same for a node that owns nothing, because it may start a service', { owns: false }, 109_000],
  ['counts from now if such a node may not start one', { owns: false, supportedAt: 80_000 }, 110_000],
  ['counts from now if the policy is not strict', { strict: false }, 110_000],
  ['has ended without a majority', { supportedAt: 80_000 }, 90_000],
  ['has never begun without an acknowledgment', { supportedAt: undefined }, -Infinity],
  ['ends immediately if services fail to stop', { mustStop: true }, -Infinity],
])("the feeder's lease %s", (_title, change, end) => {
  expect(leaseEnd({ ...WELL, ...change })).toBe(end);
});

describe('a majority has acknowledged the heartbeats', () => {
  const votes = (counts: readonly number[], more: Partial<Votes> = {}): Votes => ({
    nodes: counts.map((count, index) => ({ id: index + 1, votes: count })),
    expectedVotes: 0,
    twoNode: false,
    ...more,
  });
  const of = (votes: Votes, unheard: readonly (number | undefined)[], more = {}): number | undefined =>
    supportOf({
      votes,
      self: 1,
      now: 100_000,
      peers: unheard.map((unheardFor, index) => ({ id: index + 2, unheardFor })),
      witnessedAt: undefined,
      quorate: false,
      ...more,
    });

  it.each<[string, () => number | undefined, number | undefined]>([
    ['one of three: the latest acknowledgment', () => of(votes([1, 1, 1]), [500, 3_000]), 99_500],
    [
      'two of five: the later of the two',
      () => of(votes([1, 1, 1, 1, 1]), [500, 9_000, 2_000, undefined]),
      98_000,
    ],
    ['nobody', () => of(votes([1, 1, 1]), [undefined, undefined]), undefined],
    ['not enough of four', () => of(votes([1, 1, 1, 1]), [500, undefined, undefined]), undefined],
    ['votes count, not nodes', () => of(votes([1, 0, 3]), [500, 7_000]), 93_000],
    ['expected votes count as well', () => of(votes([1, 1, 1], { expectedVotes: 5 }), [500, 800]), 99_200],
    ['its own votes are enough', () => of(votes([3, 1, 1]), [undefined, undefined]), 100_000],
    [
      'with the witness',
      () => of(votes([1, 1], { witness: 1 }), [undefined], { witnessedAt: 97_000 }),
      97_000,
    ],
    [
      'the later of the witness and the peer',
      () => of(votes([1, 1], { witness: 1 }), [500], { witnessedAt: 97_000 }),
      99_500,
    ],
    [
      'two of four need the witness too',
      () => of(votes([1, 1, 1, 1], { witness: 1 }), [500, 9_000, undefined], { witnessedAt: 97_000 }),
      97_000,
    ],
    ['without the witness: the other node', () => of(votes([1, 1], { witness: 1 }), [4_000]), 96_000],
    [
      'two nodes: with a view that may act',
      () => of(votes([1, 1], { twoNode: true }), [undefined], { quorate: true }),
      100_000,
    ],
    ['two nodes: not without such a view', () => of(votes([1, 1], { twoNode: true }), [100]), undefined],
  ])('%s', (_title, found, expected) => {
    expect(found()).toBe(expected);
  });
});
