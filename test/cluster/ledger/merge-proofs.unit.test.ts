/** In a new view, a proof covers only one incarnation, and a new fence is recorded regardless of the clock. */
import { describe, expect, test } from 'vitest';
import { type MergeContext, mergeView } from '#src/cluster/ledger/merge-view.ts';
import { FENCE_HISTORY, fenceKey, fenceRecords, newFence } from '#src/cluster/ledger/records.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Incarnation, Ledger, LedgerRecord, Member } from '#src/membership/types.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';
import { NOW } from '#test/resources/service-samples.ts';

const CONTEXT = mergeContext();

/** The view of nodes 1 and 2, which know these earlier members, while node 3 is missing. */
function without3(
  records: readonly LedgerRecord[],
  known: readonly Member[],
  context: Partial<MergeContext> = {},
): Ledger {
  const ledger = ledgerOf(...records);
  const acceptances = [1, 2].map(
    (id): Acceptance => ({ member: member(id), known, view: epoch(8), ledger, services: [] }),
  );
  const members = [member(1), member(2)];
  return mergeView({ epoch: epoch(9), members, acceptances, startUp: false }, { ...CONTEXT, ...context });
}

const fencedAs = (own: Incarnation): LedgerRecord => record('node:3', nodeEntry('fenced', own));
const fences = (ledger: Ledger): readonly number[] => fenceRecords(ledger).map(({ record: one }) => one.node);

describe('a node that was fenced', () => {
  test('needs no second fence', () => {
    const ledger = without3([fencedAs(incarnation(3))], [member(3)]);
    expect(nodeRecord(ledger, 3).standing).toBe('fenced');
    expect(fences(ledger)).toEqual([]);
  });

  test('is lost if a later incarnation was promised a view, because the old proof does not apply', () => {
    const ordered = incarnation(3, 2);
    const ledger = without3([fencedAs(incarnation(3))], [member(3, ordered)]);
    expect(nodeRecord(ledger, 3)).toMatchObject({ standing: 'lost', incarnation: ordered });
    expect(fences(ledger)).toEqual([3]);
  });
});

describe('a lost node is recorded', () => {
  const starts = [2, 3, 1].map((count) => member(3, incarnation(3, count)));

  test('with its last known incarnation', () => {
    expect(nodeRecord(without3([], starts), 3).incarnation).toEqual(incarnation(3, 3));
  });

  test('with the highest start count of its own boots', () => {
    const boots = [member(3, incarnation(3, 5)), member(3, incarnation(4, 2)), member(1, incarnation(1, 9))];
    expect(nodeRecord(without3([], boots), 3).incarnation).toEqual(incarnation(3, 5));
  });

  test('with the incarnation that is sending heartbeats, which is the one that is fenced', () => {
    const heard = (id: number): Incarnation | undefined => (id === 3 ? incarnation(3, 7) : undefined);
    expect(nodeRecord(without3([], starts, { heard }), 3).incarnation).toEqual(incarnation(3, 7));
  });
});

describe('a view with a member that has lost its ledger', () => {
  const trusts = (mayFence: boolean) => {
    const accepts = (id: number, view?: number): Acceptance => ({
      member: member(id),
      known: [member(3)],
      view: view === undefined ? undefined : epoch(view),
      ledger: view === undefined ? ledgerOf() : ledgerOf(fencedAs(incarnation(3))),
      services: [],
    });
    const members = [member(1), member(2)];
    const acceptances = [accepts(1, 8), accepts(2)];
    const input = { epoch: epoch(9), members, acceptances, startUp: false };
    return nodeRecord(mergeView(input, { ...CONTEXT, mayFence }), 3).standing;
  };

  test('trusts no old proof', () => expect(trusts(true)).toBe('lost'));

  test('passes no old proof to the next view, even if it has no quorum', () =>
    expect(trusts(false)).toBe('member'));
});

test('after the clock was set back, the new fence is kept and older ones are pruned', () => {
  // All of these fences are now dated in the future.
  const kept = Array.from({ length: FENCE_HISTORY }, (_, index) =>
    record(
      fenceKey(`5-${index}`),
      newFence(3, 1, { asked: false, lookFirst: false }, NOW + 1_000 * (index + 1)),
    ),
  );
  const ledger = without3([record('node:3', nodeEntry('member', incarnation(3))), ...kept], [member(3)]);
  const ids = fenceRecords(ledger).map(({ id }) => id);
  expect(ids).toContain('9-3');
  expect(ids.length).toBeLessThanOrEqual(FENCE_HISTORY + 1);
});

test.each([
  ['drops the oldest fence', 5, false],
  ['keeps a new fence, even if its epoch is the lowest', 50, true],
])('a full history %s', (_, number, keepsFirst) => {
  const done = { ...newFence(2, 1, { asked: false, lookFirst: false }, NOW), state: 'fenced' };
  const history = Array.from({ length: FENCE_HISTORY }, (_, index) =>
    record(fenceKey(`${number + index}-2`), done),
  );
  const ledger = without3(history, [member(3)]);
  expect([ledger.has(fenceKey(`${number}-2`)), ledger.has(fenceKey('9-3'))]).toEqual([keepsFirst, true]);
});
