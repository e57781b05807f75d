/** Two services that name one disk. The simulator fails any step in which both are active (S1). */
import { expect, test } from 'vitest';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { asked, prefers, runningCluster, statusOf } from '../support/cluster.ts';
import { nextVersion, push, res, svc } from '../support/configs.ts';

const domains = [prefers('at1', 1), prefers('at2', 2)].map((one) => ({ ...one, nofailback: true }));
const user = (name: string, node: number, more = {}, disk = 'lun0') => ({
  ...svc(name, { ...res(name), type: 'simguest', id: `simguest:${name}`, attributes: { disk } }),
  domain: `at${node}`,
  ...more,
});
const where = (world: World, name: string) => world.where(`service:${name}`);
const conflicts = (world: World, node: number) =>
  (statusOf(world, node).conditions ?? []).filter(({ code }) => code === 'disk.conflict');
const command = (world: World, verb: 'enable' | 'disable' | 'migrate', name: string, node?: string) =>
  asked(world, world.host(1).daemon?.service({ verb, service: `service:${name}`, ...(node && { node }) }));

/** The original runs on node 1, and the copy has been refused on node 2. */
async function afterRefusal(): Promise<World> {
  const services = [user('original', 1), user('copy', 2, { autostart: false })];
  const world = await runningCluster({ nodes: 2, domains, services });
  expect(await command(world, 'enable', 'copy')).toMatchObject({
    code: 'FAIL',
    message: expect.stringContaining('disk lun0 is in use by simguest:original on node1'),
  });
  return world;
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'exactly one of three concurrent starts succeeds (seed %i)',
  async (seed) => {
    const world = createWorld(seed, {
      nodes: 2,
      domains,
      services: [user('a', 2), user('b', 1), user('c', 2)],
    });
    world.powerOnAll();
    await world.run(40_000);
    expect(['a', 'b', 'c'].flatMap((name) => where(world, name))).toHaveLength(1);
  },
);

test('every node reports the conflict until the copy is disabled', async () => {
  const world = await afterRefusal();
  await world.run(5_000);
  for (const node of [1, 2]) expect(conflicts(world, node)).toMatchObject([{ resource: 'lun0' }]);
  await command(world, 'disable', 'copy');
  await world.run(5_000);
  for (const node of [1, 2]) expect(conflicts(world, node)).toEqual([]);
});

test('the original keeps its disk through a migration, daemon restarts and a failover', async () => {
  const world = await afterRefusal();
  expect((await command(world, 'migrate', 'original', 'node2')).code).toBe('SUCCESS');
  for (const { id } of world.hosts) {
    world.host(id).killDaemon();
    await world.run(20_000);
  }
  world.host(2).powerOff();
  await world.run(30_000);
  expect([where(world, 'original'), where(world, 'copy')]).toEqual([[1], []]);
});

test('the disk of a disabled service is free, and its owner must then wait', async () => {
  const world = await afterRefusal();
  await command(world, 'disable', 'original');
  expect((await command(world, 'enable', 'copy')).code).toBe('SUCCESS');
  expect((await command(world, 'enable', 'original')).message).toContain('in use by simguest:copy on node2');
});

test('no other node is tried, even after the first has left, until an operator names one', async () => {
  const world = await afterRefusal();
  void world.host(2).leave();
  await world.run(20_000);
  await command(world, 'disable', 'original');
  expect((await command(world, 'migrate', 'copy', 'node1')).code).not.toBe('SUCCESS');
  await world.run(15 * 60_000);
  expect((await command(world, 'enable', 'copy')).message).toContain('picket enable service:copy node1');
  // This is what clusvcadm -e sends.
  await asked(
    world,
    world.host(1).daemon?.service({ verb: 'enable', service: 'service:copy', prefer: 'node1' }),
  );
  expect(where(world, 'copy')).toEqual([]);
  expect((await command(world, 'enable', 'copy', 'node1')).code).toBe('SUCCESS');
});

test('another node is tried once the first has been fenced', async () => {
  const world = await afterRefusal();
  world.host(2).powerOff();
  await command(world, 'disable', 'original');
  await world.until('the copy runs', () => where(world, 'copy').length > 0, 120_000);
});

test('a configuration is refused only for a conflict that it introduces', async () => {
  const world = await afterRefusal();
  const withThird = (disk: string) =>
    nextVersion(world.config, 2, [...world.config.services, user('third', 2, {}, disk)]);
  const refused = await push(world, 1, withThird('lun0'));
  expect(refused.ok).toBe(false);
  expect(refused.problems.join('\n')).toContain('simguest:third: disk lun0 belongs to simguest:original');
  expect((await push(world, 1, withThird('lun1'))).ok).toBe(true);
});
