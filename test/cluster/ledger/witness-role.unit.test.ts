/** What a node may conclude about its peer from the record of the witness's role. */
import { expect, test } from 'vitest';
import {
  dependsOnWitness,
  hasHandedOver,
  isWaivable,
  isWitnessedPair,
  mayBeIndependent,
  mayBeWaived,
  mayRunIndependently,
  unopposedBoots,
  votesWithout,
  type WitnessRole,
  withNextVote,
  withoutForgottenWaiver,
  withoutInheritedRole,
  witnessRole,
} from '#src/cluster/ledger/witness-role.ts';
import type { Ledger, NodeStanding } from '#src/membership/types.ts';
import { boot, epoch, incarnation, ledgerOf, nodeEntry, record } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const ledger = (role: WitnessRole, peer: NodeStanding = 'member'): Ledger =>
  ledgerOf(record('witness-role', role), record('node:2', nodeEntry(peer, incarnation(2))));
const INDEPENDENT: WitnessRole = { optional: true, agreed: true, independent: [boot(2)] };
const VOTED: WitnessRole = { optional: true, lastVote: epoch(5) };

test.each([
  [[1, 1], 1, true],
  [[1, 1], 0, false],
  [[1, 1], 2, false],
  [[1, 2], 1, false],
  [[1, 1, 1], 1, false],
])('whether nodes with the votes %j and a witness with %i can be independent', (each, votes, isPair) => {
  const witness = votes === 0 ? undefined : { host: '192.0.2.1', port: 694, votes };
  const base = clusterConfig({ nodes: each.length, services: [], quorum: { twoNode: false, witness } });
  const config = { ...base, nodes: base.nodes.map((node, index) => ({ ...node, votes: each[index] ?? 0 })) };
  expect(isWitnessedPair(config)).toBe(isPair);
  expect([1, 2].map((lost) => votesWithout(config, ledger(INDEPENDENT), lost).twoNode)).toEqual([
    isPair,
    false,
  ]);
});

test.each<[string, WitnessRole, lastVote: number, mayBeIndependent: boolean, fencesItself: boolean]>([
  ['the witness is required', {}, 6, false, true],
  ['the witness confirms the last vote', VOTED, 5, false, true],
  ['the peer has had a later vote', VOTED, 6, false, false],
  ['the vote has moved to the next view of both nodes', { ...VOTED, nextVote: epoch(6) }, 6, false, true],
  ['the peer has had a vote after that view', { ...VOTED, nextVote: epoch(6) }, 7, false, false],
  ['only the next vote is recorded', { optional: true, nextVote: epoch(6) }, 6, true, false],
  ['no vote is recorded', { optional: true }, 5, true, false],
])('whether a timeout is a proof if %s', (_, role, vote, ...expected) => {
  const former = [
    { node: 1, epoch: epoch(5) },
    { node: 2, epoch: epoch(vote) },
  ];
  expect([mayBeIndependent(ledger(role), 2), dependsOnWitness(ledger(role), 2, former)]).toEqual(expected);
});

test.each<[NodeStanding, WitnessRole, hasHandedOver: boolean, mayRun: boolean]>([
  ['left', VOTED, true, false],
  ['left', INDEPENDENT, false, false],
  ['fenced', INDEPENDENT, false, false],
  ['lost', INDEPENDENT, false, true],
  ['lost', { ...INDEPENDENT, independent: [boot(9)] }, false, false],
])('a peer that is recorded as %s with %j', (standing, role, ...expected) => {
  const stored = ledger(role, standing);
  expect([hasHandedOver(stored, 2), mayRunIndependently(stored, 2)]).toEqual(expected);
});

test.each<[WitnessRole, mayBeWaived: boolean, unopposed: readonly string[]]>([
  [{}, false, []],
  [{ waivable: true, confirmedIn: ['old'] }, true, []],
  [{ waivable: true, confirmedIn: ['old', 'new'] }, false, ['old', 'new']],
])('a new boot with %j', (role, ...expected) => {
  expect([mayBeWaived(role, 'new'), unopposedBoots(ledger(role), 'new')]).toEqual(expected);
});

test('an empty ledger has no independent node', () => {
  expect([mayBeIndependent(ledgerOf(), 2), mayRunIndependently(ledgerOf(), 2)]).toEqual([false, false]);
});

const UNKNOWN: WitnessRole = { optional: true, waivable: true };

test.each<[string, object, WitnessRole, boolean]>([
  ['does not allow for a waiver', VOTED, VOTED, false],
  ['has an invalid detail', { waivable: true, unplugged: 'n2' }, { waivable: true }, true],
  ['has an invalid list of boots', { ...VOTED, independent: 'a' }, UNKNOWN, false],
  [
    'has an invalid vote',
    { lastVote: 5, independent: ['a'], unplugged: 2 },
    { ...UNKNOWN, independent: ['a'], unplugged: 2 },
    false,
  ],
])('how a record that %s is read, and whether it permits a waiver', (_, value, ...expected) => {
  const stored = ledger({ ...value });
  expect([witnessRole(stored), isWaivable(stored)]).toEqual(expected);
});

const CONFIRMED: WitnessRole = { ...VOTED, confirmedIn: [boot(1), boot(2)] };

test.each<[string, readonly WitnessRole[], boolean]>([
  ['both nodes rely on the same vote', [CONFIRMED, CONFIRMED], true],
  ['one node is alone', [CONFIRMED], false],
  ['the records differ', [CONFIRMED, INDEPENDENT], false],
  ['a node is independent', Array(2).fill({ ...CONFIRMED, ...INDEPENDENT }), false],
  ['a node has rebooted', Array(2).fill({ ...VOTED, confirmedIn: [boot(1)] }), false],
])('whether the vote of a new view is accepted in advance if %s', (_, roles, isAccepted) => {
  const members = roles.map((role, index) => ({
    member: { id: index + 1, incarnation: incarnation(index + 1) },
    ledger: ledger(role),
  }));
  expect(withNextVote(epoch(6), members)).toEqual(
    isAccepted ? { ...CONFIRMED, nextVote: epoch(6) } : undefined,
  );
});

test.each([
  [2, true],
  [3, false],
])('whether the last vote binds node %i if a third node may have missed the withdrawal', (node, isBound) => {
  const stored = ledger({ ...VOTED, pair: [1, 2], mayBeFollowed: true }, 'lost');
  const former = [1, 2].map((id) => ({ node: id, epoch: epoch(5) }));
  expect([dependsOnWitness(stored, node, former), mayBeIndependent(stored, node)]).toEqual([
    isBound,
    !isBound,
  ]);
});

const OUTDATED: WitnessRole = {
  ...VOTED,
  agreed: true,
  confirmedIn: [boot(2)],
  independent: [boot(1), boot(2)],
};
const REDUCED: WitnessRole = { optional: true, independent: [boot(1)] };

test.each<[string, voters: readonly Ledger[], WitnessRole]>([
  ['the voter has lost its ledger', [ledgerOf()], REDUCED],
  ['the voter has only joined another node without a vote since that loss', [ledger(REDUCED)], REDUCED],
  ['the voter has an earlier record', [ledger(INDEPENDENT)], OUTDATED],
  ['the voter required the witness', [ledger({ lastVote: epoch(1) })], OUTDATED],
  ['the other voter has its ledger', [ledgerOf(), ledger(OUTDATED)], OUTDATED],
  ['no voter is present', [], OUTDATED],
])('the role that a view takes from a node without a vote if %s', (_, ledgers, expected) => {
  const merged = ledger(OUTDATED);
  const voters = ledgers.map((one) => ({ ledger: one }));
  const result = withoutInheritedRole(merged, voters, [{ id: 2, incarnation: incarnation(2) }]);
  expect(result.get('witness-role')).toEqual({ ...merged.get('witness-role'), value: expected });
});

test.each<[object, object]>([
  [{ lastVote: 5 }, { independent: [boot(1)] }],
  [{ independent: 'a' }, {}],
])('a record with %j stays invalid if it comes from a node without a vote', (fault, change) => {
  const members = [{ id: 2, incarnation: incarnation(2) }];
  const result = withoutInheritedRole(ledger({ ...OUTDATED, ...fault }), [{ ledger: ledgerOf() }], members);
  expect(result.get('witness-role')?.value).toEqual({ ...OUTDATED, ...fault, ...change });
});

const WITHDRAWN: WitnessRole = { optional: true, survivors: [1] };
const WAIVED: WitnessRole = { ...WITHDRAWN, independent: [boot(1)] };

test.each<[string, id: number, own: Ledger, WitnessRole]>([
  ['the survivor has stored it', 1, ledger(WAIVED), WAIVED],
  ['a returning node has no ledger', 2, ledgerOf(), WAIVED],
  ['the survivor has lost its ledger', 1, ledgerOf(), WITHDRAWN],
  ['the survivor has been in a view since that loss', 1, ledger(WITHDRAWN), WITHDRAWN],
  ['the survivor knows only another waiver', 1, ledger({ ...WAIVED, survivors: [3] }), WITHDRAWN],
])('the waiver of a new view if %s', (_, id, own, expected) => {
  const merged = ledger(WAIVED);
  const result = withoutForgottenWaiver(merged, [
    { member: { id, incarnation: incarnation(id) }, ledger: own },
  ]);
  expect(result.get('witness-role')).toEqual({ ...merged.get('witness-role'), value: expected });
});

test.each([
  [[1, 2], true],
  [[1], false],
])('whether the survivors %j keep their waiver when the third returns without a ledger', (ids, isKept) => {
  const merged = ledger({ optional: true, survivors: [1, 2, 3], independent: [1, 2, 3].map(boot) });
  const members = [...ids, 3].map((id) => ({
    member: { id, incarnation: incarnation(id) },
    ledger: id === 3 ? ledgerOf() : merged,
  }));
  expect('independent' in witnessRole(withoutForgottenWaiver(merged, members))).toBe(isKept);
});
