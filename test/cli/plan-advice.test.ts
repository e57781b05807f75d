/** The advice around a change must match what the command does and what the cluster already has. */
import { expect, test } from 'vitest';
import { previewLines } from '#src/apps/cli/rolling/preview-text.ts';
import { nextSteps } from '#src/apps/cli/setup/init-command.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test('a finding that does not stop the change is a warning', () => {
  const problem = { file: 'cluster.xml', line: 1, column: 2, severity: 'error', message: 'no copy' } as const;
  expect(
    previewLines({
      hosts: [{ node: 'n1', problems: [{ ...problem, path: '', hint: undefined }], reason: null }],
    }),
  ).toEqual(['n1: cluster.xml:1:2: warning: no copy']);
});

test('init suggests neither the stand-in nor a DRBD resource that a service uses', () => {
  const resources = [{ ...RESOURCE_DEFAULTS, type: 'drbd', name: 'web', id: 'drbd:web' }];
  const config = clusterConfig({ nodes: 2, services: [{ name: 'web', resources }] });
  const suggested = (drbd: readonly string[]): string =>
    nextSteps(
      { config, hosts: [{ name: 'node1', inventory: { drbd, guests: ['picket-stand-in'] } }] as never },
      [],
      false,
    ).join();
  expect(suggested(['web', 'db'])).toContain('--disk-drbd db');
  expect(suggested(['web'])).not.toMatch(/--disk-drbd|stand-in/);
});
