/** Which node proposes a view, with which members, and when. */
import { describe, expect, test } from 'vitest';
import { decideProposal, type ProposalInput } from '#src/membership/proposal-policy.ts';
import { CALM, incarnation, member, view } from './support/samples.ts';

const decide = (input: Partial<ProposalInput>) => decideProposal({ ...CALM, ...input });

describe('in a view', () => {
  test('nothing is proposed while nothing changes', () => {
    expect(decide({})).toEqual({ kind: 'nothing' });
  });

  test('only the coordinator proposes, immediately, when a member is gone', () => {
    const without3 = { eligible: [member(1), member(2)], eligibleSince: 100_000, viewHolders: [1] };
    expect(decide({ ...without3, self: member(1), viewHolders: [2] })).toMatchObject({
      kind: 'propose',
      members: [member(1), member(2)],
      startUp: false,
      why: 'without 3',
    });
    expect(decide(without3)).toEqual({ kind: 'nothing' });
  });

  test('when the coordinator is gone, the lowest ID proposes first and the others follow a keepalive apart', () => {
    const without1 = { eligible: [member(2), member(3)], eligibleSince: 100_000 };
    expect(decide({ ...without1, viewHolders: [3] }).kind).toBe('propose');
    expect(decide({ ...without1, self: member(3), viewHolders: [2] })).toEqual({
      kind: 'later',
      at: 100_500,
    });
    expect(decide({ ...without1, self: member(3), viewHolders: [2], now: 100_500 }).kind).toBe('propose');
  });

  test('a member whose daemon was started again needs a new view', () => {
    const again = [member(1), member(2), member(3, incarnation(3, 2))];
    const decision = decide({ self: member(1), eligible: again, viewHolders: [2] });
    expect(decision).toMatchObject({ kind: 'propose', members: again, why: 'with 3 without 3' });
  });

  test('another member proposes after a deadtime if the coordinator makes no progress', () => {
    const stuck = { active: false, inactiveSince: 98_000 };
    expect(decide(stuck)).toEqual({ kind: 'later', at: 103_500 });
    expect(decide({ ...stuck, now: 103_500 }).kind).toBe('propose');
  });

  test('two views are merged by the node with the lowest ID', () => {
    const met = { installed: view(5, 2, 2), eligible: [member(1), member(2)], eligibleSince: 100_000 };
    expect(decide({ ...met, viewHolders: [1] })).toEqual({ kind: 'later', at: 105_000 });
    const other = { ...met, self: member(1), installed: view(6, 1, 1), viewHolders: [2] };
    expect(decide(other)).toMatchObject({ kind: 'propose', why: 'with 2' });
  });

  test('a lone node proposes a view of itself', () => {
    expect(decide({ eligible: [member(2)], viewHolders: [] })).toMatchObject({ members: [member(2)] });
  });

  test('a node backs off after a failure', () => {
    const failed = { eligible: [member(2)], viewHolders: [], notBefore: 100_700 };
    expect(decide(failed)).toEqual({ kind: 'later', at: 100_700 });
  });
});

describe('without a view', () => {
  const joining = { installed: undefined, active: false };

  test('a node waits to be admitted by nodes that have a view', () => {
    expect(decide(joining)).toEqual({ kind: 'join', holders: [1, 3] });
  });

  test('a node forms a view when the startup rules allow it, lowest ID first', () => {
    const noHolders = { ...joining, viewHolders: [], eligibleSince: 100_000 };
    expect(decide({ ...noHolders, self: member(1) })).toMatchObject({ kind: 'propose', startUp: true });
    expect(decide(noHolders)).toEqual({ kind: 'later', at: 105_000 });
  });

  test('a node waits as long as the startup rules require', () => {
    const decision = { kind: 'wait-for-all', missing: [3] } as const;
    expect(decide({ ...joining, viewHolders: [], startUp: () => decision })).toEqual({
      kind: 'start-up',
      decision,
    });
  });
});
