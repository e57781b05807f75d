import { expect, test } from 'vitest';
import {
  hasOutlivedPeer,
  nextSurvival,
  type ObservedCopy,
  provenCopies,
  readSurvival,
  type Survival,
} from '#src/cluster/drbd/survival-rules.ts';
import type { WitnessRole } from '#src/cluster/ledger/witness-role.ts';

const VOTE = { number: 1, proposer: 1, incarnation: { boot: 'peer', count: 1 } };
const LATER = { ...VOTE, number: 2 };
const ROLE: WitnessRole = { optional: true, lastVote: VOTE, confirmedIn: ['old'] };
const CONFIRMED: WitnessRole = { ...ROLE, confirmedIn: ['old', 'new'] };
const RECORD: Survival = { vote: VOTE, boot: 'old', current: ['r0'] };
const UP_TO_DATE = {
  upToDate: true,
  inconsistent: false,
  writable: false,
  connected: false,
  synchronized: false,
  peers: 1,
};
const CONSISTENT = { ...UP_TO_DATE, upToDate: false };
const COPY: ObservedCopy = { name: 'r0', replica: UP_TO_DATE, isConnected: false, isStale: false };

test.each<[string, Partial<ObservedCopy>, boolean, boolean]>([
  ['UpToDate', {}, true, true],
  ['Consistent', { replica: CONSISTENT }, false, true],
  ['down', { replica: undefined }, false, true],
  ['connected', { isConnected: true }, false, false],
  ['connected without a disk', { replica: undefined, isConnected: true }, false, false],
  ['Outdated', { replica: { ...CONSISTENT, outdated: true } }, false, false],
  ['Inconsistent', { replica: { ...CONSISTENT, inconsistent: true } }, false, false],
  ['one of three', { replica: { ...UP_TO_DATE, peers: 2 } }, false, false],
  ['stale by the ledger', { isStale: true }, false, false],
])('whether a copy that is %s is recorded as current, and stays recorded', (_, copy, isAdded, isKept) => {
  const facts = { role: ROLE, boot: 'old', peer: 'gone', copies: () => [{ ...COPY, ...copy }] } as const;
  expect(nextSurvival(undefined, facts)?.current.includes('r0')).toBe(isAdded);
  expect(nextSurvival(RECORD, facts)?.current.includes('r0')).toBe(isKept);
});

test('the record survives a daemon restart, but not the return of the peer', () => {
  const facts = { role: ROLE, boot: 'old', copies: () => [COPY] };
  expect(nextSurvival(RECORD, { ...facts, peer: 'unknown' })).toEqual(RECORD);
  expect(nextSurvival(RECORD, { ...facts, peer: 'present' })).toBeUndefined();
});

test('a node that boots alone has not outlived its peer', () => {
  const record = nextSurvival(undefined, { role: ROLE, boot: 'new', peer: 'gone', copies: () => [COPY] });
  expect(hasOutlivedPeer(record, ROLE)).toBe(false);
  expect(hasOutlivedPeer(RECORD, ROLE)).toBe(true);
});

test.each<[string, WitnessRole, typeof VOTE | undefined, readonly string[]]>([
  ['the witness confirms the vote', CONFIRMED, VOTE, ['r0']],
  ['the peer has had a later vote', CONFIRMED, LATER, []],
  ['that later vote has been recorded', { ...CONFIRMED, lastVote: LATER }, LATER, []],
  ['the witness has no record', CONFIRMED, undefined, []],
  ['the peer may be independent', { optional: true }, VOTE, []],
  ['the peer was independent until its fence', { ...ROLE, confirmedIn: ['new'] }, VOTE, []],
])('the proven copies if %s', (_, role, peerVote, expected) => {
  expect(provenCopies(RECORD, { role, boot: 'new' }, peerVote)).toEqual(expected);
});

test.each([
  ['gone', 'old', RECORD],
  ['unknown', 'old', undefined],
  ['gone', 'new', undefined],
] as const)('the first record if the peer is %s in the %s boot', (peer, boot, expected) => {
  const copies = () => [COPY, { ...COPY, name: 'r1', isStale: true }];
  expect(nextSurvival(undefined, { role: ROLE, boot, peer, copies })).toEqual(expected);
});

test.each<[unknown, boolean]>([
  [RECORD, true],
  [{ ...RECORD, current: [], color: 'red' }, true],
  [undefined, false],
  [null, false],
  [{ ...RECORD, current: 'r01' }, false],
  [{ ...RECORD, vote: undefined }, false],
  [{ ...RECORD, boot: 1 }, false],
])('the stored record %j is used: %s', (survival, isUsed) => {
  expect(readSurvival({ survival })).toBe(isUsed ? survival : undefined);
});
