/** Which partition gets the vote. Two partitions never hold it at the same time. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Holder, judgeVote, sameVote, withBoot } from '#src/membership/witness/rule.ts';
import { boot, epoch, member } from '../membership/support/samples.ts';

const LEASE = 10_000;
const NOW = 100_000;

function holder(number: number, members: readonly number[], silentFor = 0): Holder {
  return { epoch: epoch(number, members[0] ?? 1), members, lease: LEASE, heard: NOW - silentFor };
}

interface Case {
  readonly title: string;
  readonly holder?: Holder;
  /** Epoch number, proposer, members; `by` asks. */
  readonly asks: readonly [number, number, readonly number[]];
  readonly by?: number;
  readonly refused?: string;
}

const CASES: readonly Case[] = [
  { title: 'is granted to the first requester', asks: [1, 1, [1]] },
  { title: 'a member renews it', holder: holder(5, [1, 2]), asks: [5, 1, [1, 2]], by: 2 },
  {
    title: 'no other node can renew it',
    holder: holder(5, [1]),
    asks: [5, 1, [1, 2]],
    by: 2,
    refused: 'the vote was given to other members of that view',
  },
  {
    title: 'is never granted to an older view',
    holder: holder(5, [1, 2]),
    asks: [4, 1, [1, 2]],
    refused: 'a newer view holds the vote',
  },
  {
    title: 'is not granted to an older view even if no node is alive',
    holder: holder(5, [2], 10 * LEASE),
    asks: [4, 1, [1]],
    refused: 'a newer view holds the vote',
  },
  { title: 'is kept by one of its holders in a new view', holder: holder(5, [1, 2]), asks: [6, 2, [2]] },
  {
    title: 'is not granted to a new node that lists the holders, which may have no contact with it',
    holder: holder(5, [2]),
    asks: [6, 1, [1, 2]],
    refused: 'another partition holds the vote and is still alive',
  },
  {
    title: 'is passed by its holder to the view of a new node',
    holder: holder(5, [2]),
    asks: [6, 1, [1, 2]],
    by: 2,
  },
  {
    title: 'is not granted to a new node without the holders',
    holder: holder(5, [2]),
    asks: [6, 1, [1]],
    refused: 'another partition holds the vote and is still alive',
  },
  {
    title: 'is not granted to a new node with only some of the holders',
    holder: holder(5, [2, 3]),
    asks: [6, 1, [1, 3]],
    refused: 'another partition holds the vote and is still alive',
  },
  {
    title: 'is not granted at the very end of the lease',
    holder: holder(5, [2], LEASE),
    asks: [6, 1, [1]],
    refused: 'another partition holds the vote and is still alive',
  },
  { title: 'is granted after the lease has expired', holder: holder(5, [2], LEASE + 1), asks: [6, 1, [1]] },
  {
    title: 'is not granted to a node outside the requested view',
    asks: [1, 1, [1]],
    by: 2,
    refused: 'the requesting node must be a member of the requested view',
  },
];

describe('the vote', () => {
  test.each(CASES)(
    '$title',
    ({ holder: before, asks: [number, proposer, members], by = proposer, refused }) => {
      const vote = { epoch: epoch(number, proposer), members, lease: LEASE };
      const { granted, why, holder: after } = judgeVote(before, by, vote, NOW);
      expect({ granted, why }).toEqual({ granted: refused === undefined, why: refused ?? '' });
      expect(after).toEqual(
        granted ? { ...vote, epoch: after?.epoch, former: after?.former, heard: NOW } : before,
      );
      if (granted) expect(after?.epoch.number).toBe(number);
    },
  );

  test('a lease is clamped to its limits', () => {
    const ask = (lease: number) =>
      judgeVote(undefined, 1, { epoch: epoch(1, 1), members: [1], lease }, NOW).holder?.lease;
    expect([0, 5_000, 10 ** 9].map(ask)).toEqual([200, 5_000, 7_200_000]);
  });

  test('is never valid in two partitions at the same time, because a grant lasts half a lease', async () => {
    const request = fc.record({
      after: fc.integer({ min: 1, max: LEASE }),
      node: fc.integer({ min: 1, max: 2 }),
      // The node forms a new view alone, or keeps its current view.
      restarted: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(request, { maxLength: 40 }), (requests) => {
        let now = 0;
        let highest = 0;
        let held: Holder | undefined;
        const counts = new Map<number, { readonly number: number; readonly until: number }>();
        for (const { after, node, restarted } of requests) {
          now += after;
          const own = counts.get(node);
          // Each partition continues alone with its own state.
          const number = restarted || own === undefined ? ++highest : own.number;
          const result = judgeVote(
            held,
            node,
            { epoch: epoch(number, node), members: [node], lease: LEASE },
            now,
          );
          held = result.holder;
          if (!result.granted) continue;
          counts.set(node, { number, until: now + LEASE / 2 });
          const other = counts.get(3 - node);
          expect(other === undefined || other.until < now).toBe(true);
        }
      }),
      { numRuns: 2_000 },
    );
  });
});

const granted = (view: number, bootNumber: number) => ({ boot: boot(bootNumber), view });

test("a new view keeps the boots, and records each other node's last vote", () => {
  const former = [3, 4].map((node) => ({ node, epoch: epoch(2) }));
  const before = { ...holder(5, [1, 2]), former, boots: { 2: [granted(5, 2)] } };
  const wish = { epoch: epoch(6), members: [1, 3], lease: LEASE };
  expect(judgeVote(before, 1, wish, NOW).holder).toMatchObject({
    boots: before.boots,
    former: [former[1], { node: 2, epoch: epoch(5) }],
  });
  expect(judgeVote(undefined, 1, wish, NOW).holder?.former).toEqual([]);
});

test.each([
  ['its first vote', undefined, [granted(5, 1)]],
  ['a new view', [granted(3, 7), granted(4, 1)], [granted(3, 7), granted(5, 1)]],
  ['a reboot', [granted(5, 7)], [granted(5, 7), granted(5, 1)]],
  ['a second reboot', [granted(3, 7), granted(4, 8)], [granted(4, 8), granted(5, 1)]],
  ['a delayed request', [granted(5, 1), granted(5, 7)], [granted(5, 1), granted(5, 7)]],
])('the recorded boots of a node after %s', (_, known, expected) => {
  const before = { ...holder(5, [1, 2]), ...(known && { boots: { 1: known } }) };
  expect(withBoot(before, member(1)).boots).toEqual({ 1: expected });
});

test.each<[Partial<Holder> | undefined, boolean]>([
  [{ heard: 0 }, false],
  [{ epoch: epoch(6) }, true],
  [{ members: [1] }, true],
  [{ lease: 200 }, true],
  [{ boots: { 1: [granted(5, 1)] } }, true],
  [undefined, true],
])('whether the change %j must be stored', (change, isStored) => {
  const before = holder(5, [1, 2]);
  const after = change && { ...before, ...change };
  expect([sameVote(before, after), sameVote(after, before), sameVote(after, after)]).toEqual([
    !isStored,
    !isStored,
    true,
  ]);
});
