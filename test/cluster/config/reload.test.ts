/** `picket reload` while a service is slow to update: an operator waits for the rollout, but systemd does not. */
import { expect, test } from 'vitest';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { nextVersion, res } from '#test/cluster/support/configs.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Node 2 has a newer file, which removes a resource that is slow to stop. */
async function slowToFollow(): Promise<World> {
  const world = await runningCluster({
    nodes: 2,
    services: [{ name: 'web', resources: [res('ip'), res('httpd')] }],
  });
  for (const node of [1, 2]) world.services.behave('service:web', node, { stop: 'slow' }, 'httpd');
  const services = world.config.services.map((service) => ({ ...service, resources: [res('ip')] }));
  const next = configText(nextVersion(world.config, 2, services));
  world.host(2).disk.put('/etc/picket/cluster.xml', Buffer.from(next));
  return world;
}

const stillStops = (world: World): boolean =>
  [1, 2].some((node) => world.services.active('service:web', node).has('httpd'));

test('returns when the services are updated, or without a wait when the version is active', async () => {
  const tolerant = await slowToFollow();
  expect(await asked(tolerant, tolerant.host(2).daemon?.reload())).toMatchObject({ ok: true });
  expect(stillStops(tolerant)).toBe(false);

  const world = await slowToFollow();
  const result = await asked(world, world.host(2).daemon?.reload(false));
  expect(result).toMatchObject({
    ok: true,
    message: expect.stringMatching(/^version 2 \(\w+\) is active/),
  });
  expect(statusOf(world, 2).configVersion).toBe(2);
  expect(stillStops(world)).toBe(true);
  await world.until('it follows', () => !stillStops(world));
});

test('a rejected file is an error even without a wait', async () => {
  const world = await slowToFollow();
  const { heartbeat } = world.config;
  const next = {
    ...world.config,
    version: 2,
    heartbeat: { ...heartbeat, deadtime: heartbeat.deadtime + 1_000 },
  };
  world.host(2).disk.put('/etc/picket/cluster.xml', Buffer.from(configText(next)));
  const result = await asked(world, world.host(2).daemon?.reload(false));
  expect(result).toMatchObject({ ok: false, message: expect.stringContaining('was rejected') });
  expect(statusOf(world, 2).configVersion).toBe(1);
});
