/** Which DRBD copy may be used, by the records of both nodes. */
import { expect, test } from 'vitest';
import {
  afterAbsence,
  type Copies,
  choose,
  created,
  isAhead,
  observe,
  observeDown,
  pendingMark,
  splitBrain,
  whyOvertaken,
  whyStale,
} from '#src/cluster/drbd/copy-rules.ts';
import type { CopyRecord } from '#src/cluster/ledger/drbd-records.ts';
import type { ReplicaState } from '#src/config/agent.ts';

const DISCONNECTED: ReplicaState = {
  upToDate: true,
  inconsistent: false,
  writable: false,
  connected: false,
  synchronized: false,
  peers: 1,
};
const IN_SYNC: ReplicaState = { ...DISCONNECTED, connected: true, synchronized: true };
const CLEAN: CopyRecord = { boot: 'now', verified: true };
const USED_ALONE: CopyRecord = { ...CLEAN, diverged: { since: 1 } };
const CHOSEN: CopyRecord = { ...CLEAN, diverged: { since: 2, chosenBy: 'root' } };

function copies(own: CopyRecord | undefined, peer: CopyRecord | undefined, isMember = true): Copies {
  return {
    resource: 'r0',
    boot: 'now',
    own: { node: 'n1', record: own, memberBoot: 'now' },
    peers: [{ node: 'n2', record: peer, memberBoot: isMember ? 'now' : undefined }],
  };
}

function after(before: Copies, state: ReplicaState): Copies {
  return { ...before, own: { ...before.own, record: observe(before, state, 9) } };
}

test('a copy that was in sync takes over from a dead peer', () => {
  expect(whyStale(after(copies(CLEAN, CLEAN, false), DISCONNECTED))).toBeUndefined();
});

test('a disconnected copy is not used after the peer has used its own, even without a decision', () => {
  expect(whyStale(after(copies(CLEAN, USED_ALONE), DISCONNECTED))).toContain('n2 has used its copy alone');
});

test('after a boot, a copy is used only once the peer has reported on its own copy in its current boot', () => {
  const booted = { ...USED_ALONE, boot: 'earlier' };
  const stale = (peer: CopyRecord | undefined, isMember: boolean): string | undefined =>
    whyStale(after(copies(booted, peer, isMember), DISCONNECTED));
  expect(stale(CLEAN, false)).toContain('picket drbd use-data r0 n1');
  expect(stale({ ...CLEAN, boot: 'earlier' }, true)).toContain('may be outdated');
  expect(stale(undefined, true)).toContain('may be outdated');
  expect(stale(CLEAN, true)).toBeUndefined();
});

test('use-data is not suggested for a move, whose source is running', () => {
  for (const stale of [copies(CLEAN, USED_ALONE), copies(undefined, undefined)])
    expect(whyStale(stale, 'move')).toMatch(/^the local copy of DRBD r0 [^;]*; DRBD must connect first$/);
});

test('a resync lifts the restriction, even if the peer dies before it has cleared its own mark', () => {
  const resynced = after(copies(USED_ALONE, CHOSEN), IN_SYNC);
  expect(whyStale(after(resynced, DISCONNECTED))).toBeUndefined();
});

test('a node that continues alone again replaces its superseded mark', () => {
  const record = observe(
    copies(CHOSEN, { ...CLEAN, supersedes: [2] }),
    { ...DISCONNECTED, writable: true },
    9,
  );
  expect(record.diverged).toEqual({ since: 9 });
});

test('a node that has lost its ledger still keeps the peer from using the other copy', () => {
  const record = observe(copies(undefined, USED_ALONE), DISCONNECTED, 9);
  expect(whyStale(copies(USED_ALONE, record))).toContain('needs a resync');
  // The lost record may have held a later decision than the peer's.
  expect(whyStale(copies(CHOSEN, record))).toContain('needs a resync');
});

test('a decision replaces a known earlier one, whatever the clocks show', () => {
  const record = choose(copies(USED_ALONE, CHOSEN, false), 'root', 0);
  expect(whyStale(copies(record, CHOSEN))).toBeUndefined();
  expect(whyStale(copies(CHOSEN, record))).toContain('an operator chose the copy on n2');
});

test('the commands for a split brain discard the copy that was not chosen', () => {
  const discarding = (all: Copies): readonly (string | undefined)[] | undefined =>
    splitBrain(all)
      ?.steps.filter(({ command }) => command.includes('--discard-my-data'))
      .map(({ on }) => on);
  expect(discarding(copies(USED_ALONE, CHOSEN))).toEqual(['n1']);
  expect(discarding(copies(CHOSEN, USED_ALONE))).toEqual(['n2']);
  expect(discarding(copies(USED_ALONE, USED_ALONE))).toEqual([]);
  expect(discarding(copies(CHOSEN, CLEAN))).toBeUndefined();
});

const DISKLESS_PEER: ReplicaState = { ...DISCONNECTED, connected: true, disklessPeer: 'Secondary' };

test('a copy that a diskless peer made UpToDate is not used or marked as diverged, even after they disconnect', () => {
  for (const own of [undefined, CLEAN, { ...CLEAN, boot: 'earlier' }])
    for (const peer of [undefined, CLEAN, USED_ALONE]) {
      const record = observe(copies(own, peer), DISKLESS_PEER, 9, { ...DISCONNECTED, upToDate: false });
      const connected = copies(observe(copies(record, peer), DISKLESS_PEER, 9, DISKLESS_PEER), peer);
      for (const all of [connected, after(connected, DISCONNECTED)]) {
        expect(whyStale(all)).toContain('picket node rebuild n2 --accept-outdated r0');
        expect(all.own.record?.diverged).toBeUndefined();
      }
    }
});

test('an Outdated copy is not used if it became UpToDate during a connection that was not observed', () => {
  const outdated = after(copies(CLEAN, CLEAN), { ...DISCONNECTED, upToDate: false, outdated: true });
  expect(whyStale(after(outdated, DISCONNECTED))).toContain('may be outdated');
  expect(whyStale(after(outdated, IN_SYNC))).toBeUndefined();
});

test('after a boot, a copy that was used alone needs the current record of its diskless peer', () => {
  const booted = { ...USED_ALONE, boot: 'earlier' };
  expect(whyStale(after(copies(booted, CLEAN, false), DISKLESS_PEER))).toContain('may be outdated');
  expect(whyStale(after(copies(booted, CLEAN), DISKLESS_PEER))).toBeUndefined();
});

test('a split brain first suggests picket drbd resolve, which names a copy only after a decision', () => {
  const first = (all: Copies): string | undefined => splitBrain(all)?.steps[0]?.command.join(' ');
  expect(first(copies(USED_ALONE, CHOSEN))).toBe('picket drbd resolve r0 --discard n1');
  expect(first(copies(USED_ALONE, USED_ALONE))).toBe('picket drbd resolve r0');
});

test('two copies that are in sync prove nothing about a third one whose disk is not attached', () => {
  const three = (third: CopyRecord): Copies => {
    const two = copies({ ...CLEAN, boot: 'earlier' }, CLEAN);
    return { ...two, peers: [...two.peers, { node: 'n3', record: third, memberBoot: 'now' }] };
  };
  const state: ReplicaState = { ...IN_SYNC, peers: 2, disklessPeer: 'Secondary' };
  expect(whyStale(after(three(CHOSEN), state))).toContain('an operator chose the copy on n3');
  expect(whyStale(after(three({ ...CLEAN, boot: 'earlier' }), state))).toContain('may be outdated');
  expect(whyStale(after(three(CLEAN), state))).toBeUndefined();
  expect(whyStale(after(three(CHOSEN), { ...state, disklessPeer: 'Primary' }))).toBeUndefined();
});

const BOOTED: CopyRecord = { ...CLEAN, boot: 'earlier' };
const UNVERIFIED = { verified: false, verifiedIn: 'earlier' };
const DOUBTFUL: CopyRecord = { ...CLEAN, needsComparison: true };
const PENDING: CopyRecord = { ...CLEAN, diverged: { since: 1, isPending: true } };
const MARKED = { diverged: { since: 9 } };
const CONSISTENT = { upToDate: false };
const createdWithout = (missingOn: string): CopyRecord => ({
  ...CLEAN,
  diverged: { since: 2, chosenBy: 'root', missingOn },
});
const alone = (own: CopyRecord | undefined): Copies => copies(own, CLEAN, false);

test.each<[string, Copies, Partial<ReplicaState>, Partial<CopyRecord>]>([
  ['is idle', alone(CLEAN), {}, {}],
  ['is written alone', alone(CLEAN), { writable: true }, MARKED],
  ['is written after a boot', alone(BOOTED), { writable: true }, MARKED],
  ['is UpToDate after a boot', alone(BOOTED), {}, { ...UNVERIFIED, ...MARKED }],
  ['is Consistent after a boot', alone(BOOTED), CONSISTENT, UNVERIFIED],
  [
    'is unopposed since its verification',
    { ...alone({ boot: 'between', ...UNVERIFIED }), unopposedSince: ['earlier'] },
    CONSISTENT,
    {},
  ],
  [
    'is unopposed only since a later boot',
    { ...alone(BOOTED), unopposedSince: ['between'] },
    CONSISTENT,
    UNVERIFIED,
  ],
  [
    'is a resync target',
    alone({ ...USED_ALONE, ...DOUBTFUL, ...BOOTED }),
    { upToDate: false, inconsistent: true, connected: true },
    {},
  ],
  ['is in sync', copies(DOUBTFUL, USED_ALONE), IN_SYNC, { supersedes: [1] }],
  ['is in sync with a peer that is about to continue alone', copies(CLEAN, PENDING), IN_SYNC, {}],
  ['is in sync with one of two peers', alone(DOUBTFUL), { synchronized: true, writable: true, peers: 2 }, {}],
  ['is in sync with a peer that has no record', copies(CLEAN, undefined), IN_SYNC, {}],
  ['is about to continue alone', alone(PENDING), {}, PENDING],
  ['has continued alone', alone(PENDING), { writable: true }, USED_ALONE],
  ['stayed UpToDate when its peer lost its disk', alone(CLEAN), DISKLESS_PEER, MARKED],
  ['serves a diskless Primary', alone(DOUBTFUL), { connected: true, disklessPeer: 'Primary' }, MARKED],
  ['has a diskless peer that is ahead', copies(CLEAN, USED_ALONE), DISKLESS_PEER, DOUBTFUL],
  ['is UpToDate for an unknown reason', alone(CLEAN), { unproven: true }, DOUBTFUL],
  ['is UpToDate because it was chosen', alone(CHOSEN), { unproven: true }, CHOSEN],
  ['belongs to an earlier resource', copies(BOOTED, createdWithout('n1')), {}, {}],
])('the record of a copy that %s', (_, before, state, expected) => {
  expect(observe(before, { ...DISCONNECTED, ...state }, 9, IN_SYNC)).toEqual({ ...CLEAN, ...expected });
});

test.each<[string, CopyRecord, isAhead: boolean, pending: object, afterAbsence: CopyRecord]>([
  ['was in sync', CLEAN, false, { since: 9 }, DOUBTFUL],
  ['was in sync in an earlier boot', BOOTED, false, { since: 9 }, BOOTED],
  ['was used alone', USED_ALONE, true, { since: 9 }, USED_ALONE],
  ['was chosen', CHOSEN, true, { since: 2, chosenBy: 'root' }, CHOSEN],
])('the marks of a copy that %s', (_, own, ahead, pending, returned) => {
  expect(isAhead(alone(own))).toBe(ahead);
  expect(pendingMark(alone(own), 9)).toEqual({ ...pending, isPending: true });
  expect(afterAbsence(own, 'now')).toEqual(returned);
});

test.each([
  ['has no mark', CLEAN, true, false],
  ['has a mark as a precaution', USED_ALONE, false, false],
  ['has continued after a fence', USED_ALONE, true, true],
  ['was chosen', CHOSEN, false, true],
])('whether a suspended Primary is overtaken by a peer that %s', (_, peer, hasSurvivedFence, isOvertaken) => {
  expect(whyOvertaken(copies(CLEAN, peer), hasSurvivedFence) !== undefined).toBe(isOvertaken);
});

test('a resource that was created alone supersedes old marks, and a choice keeps its peer marked as missing', () => {
  expect(created(copies(undefined, USED_ALONE), 'root', 2, 'n2')).toEqual({
    ...createdWithout('n2'),
    supersedes: [1],
  });
  expect(choose(alone(CLEAN), 'root', 2)).toEqual(CHOSEN);
  expect(choose(alone(createdWithout('n2')), 'root', 2)).toEqual(createdWithout('n2'));
  expect(splitBrain(copies(createdWithout('n2'), USED_ALONE))).toBeUndefined();
});

test.each([
  ['never had a copy', copies(undefined, createdWithout('n1')), { boot: 'now', verified: false }],
  ['has a mark of its own', copies(CHOSEN, createdWithout('n1')), undefined],
  ['has a copy', copies(CLEAN, CLEAN), undefined],
])('the record while the resource is down on a node that %s', (_, all, expected) => {
  expect(observeDown(all)).toEqual(expected);
});

const withOfflineThird = (two: Copies, record?: CopyRecord): Copies => ({
  ...two,
  peers: [...two.peers, { node: 'n3', record, memberBoot: undefined }],
});

test.each<[string, Copies, RegExp]>([
  ['was never replicated', copies(CLEAN, createdWithout('n1')), /while n1 was offline$/],
  ['is behind an offline peer', copies(CLEAN, USED_ALONE, false), /if n2 .* use-data r0 n1$/],
  ['is behind a member', withOfflineThird(copies(CLEAN, USED_ALONE), CLEAN), /connect first$/],
  ['is unverified', copies(BOOTED, undefined, false), /if the peer .* use-data r0 n1$/],
  ['was not compared with an offline peer', alone(DOUBTFUL), /disk of n2; .* on n2; .* use-data r0 n1$/],
  ['was not compared with a member', withOfflineThird(copies(DOUBTFUL, CLEAN)), /n2 --accept-outdated r0$/],
  [
    'was not compared with two peers',
    withOfflineThird(copies(DOUBTFUL, CLEAN), CLEAN),
    /of the peer; .* on the peer; .* PEER .* use-data r0 n1$/,
  ],
])('the remedy for a copy that %s, which never discards data for a move', (_, all, remedy) => {
  expect(whyStale(all)).toMatch(remedy);
  expect(whyStale(all, 'move')).toMatch(/(connect first|was offline)$/);
});

test('both members describe a split brain identically, and an offline node has none', () => {
  const all = copies(USED_ALONE, CHOSEN);
  expect(splitBrain(all)?.text).toMatch(/n1 has used .* root chose .* n2 at 1970-01-01 00:00 UTC/);
  expect(splitBrain({ ...all, own: all.peers[0] ?? all.own, peers: [all.own] })).toEqual(splitBrain(all));
  expect(splitBrain(copies(USED_ALONE, CHOSEN, false))).toBeUndefined();
});

test('only a reading that follows a mark of the peer supersedes it', () => {
  const before = copies(CLEAN, USED_ALONE);
  expect(observe(before, IN_SYNC, 9, IN_SYNC).supersedes).toEqual(CLEAN.supersedes);
  expect(observe(before, { ...IN_SYNC }, 9, IN_SYNC).supersedes).toEqual([USED_ALONE.diverged?.since]);
});
