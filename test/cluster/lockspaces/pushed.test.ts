/** A cluster file system that a new version of cluster.xml adds is mounted like any other. */
import { expect, test } from 'vitest';
import { runningCluster, serviceOn } from '#test/cluster/support/cluster.ts';
import { nextVersion, push, res, svc } from '#test/cluster/support/configs.ts';

test('the file system is mounted in the view in which it was added', async () => {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web', resources: [res('ip')] }] });
  const files = { ...res('images'), type: 'simfs', id: 'simfs:images' };
  const next = nextVersion(world.config, 2, [...world.config.services, svc('files', files)]);
  expect(await push(world, 2, next)).toMatchObject({ ok: true, problems: [] });
  expect(serviceOn(world, 1, 'service:files').state).toBe('started');
  expect(world.locks.wrong()).toBeUndefined();
});
