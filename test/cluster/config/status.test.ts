/** The status of services to which cluster.xml has not been applied yet. */

import { expect, test } from 'vitest';
import { configWaits } from '#src/cluster/config/status.ts';
import { CONFIG_KEY } from '#src/cluster/ledger/config-record.ts';
import { asWait } from '#src/conditions/catalog.ts';
import { ledgerOf, nodeEntry, record } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test.each([
  ['member', 'process:old stopped'],
  ['lost', 'node2 is confirmed off'],
] as const)('with a %s node2 a change ends when: %s', (standing, ends) => {
  const changing = [{ service: 'service:web', what: 'changed', stops: ['process:old'] }];
  const value = { version: 2, digest: 'd', at: 5, by: 'me', why: '', changing };
  const ledger = ledgerOf(record(CONFIG_KEY, value), record('node:2', nodeEntry(standing)));
  const config = clusterConfig({ nodes: 2, services: [{ name: 'web' }] });
  expect(configWaits(ledger, config).map(asWait)).toMatchObject([
    { what: 'service:web is changed by cluster.xml version 2', ends },
  ]);
});
