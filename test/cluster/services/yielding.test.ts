/** A service with `yields_to` gives up its node only when that is needed, and every view explains it. */
import { expect, test } from 'vitest';
import type { ServiceVerb } from '#src/api/types/commands.ts';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { guest, places, waitsOn } from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

type Service = ClusterPlan['services'][number];

const [PROD, TEST] = ['service:prod', 'service:test'];

function plan(nodes: number, own: Partial<Service> = {}, more: readonly Service[] = []): ClusterPlan {
  const services = [
    { ...guest('prod', { memory: '1024' }), domain: 'ordered' },
    { ...guest('test', { memory: '1024' }), domain: 'ordered', yieldsTo: [PROD], ...own },
    ...more,
  ];
  return { nodes, services, domains: [prefers('ordered', ...[1, 2, 3].slice(0, nodes))] };
}

function command(world: World, verb: ServiceVerb, service: string, node?: string) {
  return asked(world, world.host(2).daemon?.service({ verb, service, ...(node && { node }) }));
}

function restrict(world: World, verb: 'standby' | 'online', node: string) {
  return asked(world, world.host(2).daemon?.restrict({ verb, node, who: 'root', wait: true }));
}

async function loseFirst(world: World): Promise<string> {
  world.apply({ kind: 'fence', node: 2, target: 1, action: 'off' });
  await world.run(30_000);
  return places(world);
}

async function why(world: World, id: string): Promise<string> {
  return JSON.stringify((await asked(world, world.host(2).daemon?.why(id))).answers);
}

const stopsOf = (world: World): readonly string[] =>
  world.services.stops.filter((one) => one.startsWith(TEST));

test('a failover prefers a free node to the failover domain', async () => {
  const world = await runningCluster(plan(3, guest('test', { migrate: 'never' })));
  // L3 considers a node free only after it has been healthy for a while.
  await world.run(40_000);
  expect(places(world)).toBe('1 2');
  expect(await loseFirst(world)).toBe('3 2');
  expect(stopsOf(world)).toEqual([]);
});

test('the yielder migrates away from the target of a move', async () => {
  const world = await runningCluster(plan(3));
  expect(await command(world, 'migrate', PROD, 'node2')).toMatchObject({ code: 'SUCCESS' });
  expect(places(world)).toBe('2 3');
  expect(world.services.starts).toHaveLength(2);
  expect(await command(world, 'migrate', TEST, 'node2')).toMatchObject({
    code: 'DEPEND',
    message: expect.stringContaining(`yields to ${PROD}`),
  });
});

test('the yielder frees its memory, as readiness predicts, and status explains the result', async () => {
  const world = createWorld(1, { ...plan(2), overcommit: 1 });
  for (const node of [1, 2]) world.memory.set(node, { capacityMiB: 1024 });
  world.powerOnAll();
  await world.run(90_000);
  const outcome = { state: 'ready', down: [], yielding: [TEST] };
  expect(statusOf(world, 2).readiness?.nodes).toMatchObject([outcome, outcome]);
  expect(await loseFirst(world)).toBe('2 ');
  expect(statusOf(world, 2).conditions?.filter(({ service }) => service === TEST)).toMatchObject([
    { code: 'service.yielded', severity: 'warning' },
  ]);
  expect((await asked(world, world.host(2).daemon?.why(TEST))).answers[0]?.because[0]).toContain(
    `it yields to ${PROD}`,
  );
});

test.each(['node1', 'node2'])('the plans for %s and its standby name the yielder', async (node) => {
  const world = await runningCluster(plan(2));
  const { reboots } = world.host(2).daemon ?? {};
  expect(await asked(world, reboots?.plan({ node }))).toMatchObject({
    code: 'SUCCESS',
    nodes: [{ stop: [TEST] }],
  });
  expect((await asked(world, reboots?.drill({ node, dryRun: true }))).message).toContain('--allow-restart');
  expect(await restrict(world, 'standby', node)).toMatchObject({
    code: 'SUCCESS',
    message: expect.stringContaining(TEST),
  });
  await world.run(20_000);
  expect(places(world)).toBe(node === 'node1' ? '2 ' : '1 ');
  for (const id of [1, 2]) expect(statusOf(world, id).services[1]).toMatchObject({ yieldedTo: [PROD] });
  await restrict(world, 'online', node);
  await world.until('both run', () => isWhole(world));
  expect(stopsOf(world)).toHaveLength(1);
});

test('a guest returns after a standby before its yielder starts', async () => {
  const world = await runningCluster(plan(2));
  await restrict(world, 'standby', 'node1');
  expect((await restrict(world, 'online', 'node1')).message).toContain(`${PROD} will migrate back`);
  await world.run(30_000);
  expect(places(world)).toBe('1 2');
  expect(world.services.starts).toHaveLength(3);
  expect(await why(world, TEST)).toContain('it is back after an earlier stop');
});

test('online does not promise a return that a yielder can prevent', async () => {
  const world = await runningCluster(plan(2));
  await restrict(world, 'standby', 'node1');
  await command(world, 'freeze', PROD);
  const { message } = await restrict(world, 'online', 'node1');
  await world.run(30_000);
  await command(world, 'thaw', PROD);
  await world.run(30_000);
  expect(places(world)).toBe('2 1');
  expect(message).toContain(`${PROD} will migrate back unless ${TEST} takes node1 first (yields_to)`);
});

test('the yielder starts if the return fails', async () => {
  const world = await runningCluster(plan(2));
  await restrict(world, 'standby', 'node1');
  world.apply({ kind: 'behave', service: PROD, node: 2, operation: 'migrate', manner: 'fail' });
  await restrict(world, 'online', 'node1');
  await world.run(30_000);
  expect(places(world)).toBe('2 1');
});

test('a move and the advice to move back name the yielder', async () => {
  const world = await runningCluster(plan(2));
  expect((await command(world, 'migrate', PROD, 'node2')).message).toContain(`also stops ${TEST}`);
  await world.run(20_000);
  expect(await why(world, PROD)).toContain(`to move it back live, which also stops ${TEST}`);
});

test('a frozen yielder keeps its node, and status names the remedy', async () => {
  const world = await runningCluster(plan(2));
  expect((await command(world, 'freeze', TEST)).message).toContain(`${PROD} cannot fail over to node2`);
  expect(statusOf(world, 2).readiness?.nodes[0]).toMatchObject({ state: 'not-ready', down: [PROD] });
  expect(await loseFirst(world)).toBe(' 2');
  const thaw = `to let ${TEST} yield, run: picket thaw ${TEST}`;
  expect(statusOf(world, 2).conditions?.find(({ code }) => code === 'service.no-node')?.ends).toMatchObject([
    { text: thaw },
  ]);
  expect(await why(world, PROD)).toContain(thaw);
  await command(world, 'thaw', TEST);
  await world.until('prod runs', () => places(world) === '2 ');
});

test('a migration ends if the yielder fails to stop', async () => {
  const world = await runningCluster(plan(2));
  world.apply({ kind: 'behave', service: TEST, node: 2, operation: 'stop', manner: 'fail' });
  expect((await command(world, 'migrate', PROD, 'node2')).message).toContain(`${TEST} cannot yield`);
  expect(places(world)).toBe('1 2');
});

test('a failover waits with a reason if the yielder fails to stop', async () => {
  const world = await runningCluster(plan(2));
  world.apply({ kind: 'behave', service: TEST, node: 2, operation: 'stop', manner: 'fail' });
  expect(await loseFirst(world)).toBe(' 2');
  expect(waitsOn(world, 2)).toMatch(/service:prod.*service:test cannot yield/);
});

test.each([
  ['migrate', '1 2'],
  ['start', ' 1'],
] as const)('retries of a failing %s stop the yielder only once', async (operation, result) => {
  const world = await runningCluster(plan(2, guest('test', { migrate: 'never' })));
  for (const node of [1, 2]) world.apply({ kind: 'behave', service: PROD, node, operation, manner: 'fail' });
  await (operation === 'start' ? command(world, 'restart', PROD) : restrict(world, 'standby', 'node1'));
  await world.run(200_000);
  expect(places(world)).toBe(result);
  expect(stopsOf(world)).toHaveLength(1);
});

test('nothing yields to a service that is disabled, or not allowed on the node', async () => {
  const only = { ...prefers('only', 1), restricted: true };
  const { domains = [], ...rest } = plan(2, { yieldsTo: [PROD, 'service:bound'] }, [
    { name: 'bound', domain: 'only' },
  ]);
  const world = await runningCluster({ ...rest, domains: [...domains, only] });
  await command(world, 'disable', PROD);
  expect(await loseFirst(world)).toBe(' 2 ');
  expect(stopsOf(world)).toEqual([]);
});

test('the dependency of a yielder follows it to the free node', async () => {
  const world = await runningCluster(
    plan(2, { depend: ['service:disk'] }, [{ name: 'disk', domain: 'ordered' }]),
  );
  expect(places(world)).toBe('1 2 2');
  await command(world, 'migrate', PROD, 'node2');
  await world.until('test runs again', () => places(world) === '2 1 1');
});
