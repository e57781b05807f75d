import { expect, test } from 'vitest';
import {
  hasMissedUpgrade,
  nodesToUpgrade,
  UPGRADED_KEY,
  upgradedNodes,
} from '#src/cluster/ledger/upgrade.ts';
import { upgradeRefusal } from '#src/conditions/upgrade.ts';
import { nodeKey } from '#src/membership/ledger.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger } from '#src/membership/types.ts';
import { OWN_ABILITIES, THIS_RELEASE } from '#src/wire/abilities.ts';

const incarnation = { boot: 'boot', count: 1 };
const config = { nodes: [1, 2, 3].map((id) => ({ id, name: `n${id}` })) };
const stamp = { epoch: { number: 1, proposer: 1, incarnation }, version: 0 };

/** n1 and n2 have been members, and n3 has not. */
function ledgerWith(upgraded?: unknown): Ledger {
  const member = { standing: 'member', incarnation, since: 1, why: 'joined' };
  const values = { [nodeKey(1)]: member, [nodeKey(2)]: member, [UPGRADED_KEY]: upgraded };
  return new Map(Object.entries(values).map(([key, value]) => [key, { key, stamp, value }]));
}

const heard = (abilities: readonly number[]) => [{ id: 2, heartbeat: { abilities } } as unknown as PeerView];
const RELEASED = OWN_ABILITIES.filter((one) => one !== THIS_RELEASE);

test.each([
  ['a peer of the previous release', undefined, heard(RELEASED), ['n2']],
  ['an upgraded peer', undefined, heard(OWN_ABILITIES), []],
  ['a downgraded peer', [1, 2], heard(RELEASED), ['n2']],
  ['an offline peer that was not upgraded', [1], [], ['n2']],
  ['an offline peer in a ledger of the previous release', undefined, [], ['n2']],
  ['an offline peer that was upgraded', [1, 2], [], []],
  ['a damaged record', { 2: true }, [], ['n2']],
])('%s', (_, upgraded, peers, expected) => {
  expect(nodesToUpgrade({ self: 1, config, ledger: ledgerWith(upgraded), peers })).toEqual(expected);
});

test('a new view judges its members again, and remembers the absent nodes', () => {
  const members = [1, 2].map((id) => ({ id, incarnation }));
  expect(upgradedNodes(ledgerWith([2, 3]), members, (id) => id === 1)).toEqual([1, 3]);
});

test.each([
  ['a member of the view that completed the upgrade', 'member', 1, false],
  ['a node that was lost in that view', 'lost', 1, true],
  ['a node that was lost later', 'lost', 2, false],
  ['a fenced node', 'fenced', 1, false],
])('whether %s has missed the upgrade', (_, standing, number, expected) => {
  const key = nodeKey(2);
  const value = { standing, incarnation, since: 1, why: '' };
  const record = { key, value, stamp: { ...stamp, epoch: { ...stamp.epoch, number } } };
  const ledger = new Map(ledgerWith([1, 2])).set(key, record);
  expect(hasMissedUpgrade({ config, ledger }, 2)).toBe(expected);
});

test('the refusal names the nodes to upgrade', () => {
  expect(upgradeRefusal('This change', ['n2', 'n3'])).toMatch(/Upgrade n2, n3 first/);
  expect(upgradeRefusal('This change', [])).toBeUndefined();
});
