/** `picket config restore` applies an earlier version under the next number, or restores the file of a node. */
import { expect, test } from 'vitest';
import type { ConfigPushResult } from '#src/api/types/config-results.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, isWhole, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { activeResources, follows, nextVersion, push, res } from '#test/cluster/support/configs.ts';
import type { World } from '#test/simulator/world-type.ts';

const PLAN = { nodes: 2, services: [{ name: 'web', resources: [res('ip'), res('httpd')] }] };

function restore(world: World, node: number, version: number): Promise<ConfigPushResult> {
  return asked(world, world.host(node).daemon?.config.restore({ version, who: 'root', why: '' }));
}

test('an earlier version is applied under the next number, from any node', async () => {
  const world = await runningCluster(PLAN);
  await push(world, 1, nextVersion(world.config, 2, []));
  await world.until('web is gone', () => follows(world, 2));
  expect(activeResources(world, ['service:web'])).toEqual({});
  expect(await restore(world, 2, 1)).toMatchObject({ ok: true, problems: [] });
  await world.until('web is back', () => follows(world, 3));
  expect(Object.values(activeResources(world, ['service:web']))).toEqual(['httpd=1 ip=1']);
  const [newest] = (await asked(world, world.host(1).daemon?.config.history())) ?? [];
  expect(newest).toMatchObject({ version: 3, by: 'root', why: 'version 1 restored' });
  for (const node of [1, 2]) expect(statusOf(world, node).warnings).toEqual([]);
});

test('a version that cannot be restored is rejected with the reason', async () => {
  const world = await runningCluster(PLAN);
  const refused = async (version: number): Promise<string> => {
    const { ok, message, problems } = await restore(world, 1, version);
    expect(ok).toBe(false);
    return [message, ...problems].join('\n');
  };
  expect(await refused(7)).toBe('node1 has no version 7; picket config history lists the available versions');
  expect(await refused(1)).toMatch(/^version 1 \(\w+\) is active; .*picket config restore --file/);
  await push(world, 1, { ...world.config, version: 2 });
  expect(await refused(1)).toMatch(/^version 2 \(\w+\) is active and is equivalent to version 1$/);
});

test('the suggested restore command stays correct when another version is applied', async () => {
  const world = await runningCluster(PLAN);
  const { disk } = world.host(2);
  const draft = nextVersion(world.config, 9, []);
  disk.put('/etc/picket/cluster.xml', Buffer.from(configText(draft)));
  world.host(2).killDaemon(100);
  await world.until('it is back', () => world.host(2).daemon !== undefined && isWhole(world));
  const step = statusOf(world, 2)
    .advice?.flatMap(({ steps }) => steps)
    .at(-1);
  expect(step).toEqual({ command: ['picket', 'config', 'restore', '--file'], on: 'node2' });

  const next = { ...world.config, version: 2 };
  expect(await push(world, 1, next)).toMatchObject({ ok: true });
  await world.until('the version is active', () => follows(world, 2));
  const restored = world.host(2).daemon?.config.restore({ file: true, who: 'root', why: '' });
  expect(await asked(world, restored)).toMatchObject({ ok: true });
  expect(Buffer.from(disk.files.get('/etc/picket/cluster.xml')?.now ?? []).toString()).toBe(configText(next));
  for (const node of [1, 2]) expect(statusOf(world, node)).toMatchObject({ configVersion: 2, warnings: [] });
});

test('a change that requires a restart is rejected by every node, with instructions', async () => {
  const world = await runningCluster(PLAN);
  const { config } = world;
  const heartbeat = { ...config.heartbeat, deadtime: config.heartbeat.deadtime + 1_000 };
  const next = { ...config, version: 2, heartbeat };
  for (const { id, disk } of world.hosts) {
    disk.put('/etc/picket/cluster.xml', Buffer.from(configText(next)));
    world.host(id).killDaemon(100);
    await world.until('it is back', () => world.host(id).daemon !== undefined && isWhole(world));
  }
  expect(await push(world, 1, next)).toMatchObject({ ok: true });
  const { ok, problems } = await restore(world, 1, 1);
  expect(ok).toBe(false);
  expect(problems).toEqual([
    expect.stringMatching(/^node1: <heartbeat> changed: .*picket config apply/),
    expect.stringMatching(/^node2: <heartbeat> changed: .*picket config apply/),
    'picket config show 1 > cluster.xml saves the file for picket config apply',
  ]);
  expect(statusOf(world, 2).configVersion).toBe(2);
});
