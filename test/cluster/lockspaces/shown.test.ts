/** What status says of a lockspace: whether it goes on, who holds it up, and since when. */
import { describe, expect, it } from 'vitest';
import type { LockspaceStatus } from '#src/api/types/status.ts';
import { type Lockspace, planLockspaces } from '#src/cluster/lockspaces/plan.ts';
import { readShown, type ShownLockspaces, showLockspaces } from '#src/cluster/lockspaces/shown.ts';

const NOW = 1_000_000;
const EARLIER = NOW - 60_000;
/** As a node has it that was told of nodes 1 and 2. */
const IN: Lockspace = { name: 'images', phase: 'in', round: [3, 1], members: [1, 2], stopped: false };
const JOINING: Lockspace = { ...IN, phase: 'joining', round: undefined, members: [] };

interface Around {
  readonly lost?: readonly number[];
  readonly restarting?: readonly number[];
  readonly undecided?: string;
  readonly before?: LockspaceStatus;
}

/** What the coordinator shows when these nodes have answered. */
function shown(seen: readonly (readonly [node: number, Lockspace])[], around: Around = {}): ShownLockspaces {
  const { lost = [], restarting = [], undecided, before } = around;
  const answers = new Map(seen.map(([node, lockspace]) => [node, [lockspace]]));
  return showLockspaces({
    plans: planLockspaces({ seen: answers, absent: new Set([...lost, ...restarting]) }),
    restarting: new Set(restarting),
    undecided,
    nodeName: (id) => `node${id}`,
    now: NOW,
    before: before === undefined ? [] : [before],
  });
}

const RUNNING: LockspaceStatus = {
  name: 'images',
  state: 'running',
  nodes: ['node1', 'node2'],
  waitsFor: [],
  since: EARLIER,
  why: '',
};

describe('a lockspace', () => {
  it('runs on its nodes, for as long as it did before', () => {
    const both = [[1, IN] as const, [2, IN] as const];
    expect(shown(both)).toEqual({ lockspaces: [{ ...RUNNING, since: NOW }], waits: [] });
    expect(shown(both, { before: RUNNING })).toEqual({ lockspaces: [RUNNING], waits: [] });
  });

  it('is blocked from the moment on at which one of them is lost, and waits for that one', () => {
    const { lockspaces, waits } = shown([[2, IN]], { lost: [1], before: RUNNING });
    const blocked = { state: 'blocked', nodes: ['node2'], waitsFor: ['node1'], since: NOW };
    expect(lockspaces).toEqual([{ ...RUNNING, ...blocked, why: 'node1 may still have it' }]);
    expect(waits).toEqual([
      {
        what: 'the lockspace images is blocked: node1 may still have it',
        since: NOW,
        until: null,
        ends: 'node1 is proven off, or answers',
      },
    ]);
  });

  it('goes on while the daemon of a node restarts, unless it was stopped or somebody joins', () => {
    const restarting = { restarting: [1], before: RUNNING };
    expect(shown([[2, IN]], restarting)).toEqual({ lockspaces: [RUNNING], waits: [] });
    const blocked = { lockspaces: [{ state: 'blocked', waitsFor: ['node1'] }] };
    expect(shown([[2, { ...IN, stopped: true }]], restarting)).toMatchObject(blocked);
    expect(
      shown(
        [
          [2, IN],
          [3, JOINING],
        ],
        restarting,
      ),
    ).toMatchObject(blocked);
  });

  it('is blocked where the view may not decide, with the reason', () => {
    const undecided = 'no quorum: 1 of 3 votes';
    expect(shown([[2, IN]], { undecided })).toMatchObject({
      lockspaces: [{ state: 'blocked', waitsFor: [], why: undecided }],
      waits: [],
    });
  });

  it('that went on without a node takes nobody in before that has booted', () => {
    const { waits } = shown([
      [1, { ...IN, round: [5, 1], members: [1] }],
      [2, IN],
      [3, JOINING],
    ]);
    expect(waits).toMatchObject([{ ends: 'node2 has been rebooted: the others went on without it' }]);
  });
});

it('what a later version tells in another way is not shown', () => {
  const nothing = { lockspaces: [], waits: [] };
  for (const told of [undefined, null, 'images', {}, { lockspaces: {}, waits: [] }])
    expect(readShown(told)).toEqual(nothing);
});
