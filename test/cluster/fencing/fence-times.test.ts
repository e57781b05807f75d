/** The time from which a daemon that started later treats a node as fenced. */
import { expect, test } from 'vitest';
import type { Clock } from '#src/base/ports.ts';
import { createFenceTimes, type FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import type { View } from '#src/membership/types.ts';
import { incarnation, ledgerOf, nodeEntry, record, view } from '#test/membership/support/samples.ts';

type Parts = Parameters<typeof createFenceTimes>;

function timesOf(ledger: Parts[1], agreement: Parts[2], now: Clock['now']): FenceTimes {
  return createFenceTimes(() => [{ id: 2 }, { id: 3 }], ledger, agreement, { now } as Clock);
}

test('fences in the first view date from the daemon start, and later ones from when they were learned', () => {
  let now = 100;
  const agreement: { activeView: View | undefined; knowsPast: boolean } = {
    activeView: undefined,
    knowsPast: true,
  };
  let ledger = ledgerOf(record('node:2', nodeEntry('member', incarnation(2))));
  const times = timesOf(
    () => ledger,
    () => agreement,
    () => now,
  );
  times.follow();
  now = 5_000;
  agreement.activeView = view(1, 1, 1);
  // The node was fenced while no daemon ran here. DRBD may have been connected between then and this view.
  const two = record('node:2', nodeEntry('fenced', incarnation(2)));
  ledger = ledgerOf(two);
  times.follow();
  expect(times.of(2)).toBe(100);
  now = 9_000;
  ledger = ledgerOf(two, record('node:3', nodeEntry('fenced', incarnation(3))));
  times.follow();
  expect(times.of(2)).toBe(100);
  expect(times.of(3)).toBe(9_000);
});

test('old fences stay old when a daemon that lost its ledger learns of them from other nodes', () => {
  let now = 100;
  const own = record('node:2', nodeEntry('fenced', incarnation(2)));
  let ledger = ledgerOf();
  const agreement = { activeView: view(1, 1, 1), knowsPast: false };
  const times = timesOf(
    () => ledger,
    () => agreement,
    () => now,
  );
  times.follow();
  now = 5_000;
  ledger = ledgerOf(own);
  times.follow();
  now = 9_000;
  ledger = ledgerOf(own, record('node:3', nodeEntry('fenced', incarnation(3))));
  agreement.knowsPast = true;
  times.follow();
  expect([times.of(2), times.of(3)]).toEqual([5_000, 100]);
});

test('a fence that an earlier daemon stored predates every DRBD connection', () => {
  const ledger = ledgerOf(record('node:2', nodeEntry('fenced', incarnation(2))));
  const times = timesOf(
    () => ledger,
    () => ({ activeView: view(1, 1, 1), knowsPast: true }),
    () => 100,
  );
  times.follow();
  expect([times.of(2), times.offFor(2)]).toEqual([-Infinity, 0]);
});
