/** The warnings about migrations in the plan of a reboot. */
import { expect, test } from 'vitest';
import { migrationRisks } from '#src/cluster/operations/reboot/plan.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test.each([
  [['node1'], ['vm:a'], ['node1 did not complete the test of its live migrations, so they may fail.']],
  [['node1'], [], []],
  [[], ['vm:a'], []],
])('%j did not respond to the test, and %j would migrate', (untested, migrate, warnings) => {
  const context = {
    untested,
    config: () => clusterConfig({ nodes: 2, services: [] }),
    ledger: () => new Map(),
    coordinator: { view: { members: [] } },
  };
  expect(migrationRisks(context as never, [{ node: 'node1', migrate, restart: [], stop: [] }])).toEqual(
    warnings,
  );
});
