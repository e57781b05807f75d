/** When a node publishes a fact, and when the coordinator acts on it. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createMemberFacts } from '#src/cluster/health/member-facts.ts';
import { FITNESS } from '#src/cluster/ledger/fitness-records.ts';
import { PREREQUISITES } from '#src/cluster/ledger/prerequisite-records.ts';
import { applyChanges } from '#src/membership/ledger.ts';
import { publisherOf } from '#test/cluster/support/publisher.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { ledgerOf, record, view } from '#test/membership/support/samples.ts';

const READY = { boot: 'b', services: {} };
const FINDING = { prevents: 'start', cause: 'no unit', fix: '', steps: [] };
const UNREADY = { boot: 'b', services: { 'vm:a': { start: 'no disk' } } };

test('a fact is repeated until it is stored, and is then not evaluated for the changes of services', async () => {
  const clock = manualClock();
  let ledger = ledgerOf();
  const seen = { reports: 0, evaluations: 0 };
  const publisher = publisherOf(
    1,
    clock,
    () => seen.reports++,
    () => ledger,
  );
  publisher.add(PREREQUISITES, () => {
    seen.evaluations += 1;
    return UNREADY;
  });
  function change(key: string, value: unknown): void {
    ledger = applyChanges(ledger, [record(key, value)]);
    publisher.follow();
  }
  await turn(publisher.follow());
  await turn(clock.advance(1_000));
  expect(seen.reports).toBe(2);
  change(PREREQUISITES.key(1), UNREADY);
  await turn(clock.advance(1_000));
  seen.evaluations = 0;
  change('service:web', {});
  expect(seen).toEqual({ reports: 2, evaluations: 0 });
  change(PREREQUISITES.key(1), READY);
  expect(seen).toEqual({ reports: 3, evaluations: 1 });
});

test.each([
  ['no record', undefined, true],
  ['the findings of an earlier boot', { boot: 'a', services: { web: [FINDING] } }, true],
  ['the findings of this boot', { boot: 'b', services: { web: [FINDING] } }, false],
  ['an invalid record', { boot: 7 }, false],
])('whether an empty fact is stored, given %s', (_, value, isStored) => {
  expect(FITNESS.isStored(ledgerOf(record(FITNESS.key(1), value)), 1, READY)).toBe(isStored);
});

test('the coordinator reads the latest report while an earlier one is being committed', async () => {
  let ledger = ledgerOf();
  const commits: (() => void)[] = [];
  const facts = createMemberFacts({
    view: view(1, 1, 1, 2),
    clock: manualClock(),
    currentLedger: () => ledger,
    submit: (values) =>
      new Promise((resolve) =>
        commits.push(() => {
          ledger = ledgerOf(...[...values].map(([key, value]) => record(key, value)));
          resolve(true);
        }),
      ),
    changed: () => {},
  });
  for (const value of [READY, UNREADY, UNREADY]) facts.store(PREREQUISITES, 2, value);
  expect(commits).toHaveLength(2);
  for (const commit of commits) {
    await turn(commit());
    expect(PREREQUISITES.read(facts.ledger, 2)).toEqual(UNREADY);
  }
});
