/** The configuration in a merge: versions only increase, and removed services are still accounted for. */
import { expect, test } from 'vitest';
import { type ConfigRecord, configRecord, withHighestConfig } from '#src/cluster/ledger/config-record.ts';
import { mergeView } from '#src/cluster/ledger/merge-view.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { retiredServices, withRetired } from '#src/cluster/ledger/retired.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { mergeLedgers } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const committed = (version: number, digest = `${version}`): ConfigRecord => {
  return { version, digest, at: 0, by: '', why: '', changing: [] };
};

const acceptance = (id: number, ledger: Ledger): Acceptance => {
  return { member: member(id), known: [], view: epoch(8), ledger, services: [] };
};

const stored = (value: ConfigRecord, at: { version: number }): Ledger =>
  ledgerOf(record('config', value, at));

test.each([
  [
    'the higher version, although the other partition has a higher stamp',
    committed(10),
    committed(9),
    1,
    5,
    '10',
  ],
  ['of two texts of one version the later', committed(10, 'a'), committed(10, 'b'), 1, 5, 'b'],
  ['of two records of one version the later', committed(10), committed(10), 5, 1, '10'],
])('%s is active', (_, one, other, first, second, digest) => {
  const sides = [
    acceptance(1, stored(one, { version: first })),
    acceptance(2, stored(other, { version: second })),
  ];
  const merged = mergeLedgers(sides.map(({ ledger }) => ledger));
  expect(configRecord(withHighestConfig(merged, sides))?.digest).toBe(digest);
});

test('without any record nothing changes', () => {
  const ledger = ledgerOf();
  expect(withHighestConfig(ledger, [acceptance(1, ledger)])).toBe(ledger);
});

test('a removed service whose owner was fenced can be forgotten', () => {
  const nodes = [1, 2].map((id) => record(`node:${id}`, nodeEntry('member', incarnation(id))));
  const ledger = ledgerOf(
    ...nodes,
    record('node:3', nodeEntry('fenced', incarnation(3))),
    record('service:old', entry('started', { owner: 3 })),
  );
  const acceptances = [acceptance(1, ledger), acceptance(2, ledger)];
  const members = acceptances.map((one) => one.member);
  const input = { epoch: epoch(9), members, acceptances, startUp: false };
  const merged = mergeView(input, mergeContext([]));
  expect(serviceEntry(merged, 'service:old')).toMatchObject({ owner: 0 });
});

test('the placeholder of a removed service never starts automatically and has no resources', () => {
  const config = clusterConfig({ nodes: 2, services: [{ name: 'web' }] });
  const ledger = ledgerOf(
    record('service:web', entry('started', { owner: 1 })),
    record('vm:old', entry('started', { owner: 2 })),
  );
  expect(retiredServices(config, ledger)).toEqual(['vm:old']);
  const all = withRetired(config, ledger).services;
  expect(all.slice(0, 1)).toEqual(config.services);
  expect(all[1]).toMatchObject({ id: 'vm:old', kind: 'vm', name: 'old', autostart: false, resources: [] });
  expect(withRetired(config, ledgerOf())).toBe(config);
});
