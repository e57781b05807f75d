/** A copy is reported as outdated only if DRBD's state shows that none of its volumes can be promoted. */
import { expect, test } from 'vitest';
import type { DrbdConnection, DrbdResource } from '#src/base/ports.ts';
import { createOutdater, type OutdaterDeps } from '#src/cluster/drbd/outdate.ts';
import { withStandAlone } from '#src/drbd/condition.ts';

const LOST: DrbdConnection = {
  name: 'n2',
  peerId: 1,
  state: 'Connecting',
  peerRole: 'Unknown',
  peerDisks: [],
};
const CONNECTED = { connections: [{ ...LOST, state: 'Connected' }] };
const TWO_PEERS = { connections: [LOST, { ...LOST, name: 'n3', peerId: 2 }] };
const CLOSING = { connections: [{ ...LOST, state: 'NetworkFailure' }] };
const PRIMARY = { role: 'Primary' };
const IDLE: DrbdResource = {
  name: 'r0',
  role: 'Secondary',
  suspended: [],
  disks: ['UpToDate'],
  connections: [LOST],
};

type State = Partial<DrbdResource>;
interface Case {
  readonly lost?: readonly string[];
  /** The change that follows the command. */
  readonly effect?: State;
  readonly failure?: string;
  readonly objection?: string;
  readonly isStalled?: true;
  readonly cannotStore?: true;
  /** DRBD does not respond after this many commands. */
  readonly hangsAfter?: number;
}

async function request(states: readonly State[], given: Case = {}) {
  const { lost = ['r0'], effect = { disks: ['Outdated'] }, failure, objection, hangsAfter } = given;
  const commands: string[] = [];
  const resources = states.map((state, index) => ({ ...IDLE, name: `r${index}`, ...state }));
  const drbd: OutdaterDeps['drbd'] = {
    freshOrClosing: async () =>
      commands.length === hangsAfter
        ? { problem: 'timeout' }
        : resources.map((one) => (commands.includes(one.name) ? { ...one, ...effect } : one)),
    async outdate(name) {
      commands.push(name);
      return failure === undefined ? undefined : { reason: failure };
    },
  };
  const { copies } = await createOutdater({
    drbd,
    objection: () => objection,
    isStalled: () => given.isStalled === true,
    bar: async () => given.cannotStore !== true,
  })({ resources: lost });
  return { reply: `${copies['r0']?.state}: ${copies['r0']?.why}`, commands };
}

test.each<[string, readonly State[], RegExp, Case?]>([
  ['is down', [], /^detached: .*down/],
  ['waits for its disk', [CLOSING], /^detached: .*stalled/],
  ['is on a slow disk', [{}], /^detached: .*stalled/, { isStalled: true }],
  ['waits for its disk, and for the ledger', [CLOSING], /^refused: .*ledger/, { cannotStore: true }],
  [
    'is stalled next to a stalled Primary',
    [CLOSING, { ...CLOSING, ...PRIMARY }],
    /^detached/,
    { lost: ['r0', 'r1'] },
  ],
  ['is stalled next to a working Primary', [CLOSING, PRIMARY], /^refused: .*r1/, { lost: ['r0', 'r1'] }],
  ['waits for its disk as Primary', [{ ...CLOSING, ...PRIMARY }], /^refused/],
  ['waits for its disk with newer data', [CLOSING], /^refused/, { objection: 'may have newer data' }],
  ['has no disk', [{ disks: ['Diskless', 'Failed'] }], /^detached: .*no disk/],
  ['cannot be promoted', [{ disks: ['Outdated', 'Inconsistent', 'Diskless'] }], /^outdated: .*Outdated/],
  ['is still connected', [CONNECTED], /^connected: .*loss/],
  ['is Primary', [PRIMARY], /^refused: .*Primary/],
  ['has two peers', [TWO_PEERS], /^refused: .*one peer/],
  ['is needed', [{}], /^refused: starting/, { objection: 'starting' }],
  ['cannot be queried', [{}], /^refused: .*timeout/, { hangsAfter: 0 }],
  ['was lost together with a Primary', [{}, PRIMARY], /^refused: .*r1/, { lost: ['r0', 'r1'] }],
  [
    'was lost together with a resource with two peers',
    [{}, TWO_PEERS],
    /^refused: .*r1/,
    { lost: ['r0', 'r1'] },
  ],
  [
    'is next to a suspended resource with two peers',
    [{}, { ...TWO_PEERS, ...PRIMARY, suspended: ['fencing'] }],
    /^refused: .*r1/,
  ],
])('no command is run for a copy that %s', async (_, states, reply, given = {}) => {
  expect(await request(states, given)).toEqual({ reply: expect.stringMatching(reply), commands: [] });
});

test.each<[string, readonly State[]]>([
  ['is UpToDate', [{}]],
  ['is Consistent and StandAlone', [{ disks: ['Consistent'], connections: withStandAlone([]) }]],
  ['has only one Outdated volume', [{ disks: ['Outdated', 'UpToDate'] }]],
  ['is next to resources that were not lost', [{}, PRIMARY, TWO_PEERS]],
])('a copy that %s is outdated', async (_, states) => {
  expect(await request(states)).toEqual({ reply: expect.stringMatching(/^outdated/), commands: ['r0'] });
});

test.each<[string, Case, RegExp]>([
  ['fails', { failure: 'I/O error' }, /^refused: .*I\/O error/],
  ['succeeds without any effect', { effect: {} }, /^connected/],
  ['affects only one volume', { effect: { disks: ['Outdated', 'UpToDate'] } }, /^connected/],
  ['follows a reconnection', { effect: CONNECTED }, /^connected/],
  ['is followed by a promotion', { effect: PRIMARY }, /^refused/],
  ['cannot be verified', { hangsAfter: 1 }, /^refused/],
])('a command that %s is no proof', async (_, given, reply) => {
  expect((await request([{}], given)).reply).toMatch(reply);
});

test('a request can name more copies than are outdated concurrently', async () => {
  const lost = ['r0', 'r1', 'r2', 'r3', 'r4', 'r5'];
  expect(
    (
      await request(
        lost.map(() => ({})),
        { lost },
      )
    ).commands,
  ).toEqual(lost);
});

test('an Outdated copy proves nothing about another resource', async () => {
  expect((await request([{ disks: ['Outdated'] }, {}], { lost: ['r0', 'r1'] })).commands).toEqual(['r1']);
});
