/** A proof that a node is down covers one incarnation. A high stamp does not extend it to a later one. */
import { expect, test } from 'vitest';
import { mergeView } from '#src/cluster/ledger/merge-view.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { mergeLedgers, nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord, NodeStanding } from '#src/membership/types.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';

const WEB = 'service:web';

/** The record of node 1 in incarnation `count`. */
function node1(standing: NodeStanding, count: number, number: number): LedgerRecord {
  return record('node:1', nodeEntry(standing, incarnation(count, count)), { epoch: epoch(number) });
}

/**
 * Node 1 was lost. An operator confirmed it down on the isolated node 3, which reached a higher stamp. Then node 1
 * booted, and a view of nodes 1 and 2 gave it the service. Now node 1 is cut off, and node 2 merges with node 3.
 */
function meet(two: Ledger, three: Ledger): Ledger {
  const acceptance = (id: number, ledger: Ledger): Acceptance => ({
    member: member(id),
    known: [member(id)],
    view: epoch(8),
    ledger,
    services: [{ service: WEB, state: 'stopped', reason: '' }],
  });
  const acceptances = [acceptance(2, two), acceptance(3, three)];
  return mergeView(
    { epoch: epoch(20, 2), members: [member(2), member(3)], acceptances, startUp: false },
    mergeContext([{ name: 'web' }]),
  );
}

test.each(['fenced', 'left'] as const)(
  'a node that came back is lost and must be fenced, although an isolated node records it as %s',
  (standing) => {
    const here = record(WEB, entry('started', { owner: 1 }), { epoch: epoch(5), version: 1 });
    const ledger = meet(ledgerOf(node1('member', 2, 5), here), ledgerOf(node1(standing, 1, 10)));
    expect(nodeRecord(ledger, 1)).toMatchObject({ standing: 'lost', incarnation: { count: 2 } });
    expect(serviceEntry(ledger, WEB)).toMatchObject({ state: 'started', owner: 1 });
  },
);

test('a proof for a later incarnation covers the earlier ones', () => {
  const ledger = meet(ledgerOf(node1('member', 2, 5)), ledgerOf(node1('fenced', 3, 10)));
  expect(nodeRecord(ledger, 1)).toMatchObject({ standing: 'fenced', incarnation: { count: 3 } });
});

test('the proof with the higher stamp wins for the same incarnation', () => {
  const ledger = mergeLedgers([ledgerOf(node1('member', 2, 5)), ledgerOf(node1('fenced', 2, 6))]);
  expect(nodeRecord(ledger, 1).standing).toBe('fenced');
});

test('the merge order does not affect the record of a node', () => {
  const records = [node1('fenced', 1, 10), node1('member', 2, 5), node1('fenced', 2, 7)];
  const orders = [
    [0, 1, 2],
    [0, 2, 1],
    [1, 0, 2],
    [1, 2, 0],
    [2, 0, 1],
    [2, 1, 0],
  ] as const;
  for (const order of orders) {
    const merged = mergeLedgers(order.map((at) => ledgerOf(...[records[at] ?? []].flat())));
    expect(nodeRecord(merged, 1)).toMatchObject({ standing: 'fenced', incarnation: { count: 2 } });
  }
});
