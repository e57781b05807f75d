/** The name of a version, which warnings request every few seconds while cluster.xml differs from it. */
import { expect, test } from 'vitest';
import { nameFor } from '#src/cluster/config/file.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test('the digest of a configuration is computed only once', () => {
  let times = 0;
  const config = { ...clusterConfig({ nodes: 2, services: [] }), toJSON: () => ++times };
  const version = { config, digest: 'd', text: '' } as unknown as Parameters<typeof nameFor>[0];
  expect(nameFor(version)).toEqual(nameFor(version));
  expect(times).toBe(1);
});
