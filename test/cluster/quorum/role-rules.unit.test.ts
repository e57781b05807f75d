/** When one of two nodes becomes independent of the witness, and when it may rely on its peer's last vote. */
import { expect, test } from 'vitest';
import type { WitnessRole } from '#src/cluster/ledger/witness-role.ts';
import {
  type AloneFacts,
  isRenewal,
  neutralRole,
  roleAlone,
  roleTogether,
  type TogetherFacts,
} from '#src/cluster/quorum/role-rules.ts';
import { epoch } from '#test/membership/support/samples.ts';

const OPTIONAL: WitnessRole = { optional: true };
const AGREED: WitnessRole = { ...OPTIONAL, agreed: true };
const WAIVABLE: WitnessRole = { ...AGREED, waivable: true };
const VOTED: WitnessRole = { lastVote: epoch(5), confirmedIn: ['own', 'peer'] };

test.each<[WitnessRole, WitnessRole, WitnessRole]>([
  [{}, WAIVABLE, OPTIONAL],
  [WAIVABLE, {}, OPTIONAL],
  [AGREED, WAIVABLE, AGREED],
  [WAIVABLE, AGREED, AGREED],
  [{ ...WAIVABLE, ...VOTED }, { ...WAIVABLE, independent: ['own'] }, WAIVABLE],
])('the record between %j and %j permits only what both do', (current, next, expected) => {
  expect(neutralRole(current, next)).toEqual(expected);
});

test.each<[string, Partial<TogetherFacts>, WitnessRole]>([
  ['the vote', {}, { ...AGREED, ...VOTED }],
  ['support for waivers', { isWaivable: true }, { ...WAIVABLE, ...VOTED }],
  ['no reply from the witness yet', { witness: 'unknown' }, AGREED],
  ['an unusable witness', { witness: 'unusable' }, { ...AGREED, independent: ['own', 'peer'] }],
  ['an absent third node', { mayBeFollowed: true }, { ...AGREED, ...VOTED, mayBeFollowed: true }],
  ['a departure', { remaining: 'own' }, { ...AGREED, independent: ['own'] }],
  ['an unusable witness that is required', { isOptional: false, witness: 'unusable' }, {}],
  ['a departure and a required witness', { isOptional: false, remaining: 'own' }, VOTED],
])('two nodes with %s', (_, facts, expected) => {
  const usual = { epoch: epoch(5), boots: ['own', 'peer'], isOptional: true, isWaivable: false };
  expect(roleTogether({ ...usual, witness: 'voted', ...facts })).toEqual(expected);
});

type Facts = Partial<Omit<AloneFacts, 'peer'> & Omit<AloneFacts['peer'], 'boot'>>;

function alone(
  current: WitnessRole,
  { standing = 'lost', survivesFence = false, ...facts }: Facts,
): WitnessRole {
  const peer = { standing, survivesFence, boot: 'peer' };
  return roleAlone(current, {
    boot: 'own',
    isOptional: true,
    peerVote: undefined,
    mayBeOutlived: false,
    peer,
    ...facts,
  });
}

test.each<[string, WitnessRole, Facts, readonly string[] | undefined]>([
  ['its peer is fenced', WAIVABLE, { standing: 'fenced' }, ['own']],
  ['its peer has left', AGREED, { standing: 'left' }, ['own']],
  ['its peer is only lost', AGREED, {}, undefined],
  ['its peer is held', AGREED, { standing: 'held' }, undefined],
  ['its peer has not agreed', OPTIONAL, { standing: 'fenced' }, undefined],
  ['the witness is required', AGREED, { standing: 'fenced', isOptional: false }, undefined],
  ['it is independent already', { ...AGREED, independent: ['own'] }, { standing: 'fenced' }, ['own']],
  [
    'it has rebooted often',
    { ...AGREED, independent: [...'12345678'] },
    { standing: 'fenced' },
    [...'2345678', 'own'],
  ],
])('the independent boots of a single node if %s', (_, current, facts, independent) => {
  expect(alone(current, facts)).toEqual({ ...current, independent });
});

test.each<[string, readonly string[], boolean | undefined, readonly string[] | undefined]>([
  ['is confirmed in a new boot', ['old'], false, ['old', 'own']],
  ['is confirmed once per boot', ['own'], false, ['own']],
  ['is confirmed for the last eight boots', [...'12345678'], false, [...'2345678', 'own']],
  ['is not confirmed while a waiver is being ruled out', ['old'], undefined, ['old']],
  ['is dropped if the peer may have continued without it', ['old'], true, undefined],
])('an unchanged vote of the peer %s', (_, before, mayBeOutlived, confirmedIn) => {
  const role = alone({ ...VOTED, confirmedIn: before }, { peerVote: epoch(5), mayBeOutlived });
  expect(role).toEqual(confirmedIn ? { lastVote: epoch(5), confirmedIn } : {});
});

test.each<[string, Facts, string, boolean]>([
  ['is lost', {}, 'own', false],
  ['is powered off', { standing: 'fenced' }, 'peer', true],
  ['may have survived its fence', { standing: 'fenced', survivesFence: true }, 'peer', false],
  ['left while it used the witness', { standing: 'left' }, 'own', true],
  ['left while it was independent', { standing: 'left' }, 'peer', false],
])('whether a later vote is trusted if the peer %s', (_, facts, boot, isTrusted) => {
  const independent = [boot];
  const role = alone({ ...VOTED, independent }, { peerVote: epoch(6), ...facts });
  expect(role).toEqual({ independent, ...(isTrusted && { lastVote: epoch(6), confirmedIn: ['own'] }) });
});

const FOLLOWED: WitnessRole = { ...AGREED, ...VOTED, mayBeFollowed: true };

test.each<[Facts, true | undefined]>([
  [{}, true],
  [{ standing: 'fenced', mayBeFollowed: true }, true],
  [{ standing: 'fenced' }, undefined],
])('whether a single node with %j keeps its doubt about a third node', (facts, expected) => {
  const { lastVote, mayBeFollowed } = alone(FOLLOWED, { peerVote: epoch(5), ...facts });
  expect([lastVote, mayBeFollowed]).toEqual([epoch(5), expected]);
});

test('the doubt about a third node ends only through the neutral record', () => {
  const current = { ...FOLLOWED, nextVote: epoch(6) };
  const next = [FOLLOWED, { ...AGREED, ...VOTED }, AGREED];
  expect(next.map((role) => isRenewal(current, role, epoch(6)))).toEqual([true, false, true]);
});
