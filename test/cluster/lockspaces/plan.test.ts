/** Which lockspaces must be restarted, given the state on each node. */
import { describe, expect, it } from 'vitest';
import type { Lockspace } from '#src/cluster/base/call-schemas.ts';
import { type LockspacesSeen, planLockspaces, type Round } from '#src/cluster/lockspaces/plan.ts';

const has = (
  round: Round,
  members: readonly number[],
  fields: Partial<Lockspace> = {},
): readonly Lockspace[] => [{ name: 'images', phase: 'in', round, members, stopped: false, ...fields }];
const joins: readonly Lockspace[] = [
  { name: 'images', phase: 'joining', round: undefined, members: [], stopped: false },
];
const plan = (
  seen: readonly (readonly [number, readonly Lockspace[] | undefined])[],
  absent: readonly number[] = [],
) => {
  const input: LockspacesSeen = { seen: new Map(seen), absent: new Set(absent) };
  return planLockspaces(input)[0];
};

describe('a lockspace', () => {
  it('that is the same on all its members is unaffected by the loss of other nodes', () => {
    const found = plan(
      [
        [1, has([3, 1], [1, 2])],
        [2, has([3, 1], [1, 2])],
        [3, []],
      ],
      [4],
    );
    expect(found).toMatchObject({ kind: 'settled', members: [1, 2], waitsFor: [] });
  });

  it('waits for a lost member until it is confirmed off', () => {
    const left = [[2, has([3, 1], [1, 2])]] as const;
    expect(plan(left, [1])).toMatchObject({ kind: 'waits', waitsFor: [1] });
    expect(plan(left)).toMatchObject({ kind: 'round', members: [2], fresh: [], left: [] });
  });

  it('that was stopped waits for nodes that may have joined in a start that no other node received', () => {
    const stopped = [[2, has([3, 1], [2], { stopped: true })]] as const;
    expect(plan(stopped, [1])).toMatchObject({ kind: 'waits', waitsFor: [1] });
    expect(plan(stopped)).toMatchObject({ kind: 'round', members: [2] });
    // While the lockspace is running, all its members are known.
    expect(plan([[2, has([3, 1], [2])]], [1])).toMatchObject({ kind: 'settled' });
  });

  it('that no member has yet waits for all lost nodes, because any of them may have it', () => {
    expect(
      plan(
        [
          [1, joins],
          [2, []],
        ],
        [3],
      ),
    ).toMatchObject({ kind: 'waits', waitsFor: [3] });
    expect(
      plan([
        [1, joins],
        [2, undefined],
      ]),
    ).toMatchObject({ kind: 'waits', waitsFor: [2] });
    expect(
      plan([
        [1, joins],
        [2, joins],
      ]),
    ).toMatchObject({ kind: 'round', members: [1, 2], fresh: [1, 2] });
  });

  it('is restarted when a node joins or leaves', () => {
    expect(
      plan([
        [1, has([3, 1], [1])],
        [2, joins],
      ]),
    ).toMatchObject({ kind: 'round', members: [1, 2], fresh: [2] });
    const leaving = has([3, 1], [1, 2], { phase: 'leaving' });
    expect(
      plan([
        [1, has([3, 1], [1, 2])],
        [2, leaving],
      ]),
    ).toMatchObject({ kind: 'round', members: [1], left: [2] });
  });

  it('is restarted after an interrupted start', () => {
    const both = [1, 2];
    expect(
      plan([
        [1, has([4, 1], both)],
        [2, has([3, 1], both)],
      ]),
    ).toMatchObject({ kind: 'round', members: both });
    expect(
      plan([
        [1, has([3, 1], both, { stopped: true })],
        [2, has([3, 1], both)],
      ]),
    ).toMatchObject({ kind: 'round' });
  });

  it('does not readmit an evicted node until the node has rebooted', () => {
    const seen = [
      [1, has([5, 1], [1])],
      [2, has([3, 1], [1, 2])],
    ] as const;
    expect(plan(seen)).toMatchObject({ kind: 'settled', members: [1], evicted: [2] });
    expect(plan([...seen, [3, joins]])).toMatchObject({ kind: 'waits', waitsFor: [2] });
  });
});

describe('in a cluster that is half upgraded', () => {
  const leaves = (fields: Partial<Lockspace>, remaining: Partial<Lockspace> = {}) =>
    plan([
      [1, has([3, 1], [1, 2], fields)],
      [2, has([3, 1], [1, 2], remaining)],
    ]);

  it('a member that does not report that it can replay waits for the fence of a withdrawn node', () => {
    expect(leaves({ phase: 'withdrawn' })).toMatchObject({ kind: 'waits', waitsFor: [1], cannotReplay: [2] });
    expect(leaves({ phase: 'withdrawn' }, { replays: true })).toMatchObject({
      kind: 'round',
      left: [1],
      clean: [],
    });
  });

  it('a leave is clean only if the node reports so', () => {
    expect(leaves({ phase: 'leaving' })).toMatchObject({ kind: 'round', left: [1], clean: [] });
    expect(leaves({ phase: 'leaving', clean: true })).toMatchObject({ kind: 'round', left: [1], clean: [1] });
  });
});
