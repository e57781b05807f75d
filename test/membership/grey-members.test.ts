/** A peer that sends heartbeats but cannot participate stays a member for a deadtime, and is retried later. */
import { describe, expect, test } from 'vitest';
import { createAdmission } from '#src/membership/admission.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import { decideProposal, type ProposalInput } from '#src/membership/proposal-policy.ts';
import { createViewless } from '#src/membership/viewless.ts';
import { CALM, epoch, heartbeat, incarnation, member, view } from './support/samples.ts';

const DEADTIME = CALM.deadtime;

function node1({ members = [1, 2], hasSession = true } = {}) {
  const installed = view(3, 1, ...members);
  const agreement = { view: installed, activeView: installed, ledger: new Map() } as unknown as Agreement;
  const admission = createAdmission({
    self: member(1),
    keepalive: 100,
    warntime: 1_000,
    deadtime: DEADTIME,
    initdead: 20_000,
    agreement: () => agreement,
    session: () => (hasSession ? incarnation(2) : undefined),
    barred: () => undefined,
    reportedState: () => undefined,
    isStarting: () => false,
    held: () => false,
    steadySince: () => 0,
  });
  const peer: PeerView = {
    id: 2,
    state: 'up',
    incarnation: incarnation(2),
    heartbeat: heartbeat(),
    silentFor: 0,
    unheardFor: 0,
    links: [],
  };
  return {
    admission,
    isIn: (now: number): boolean => admission.eligible([peer], now).length === 2,
    couldJoin: (now: number): boolean => admission.couldJoin(peer, now),
  };
}

describe('a member that cannot store', () => {
  test('is treated as dead after a deadtime, not before', () => {
    const { admission, isIn } = node1();
    admission.unable(2, 1_000, 'disk', 1_000);
    expect(isIn(1_000)).toBe(true);
    expect(isIn(1_000 + DEADTIME - 1)).toBe(true);
    expect(isIn(1_000 + DEADTIME)).toBe(false);
  });

  test('does not get a new deadtime by failing again', () => {
    const { admission, isIn } = node1();
    for (const at of [0, 1_000, 2_000, 3_000, 4_000]) admission.unable(2, at, 'disk', at);
    expect(isIn(DEADTIME)).toBe(false);
  });

  test('is cleared once it succeeds', () => {
    const { admission, isIn } = node1();
    admission.unable(2, 0, 'disk', 0);
    admission.able(2);
    expect(isIn(DEADTIME)).toBe(true);
  });

  test('proves by a refusal that it responds, but not that it can store', () => {
    const { admission, isIn } = node1();
    admission.unable(2, 0, 'silent', 0);
    admission.answered(2);
    expect(isIn(DEADTIME)).toBe(true);
    admission.unable(2, DEADTIME, 'silent', DEADTIME);
    admission.unable(2, DEADTIME, 'disk', DEADTIME);
    admission.answered(2);
    expect(isIn(2 * DEADTIME)).toBe(false);
  });

  test('gets another chance after a minute', () => {
    const { admission, isIn } = node1();
    admission.unable(2, 0, 'disk', 0);
    expect(isIn(59_999)).toBe(false);
    expect(isIn(60_000)).toBe(true);
  });
});

test('a member whose session closes during a request has a deadtime to reconnect, but only once', () => {
  const { admission, isIn } = node1();
  const closedAt = DEADTIME - 1;
  admission.waits(2, closedAt);
  admission.unable(2, 0, 'silent', closedAt);
  admission.waits(2, closedAt + DEADTIME - 100);
  admission.unable(2, closedAt + 500, 'silent', closedAt + DEADTIME - 100);
  expect(isIn(closedAt + DEADTIME - 1)).toBe(true);
  expect(isIn(closedAt + DEADTIME)).toBe(false);
});

test.each([
  ['an interrupted request that was never repeated', [0]],
  ['an outage that ended before the deadtime', [0, 0.2 * DEADTIME, 0.6 * DEADTIME]],
  ['two unrelated interruptions', [0, 1.5 * DEADTIME]],
])('a member is not excluded for %s', (_, failures) => {
  const { admission, isIn } = node1();
  for (const at of failures) admission.unable(2, at, 'silent', at);
  expect(isIn(3 * DEADTIME)).toBe(true);
});

describe('a node that is being fenced', () => {
  test('has a deadtime to open its session', () => {
    const { admission, isIn, couldJoin } = node1({ members: [1], hasSession: false });
    expect(couldJoin(0)).toBe(false);
    admission.waits(2, 30_000);
    expect([couldJoin(30_000 + DEADTIME - 1), couldJoin(30_000 + DEADTIME)]).toEqual([true, false]);
    expect(isIn(30_000)).toBe(false);
  });

  test('proves with a proposal that its disk works again, which a member cannot', () => {
    for (const members of [[1], [1, 2]]) {
      const { admission, isIn } = node1({ members });
      admission.unable(2, 0, 'disk', 0);
      admission.proposed(2);
      expect(isIn(DEADTIME)).toBe(members.length === 1);
    }
  });
});

/** Node 3 in a view of 1, 2 and 3 that node 1 coordinates. */
const MEMBER: ProposalInput = { ...CALM, self: member(3), viewHolders: [1, 2] };
const decide = (input: Partial<ProposalInput>) => decideProposal({ ...MEMBER, ...input }).kind;

describe('a coordinator that sends heartbeats', () => {
  test('but has no view for longer than a deadtime is replaced', () => {
    expect(decide({})).toBe('nothing');
    expect(decide({ coordinatorStuck: true })).toBe('propose');
  });

  test('is not interrupted by its members while it fences a node that they still reach', () => {
    const fencing2: Partial<ProposalInput> = { installed: view(6, 1, 1, 3) };
    expect(decide(fencing2)).toBe('nothing');
    expect(decide({ ...fencing2, coordinatorStuck: true })).toBe('propose');
    expect(decide({ ...fencing2, self: member(1), viewHolders: [2, 3] })).toBe('propose');
  });

  test('is stuck only if it has reported so continuously since the last view', () => {
    const viewless = createViewless();
    const report = (at: number, number?: number): void =>
      viewless.heard(heartbeat({ view: number === undefined ? undefined : epoch(number) }), at);
    report(0);
    report(4_000);
    expect(viewless.longer(2, DEADTIME, 5_000)).toBe(false);
    expect(viewless.longer(2, DEADTIME, 5_001)).toBe(true);
    viewless.forget();
    expect(viewless.longer(2, DEADTIME, 5_001)).toBe(false);
    report(6_000);
    report(7_000, 4);
    report(8_000);
    expect(viewless.longer(2, DEADTIME, 12_000)).toBe(false);
    expect(viewless.longer(2, DEADTIME, 13_001)).toBe(true);
  });
});
