/** `migrate` chooses a target if none is given, and takes the keep_together group along without stopping any of it. */
import { expect, test } from 'vitest';
import type { CommandResult, ServiceVerb } from '#src/api/types/commands.ts';
import { asked, prefers, runningCluster } from '#test/cluster/support/cluster.ts';
import { expectNoRestart, guest, places } from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const GUESTS = ['a', 'b', 'c'].map((name) => guest(name, { memory: '1024' }));

function group(members = GUESTS, more: Partial<ClusterPlan> = {}): Promise<World> {
  const services = members.map((one) => ({ keepTogether: 'shop', ...one }));
  return runningCluster({ nodes: 3, services, ...more });
}

function command(world: World, verb: ServiceVerb, service: string, node?: string): Promise<CommandResult> {
  return asked(world, world.host(2).daemon?.service({ verb, service, ...(node && { node }) }));
}

function breakMigration(world: World, name: string, node = 1): void {
  world.apply({ kind: 'behave', service: `service:${name}`, node, operation: 'migrate', manner: 'fail' });
}

test('the whole group has arrived when the command succeeds', async () => {
  const world = await group();
  world.apply({ kind: 'behave', service: 'service:c', node: 1, operation: 'migrate', manner: 'slow' });
  expect(await command(world, 'migrate', 'b', 'node3')).toMatchObject({
    code: 'SUCCESS',
    message: 'service:b is now running on node3, together with service:a, service:c',
  });
  expect(places(world)).toBe('3 3 3');
  expectNoRestart(world);
});

test('without a target, it chooses a node that can run the whole group', async () => {
  const domains = [{ ...prefers('odd', 1, 3), restricted: true }];
  const world = await group([guest('a'), { ...guest('b'), domain: 'odd' }], { domains });
  expect(await command(world, 'migrate', 'a', 'node2')).toMatchObject({ code: 'DEPEND' });
  expect(await command(world, 'migrate', 'a')).toMatchObject({ code: 'SUCCESS', owner: 'node3' });
  expect(places(world)).toBe('3 3');
});

test('without a target, it chooses the least loaded node', async () => {
  const world = await runningCluster({ nodes: 3, services: [guest('a'), guest('b')] });
  await command(world, 'migrate', 'a');
  expect(places(world)).toBe('3 2');
});

test.each(['node2', undefined])('it refuses a group that does not fit on %s', async (node) => {
  const world = await group(GUESTS, { nodes: 2, overcommit: 1 });
  world.memory.set(2, { capacityMiB: 2048 });
  await world.run(40_000);
  expect((await command(world, 'migrate', 'a', node)).message).toContain('not enough memory');
  expect(places(world)).toBe('1 1 1');
});

test('it refuses a group with a member that cannot migrate, and suggests a relocation', async () => {
  const world = await group([guest('a'), { name: 'db' }]);
  const { code, message } = await command(world, 'migrate', 'a', 'node2');
  expect(code).toBe('DEPEND');
  expect(message).toMatch(/service:db.* cannot migrate.*picket relocate service:a node2$/);
  expect(places(world)).toBe('1 1');
  await command(world, 'relocate', 'a', 'node2');
  await world.until('both have moved', () => places(world) === '2 2');
});

test('a frozen member prevents the migration, and a disabled one does not', async () => {
  const world = await group();
  await command(world, 'freeze', 'c');
  expect((await command(world, 'migrate', 'a', 'node2')).message).toMatch(/service:c.*frozen/);
  await command(world, 'thaw', 'c');
  await command(world, 'disable', 'c');
  expect(await command(world, 'migrate', 'c')).toMatchObject({ code: 'INVAL' });
  expect(await command(world, 'migrate', 'a', 'node2')).toMatchObject({ code: 'SUCCESS' });
  expect(places(world)).toBe('2 2 ');
});

test('it waits for a member that is restarting', async () => {
  const world = await group();
  void world.host(1).daemon?.service({ verb: 'restart', service: 'c' });
  expect(await command(world, 'migrate', 'a', 'node2')).toMatchObject({ code: 'SUCCESS' });
  expect(places(world)).toBe('2 2 2');
});

test.each(['a', 'b', 'c'])('if the migration of %s fails, the others migrate back', async (name) => {
  const world = await group();
  breakMigration(world, name);
  const { code, message } = await command(world, 'migrate', 'a', 'node3');
  expect(code).toBe('RELO');
  expect(message).toContain(`service:${name} did not migrate to node3`);
  await world.until('the group is together', () => places(world) === '1 1 1');
  await world.run(120_000);
  expect(places(world)).toBe('1 1 1');
  expectNoRestart(world);
});

test('a failback waits for the retry delay of a member that failed to migrate', async () => {
  const policy = { domain: 'first', autoFailback: 'live' } as const;
  const members = GUESTS.map((one) => ({ ...one, ...policy }));
  const world = await group(members, { nodes: 2, domains: [prefers('first', 1, 2)] });
  await asked(world, world.host(2).daemon?.restrict({ verb: 'standby', node: 'node1', wait: true }));
  breakMigration(world, 'c', 2);
  await asked(world, world.host(2).daemon?.restrict({ verb: 'online', node: 'node1' }));
  await world.until('the others have failed back', () => places(world) === '1 1 2');
  await world.until('they have returned', () => places(world) === '2 2 2');
  for (let second = 0; second < 30; second += 1) {
    await world.run(1_000);
    expect(places(world)).toBe('2 2 2');
  }
});

test('online announces the return of a group that is still migrating away', async () => {
  const world = await group(GUESTS, { nodes: 2 });
  world.services.behave('service:c', 1, { migrate: 'slow' });
  await asked(world, world.host(2).daemon?.restrict({ verb: 'standby', node: 'node1' }));
  await world.until('two have arrived', () => places(world) === '2 2 1');
  const { message } = await asked(world, world.host(2).daemon?.restrict({ verb: 'online', node: 'node1' }));
  expect(message).toMatch(/service:a, service:b, service:c will migrate back$/);
  await world.run(120_000);
  expect(places(world)).toBe('1 1 1');
});
