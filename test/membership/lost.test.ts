/** Which nodes must be fenced before services start elsewhere. */
import { expect, test } from 'vitest';
import { findLost, isProvenDown, type LostInput } from '#src/membership/lost.ts';
import type { Incarnation } from '#src/membership/types.ts';
import { incarnation, ledgerOf, member, nodeEntry, record } from './support/samples.ts';

const nodes = (entries: Readonly<Record<number, Parameters<typeof nodeEntry>[0]>>) =>
  ledgerOf(
    ...Object.entries(entries).map(([id, standing]) =>
      record(`node:${id}`, nodeEntry(standing, incarnation(Number(id)))),
    ),
  );

const leftAfter = (predecessor: Incarnation) =>
  record('node:2', { ...nodeEntry('left', incarnation(2)), predecessors: [predecessor] });

const cases: readonly (readonly [string, Partial<LostInput>, readonly number[]])[] = [
  [
    'none, if all known nodes are present',
    { known: [member(1), member(2)], members: [member(1), member(2)] },
    [],
  ],
  ['a member that is missing', { known: [member(1), member(2)], ledger: nodes({ 2: 'member' }) }, [2]],
  ['one that was only promised', { known: [member(1), member(3)] }, [3]],
  ['one that an older ledger has as lost', { ledger: nodes({ 2: 'lost' }) }, [2]],
  [
    'those that only the ledger lists, in order',
    { known: [member(4)], ledger: nodes({ 2: 'held', 3: 'member' }) },
    [2, 3, 4],
  ],
  ['none for a record of another kind', { ledger: ledgerOf(record('peer:2', nodeEntry('lost'))) }, []],
  ['not one that left', { known: [member(2)], ledger: nodes({ 2: 'left' }) }, []],
  ['not one that was fenced', { known: [member(2)], ledger: nodes({ 2: 'fenced' }) }, []],
  [
    'one of which only an earlier incarnation was confirmed off',
    { known: [member(2, incarnation(9))], ledger: nodes({ 2: 'fenced' }) },
    [2],
  ],
  [
    'not one whose successor left',
    { known: [member(2, incarnation(9))], ledger: ledgerOf(leftAfter(incarnation(9))) },
    [],
  ],
  [
    'one that is not among the predecessors, even with a lower start count',
    { known: [member(2, { ...incarnation(8), count: 0 })], ledger: ledgerOf(leftAfter(incarnation(9))) },
    [2],
  ],
  ['not one that never was a member', { ledger: nodes({ 2: 'never' }) }, []],
  [
    'not one that is present again, even as another incarnation',
    { known: [member(2)], members: [member(1), member(2, incarnation(9))], ledger: nodes({ 2: 'lost' }) },
    [],
  ],
  [
    'at startup, every missing node, regardless of its record',
    { ledger: nodes({ 2: 'fenced', 3: 'left' }), startUp: { configured: [1, 2, 3, 4], confirmedDown: [] } },
    [2, 3, 4],
  ],
  [
    'at startup, not one that an operator confirms',
    {
      known: [member(2)],
      ledger: nodes({ 2: 'member' }),
      startUp: { configured: [1, 2], confirmedDown: [2] },
    },
    [],
  ],
];

test.each(cases)('lost nodes: %s', (_, input, lost) => {
  const whole = { known: [], members: [member(1)], ledger: ledgerOf(), startUp: undefined, ...input };
  expect(findLost(whole)).toEqual(lost);
});

test('only a fence or a departure is a proof', () => {
  const standings = ['never', 'member', 'held', 'lost', 'fenced', 'left'] as const;
  expect(standings.filter((one) => isProvenDown(nodeEntry(one), member(1)))).toEqual(['fenced', 'left']);
});

test.each([
  { boot: 'earlier', isDown: true },
  { boot: 'departed', isDown: false },
  { boot: 'unknown', isDown: false },
])('a departure proves an unrecorded daemon of the $boot boot down: $isDown', ({ boot, isDown }) => {
  const record = {
    standing: 'left',
    incarnation: { boot: 'departed', count: 5 },
    predecessors: [
      { boot: 'earlier', count: 1 },
      { boot: 'departed', count: 4 },
    ],
    since: 0,
    why: 'left the cluster cleanly',
  } as const;
  expect(isProvenDown(record, { id: 2, incarnation: { boot, count: 9 } })).toBe(isDown);
});
