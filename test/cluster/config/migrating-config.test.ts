/** A guest that is migrating keeps its old configuration, and a new cluster.xml version is applied to it afterward. */
import { expect, test } from 'vitest';
import type { ResourceConfig } from '#src/config/model.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { activeResources, follows, nextVersion, push, res } from '#test/cluster/support/configs.ts';
import type { World } from '#test/simulator/world-type.ts';

const ID = 'service:guest';
const as = (value: string): ResourceConfig => ({
  ...res('guest', value),
  type: 'simguest',
  id: 'simguest:guest',
});
const guest = { name: 'guest', domain: 'first', resources: [as('1')] };
const PLAN = {
  nodes: 2,
  maxParallel: 1,
  domains: [prefers('first', 1, 2), prefers('second', 2, 1)],
  services: [guest, { name: 'other', domain: 'second', resources: [res('other')] }],
};

function migrate(world: World) {
  return world.host(1).daemon?.service({ verb: 'migrate', service: ID, node: 'node2' });
}

function changed(world: World) {
  const services = world.config.services.map((one) =>
    one.id === ID ? { ...one, resources: [as('2')] } : one,
  );
  return nextVersion(world.config, 2, services);
}

test('the version is applied while the target is still waiting to prepare', async () => {
  const world = await runningCluster(PLAN);
  world.services.behave('service:other', 2, { start: 'slow' });
  void world.host(1).daemon?.service({ verb: 'restart', service: 'other' });
  await world.until('node 2 is busy', () => serviceOn(world, 1, 'service:other').state === 'starting');
  const done = migrate(world);
  await world.until('it migrates', () => serviceOn(world, 1, ID).state === 'migrating');
  await world.run(100);
  void push(world, 1, changed(world));
  expect(await asked(world, done)).toMatchObject({ code: 'SUCCESS' });
  await world.until('all follow', () => follows(world, 2));
  expect(activeResources(world, [ID])).toEqual({ 'service:guest@2': 'guest=2' });
});

test('a guest migrates only after the active version has been applied to it', async () => {
  const world = await runningCluster(PLAN);
  world.services.behave(ID, 1, { stop: 'slow' });
  void push(world, 1, changed(world));
  await world.until('it is being changed', () => statusOf(world, 1).configVersion === 2);
  expect(await asked(world, migrate(world))).toMatchObject({ code: 'SUCCESS' });
  expect(activeResources(world, [ID])).toEqual({ 'service:guest@2': 'guest=2' });
  expect(world.services.starts.filter((one) => one.startsWith(ID))).toEqual([`${ID}@1`, `${ID}@1`]);
});
