/** The status of a lockspace: whether it is running, which node blocks it, and since when. */
import { describe, expect, it } from 'vitest';
import type { LockspaceStatus } from '#src/api/types/status.ts';
import type { Lockspace } from '#src/cluster/base/call-schemas.ts';
import { planLockspaces } from '#src/cluster/lockspaces/plan.ts';
import { readShown, type ShownLockspaces, showLockspaces } from '#src/cluster/lockspaces/shown.ts';
import { advise } from '#src/conditions/advise.ts';

const NOW = 1_000_000;
const EARLIER = NOW - 60_000;
/** The lockspace on a node whose members are nodes 1 and 2. */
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
    withoutDaemon: new Set(restarting),
    undecided,
    nodeName: (id) => `node${id}`,
    reset: (id) => advise`reset node${id}`,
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
  it('is running on its nodes and keeps its start time', () => {
    const both = [[1, IN] as const, [2, IN] as const];
    expect(shown(both)).toEqual({ lockspaces: [{ ...RUNNING, since: NOW }], waits: [] });
    expect(shown(both, { before: RUNNING })).toEqual({ lockspaces: [RUNNING], waits: [] });
  });

  it('is blocked as soon as one of its nodes is lost, and waits for that node', () => {
    const { lockspaces, conditions } = shown([[2, IN]], { lost: [1], before: RUNNING });
    const blocked = { state: 'blocked', nodes: ['node2'], waitsFor: ['node1'], since: NOW };
    expect(lockspaces).toEqual([{ ...RUNNING, ...blocked, why: 'node1 may still be using it' }]);
    expect(conditions).toMatchObject([
      {
        text: 'lockspace images is blocked: node1 may still be using it',
        since: NOW,
        ends: [{ text: 'node1 is confirmed off or responds again' }],
      },
    ]);
  });

  it('keeps running while a daemon restarts, unless it was stopped or a node joins', () => {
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

  it('is blocked, with the reason, if the view cannot make decisions', () => {
    const undecided = 'no quorum: 1 of 3 votes';
    expect(shown([[2, IN]], { undecided })).toMatchObject({
      lockspaces: [{ state: 'blocked', waitsFor: [], why: undecided }],
      waits: [],
    });
  });

  it('that evicted a node admits no node until the evicted one has rebooted', () => {
    const { conditions } = shown([
      [1, { ...IN, round: [5, 1], members: [1] }],
      [2, IN],
      [3, JOINING],
    ]);
    expect(conditions).toMatchObject([
      { ends: [{ text: 'node2 has been rebooted, because the other nodes continued without it' }] },
    ]);
  });
});

it('in an unknown format from a later version is not shown', () => {
  const nothing = { lockspaces: [], waits: [] };
  for (const value of [undefined, null, 'images', {}, { lockspaces: {}, waits: [] }])
    expect(readShown(value)).toEqual(nothing);
});
