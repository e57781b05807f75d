/** The replication cable fails while both nodes are Primary for a live migration. The simulator checks S1, S5 and S6. */
import { expect, onTestFinished, test } from 'vitest';
import type { Action } from '#test/simulator/actions/action.ts';
import type { Manner } from '#test/simulator/guests.ts';
import { CABLE, NODES, pairXml, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const owners = (world: World) => world.config.services.flatMap(({ id }) => world.where(id));

/** Each node runs one guest. After an ordinary failure of its migration, that guest would be relocated. */
async function startedPair(): Promise<World> {
  const xml = pairXml(RECOMMENDED).replaceAll('<simguest ', '<simguest migrate="fallback" ');
  const world = createWorldFrom(readSimulationConfig(xml, 'cluster.xml').config, 1);
  onTestFinished(() => world.end());
  world.drbd.setLossTime(2_500);
  world.powerOnAll();
  await world.run(20_000);
  for (const target of NODES)
    world.apply({ kind: 'operator', node: 1, verb: 'migrate', service: `service:guest${target}`, target });
  await world.run(15_000);
  expect(owners(world)).toEqual([1, 2]);
  return world;
}

function migrate(world: World, node: number, manner: Manner): void {
  const service = `service:guest${node}`;
  world.apply({ kind: 'behave', service, node, operation: 'migrate', manner });
  world.apply({ kind: 'operator', node, verb: 'migrate', service, target: 3 - node });
}

function setCable(world: World, mode: 'up' | 'no-carrier'): void {
  for (const node of NODES) world.apply({ kind: 'interface', node, link: CABLE, mode });
}

async function allWrite(world: World, within: number): Promise<void> {
  const before = world.drbd.devices.map(({ written }) => written);
  const isWriting = () => world.drbd.devices.every(({ written }, index) => written > (before[index] ?? 0));
  await world.until('all guests write', isWriting, within);
}

test.each([[[1]], [[2]], [[1, 2]]])(
  'migrations from the nodes %j are aborted without a fence',
  async (sources) => {
    const world = await startedPair();
    for (const node of sources) migrate(world, node, 'slow');
    await world.run(2_000);
    setCable(world, 'no-carrier');
    await allWrite(world, 10_000);
    await world.run(30_000);
    expect(owners(world)).toEqual([1, 2]);
    expect(world.events.map(({ text }) => text)).toContainEqual(
      expect.stringMatching(/migration to node\d aborted/),
    );
    await world.repair();
    expect(world.power.powerCommands).toEqual([]);
    expect(world.services.starts).toHaveLength(2);
  },
);

test.each([3_000, 4_000, 5_000, 6_000, 8_000])(
  'a cable that returns after %i ms reboots nothing',
  async (ms) => {
    const world = await startedPair();
    migrate(world, 1, 'slow');
    await world.run(2_000);
    setCable(world, 'no-carrier');
    await world.run(ms);
    setCable(world, 'up');
    await allWrite(world, 10_000);
    await world.run(45_000);
    expect(world.drbd.wrong()).toBeUndefined();
    expect(world.power.powerCommands).toEqual([]);
    expect(world.services.starts).toHaveLength(2);
  },
);

test.each<[string, Action]>([
  [
    'stop its copy',
    { kind: 'behave', service: 'service:guest1', node: 2, operation: 'stop', manner: 'hang' },
  ],
  ['outdate its disk', { kind: 'drbd-outdate', node: 2, fails: true }],
])('the target is fenced if it cannot %s', async (_, fault) => {
  const world = await startedPair();
  world.apply(fault);
  migrate(world, 1, 'slow');
  await world.run(2_000);
  setCable(world, 'no-carrier');
  await allWrite(world, 40_000);
  expect(world.power.powerCommands).toContain('off node2');
});

test('a guest that already runs on the target is not discarded', async () => {
  const world = await startedPair();
  migrate(world, 1, 'post-copy');
  await world.until('the switch to post-copy', () => owners(world)[0] === 2, 10_000);
  setCable(world, 'no-carrier');
  await world.run(14_000);
  expect(owners(world)).toEqual([2, 2]);
  await allWrite(world, 90_000);
});
