/** Whether a copy is current while its peer has no disk. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readSimulationConfig } from '#src/sim/scenario/config.ts';
import { createWorldFrom } from '#src/sim/world.ts';
import type { World } from '#src/sim/world-type.ts';
import { asked } from '#test/cluster/support/cluster.ts';

/** This service runs on node 2, and uses r1. */
const MAIL = 'service:mail';

async function cluster(): Promise<World> {
  const path = 'test/scenarios/clusters/two-node-drbd.xml';
  const world = createWorldFrom(readSimulationConfig(readFileSync(path, 'utf8'), path).config, 1);
  world.powerOnAll();
  await world.run(60_000);
  expect(world.where(MAIL)).toEqual([2]);
  return world;
}

async function play(world: World, ...actions: readonly Parameters<World['apply']>[0][]): Promise<void> {
  for (const action of actions) {
    world.apply(action);
    await world.run(60_000);
  }
}

async function storageReady(world: World): Promise<readonly (boolean | undefined)[]> {
  const { explanations } = (await asked(world, Promise.resolve(world.host(1).daemon?.explain(MAIL)))) ?? {};
  return world.hosts.map(
    ({ name }) => explanations?.[0]?.nodes.find(({ node }) => node === name)?.storageReady,
  );
}

test('storageReady depends only on the storage, and is absent for a node that is not a member', async () => {
  const world = await cluster();
  await play(
    world,
    { kind: 'operator', node: 1, verb: 'disable', service: MAIL },
    { kind: 'standby', node: 1, on: true, target: 1 },
  );
  expect(await storageReady(world)).toEqual([true, true]);
  await play(world, { kind: 'drbd-disk', resource: 'r1', node: 2, dead: true });
  expect(await storageReady(world)).toEqual([true, false]);
  world.power.setMode(2, 'fails');
  await play(world, { kind: 'power-off', node: 2 });
  expect(await storageReady(world)).toEqual([true, undefined]);
});
