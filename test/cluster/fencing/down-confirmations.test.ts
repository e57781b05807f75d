/** Whether a confirm-down given to a lone node at startup is valid in the first view, where members may know more. */
import { describe, expect, test } from 'vitest';
import { namedStarts, validConfirmations } from '#src/cluster/ledger/down-confirmations.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import type { Member } from '#src/membership/types.ts';
import { epoch, incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';

const OLD = incarnation(3);
const NEW = incarnation(3, 2);

function accepts(id: number, fields: Partial<Acceptance> = {}): Acceptance {
  const ledger = ledgerOf(record('node:3', nodeEntry('fenced', OLD)));
  return { member: member(id), known: [member(3, OLD)], view: epoch(8), ledger, services: [], ...fields };
}

/** The confirmation is given to node 1, which knows the first incarnation of node 3 and has heartbeats from `heard`. */
function counts(others: readonly Acceptance[], heard: readonly Member[] = []): boolean {
  const own = accepts(1);
  const confirmations = new Map([[3, { why: 'confirmed down by root', knew: namedStarts(own, 3), heard }]]);
  return validConfirmations(confirmations, [own, ...others], 1).get(3) === 'confirmed down by root';
}

describe('the confirmation that node 3 is down', () => {
  test('is valid while no member knows a later incarnation', () => expect(counts([accepts(2)])).toBe(true));

  test('is stale if the ledger of another member has a later incarnation', () => {
    const ledger = ledgerOf(record('node:3', nodeEntry('member', NEW)));
    expect(counts([accepts(2, { ledger })])).toBe(false);
  });

  test('is stale if another member was proposed a view with a later incarnation', () => {
    expect(counts([accepts(2, { known: [member(3, NEW)] })])).toBe(false);
  });

  test('is void with a member that lost its state, unless that member was up when it was given', () => {
    const blank = accepts(2, { view: undefined, ledger: ledgerOf(), known: [] });
    expect(counts([blank])).toBe(false);
    expect(counts([blank], [member(2)])).toBe(true);
  });
});
