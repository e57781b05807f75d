/** `picket rebalance` on simulated clusters, whose safety rules are checked at every step. */
import { expect, test } from 'vitest';
import type { CommandResult } from '#src/api/types/commands.ts';
import { confirmedMoves, type MovePlan } from '#src/api/types/move-plans.ts';
import { movePlanText } from '#src/views/plans.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { guest, guestOnDrbd, places, waitsOn } from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const domains = [prefers('first', 1, 2), prefers('second', 2, 1)];
const second = (name: string, attributes = {}) => ({ ...guest(name, attributes), domain: 'second' });

/** Node 1 runs everything, and node 2 accepts services again. */
async function lopsided(plan: Omit<ClusterPlan, 'nodes'>): Promise<World> {
  const world = await runningCluster({ nodes: 2, domains, ...plan });
  const daemon = world.host(1).daemon;
  await asked(world, daemon?.restrict({ verb: 'standby', node: 'node2', wait: true }), 600_000);
  await asked(world, daemon?.restrict({ verb: 'online', node: 'node2', stay: true }));
  await world.run(2_000);
  return world;
}

function planOf(world: World): Promise<MovePlan> {
  return asked(world, world.host(2).daemon?.plans.rebalance());
}

function execute(world: World, plan: MovePlan, at = 2): Promise<CommandResult> | undefined {
  return world.host(at).daemon?.rebalance({ moves: confirmedMoves(plan), who: 'root' });
}

async function slowRebalance(): Promise<{ world: World; done: Promise<CommandResult> | undefined }> {
  const services = ['a', 'b', 'c'].map((name) => second(name, { migrate: 'fallback' }));
  const world = await lopsided({ services, maxParallel: 1 });
  for (const { id } of world.config.services) world.services.behave(id, 1, { migrate: 'slow' });
  const done = execute(world, await planOf(world), 1);
  await world.run(2_000);
  expect(serviceOn(world, 1, 'service:a').state).toBe('migrating');
  return { world, done };
}

test('half of thirty guests migrate, two at a time, and a second plan is empty', async () => {
  const world = await lopsided({ services: Array.from({ length: 30 }, (_, one) => guest(`g${one}`)) });
  expect([1, 2].map((node) => statusOf(world, node).rebalance)).toEqual(
    Array(2).fill({ node: 'node1', moves: 15 }),
  );
  let [running, most] = [0, 0];
  const done = execute(world, await planOf(world));
  await world.until(
    'the queue is empty',
    () => {
      running = world.config.services.filter(({ id }) => world.where(id).includes(2)).length;
      most = Math.max(most, statusOf(world, 1).services.filter(({ state }) => state === 'migrating').length);
      return running === 15;
    },
    600_000,
  );
  expect(await asked(world, done)).toMatchObject({ code: 'SUCCESS', message: 'Migrated 15 guests' });
  expect(most).toBe(2);
  expect(world.services.starts).toHaveLength(30);
  expect(await planOf(world)).toMatchObject({ code: 'SUCCESS', moves: [] });
  expect(statusOf(world, 2).rebalance).toBeUndefined();
});

test('one heavy guest moves instead of three light ones', async () => {
  const world = await lopsided({
    services: [guest('a'), guest('b'), guest('c'), { ...guestOnDrbd('d'), weight: 3 }],
  });
  await asked(world, execute(world, await planOf(world)));
  expect(places(world)).toBe('1 1 1 2');
});

test('whatever would need a stop stays, with the reason', async () => {
  const world = await lopsided({
    services: [
      { ...guest('home'), domain: 'first' },
      second('frozen'),
      second('never', { migrate: 'never' }),
      second('db'),
      { ...second('app'), depend: ['service:db'] },
      { ...second('x'), keepTogether: 'live' },
      { ...guest('y'), keepTogether: 'live' },
      { ...second('p', { migrate: 'fallback' }), keepTogether: 'risky' },
      { ...second('q'), keepTogether: 'risky' },
    ],
  });
  await asked(world, world.host(1).daemon?.service({ verb: 'freeze', service: 'frozen' }));
  const starts = world.services.starts.length;
  const plan = await planOf(world);
  expect(movePlanText(plan)).toMatchInlineSnapshot(`
    "Migrate live:
      service:x from node1 to node2: preferred by failover domain second
      service:y from node1 to node2: moves with its keep_together group
    Stay:
      service:home on node1: preferred by the failover domain
      service:frozen on node1: it is frozen
      service:never on node1: it cannot migrate live: migrate="never" in cluster.xml
      service:db, service:app on node1: service:app depends on service:db, and would be restarted
      service:p, service:q on node1: service:p has migrate="fallback", so a failed migration of its keep_together group could restart it"
  `);
  expect((await asked(world, execute(world, plan))).code).toBe('SUCCESS');
  // A client can send any moves, so the coordinator must check them too.
  const moves = plan.stays.slice(1).map(({ service }) => ({ service, to: 'node2' }));
  expect((await asked(world, world.host(1).daemon?.rebalance({ moves }))).message).toMatch(
    /^Migrated 0 of 6/,
  );
  expect(places(world)).toBe('1 1 1 1 1 2 2 1 1');
  expect(world.services.starts).toHaveLength(starts);
});

test('no yielder is stopped', async () => {
  const world = await lopsided({ services: [second('a'), { ...guest('b'), yieldsTo: ['service:a'] }] });
  expect(places(world)).toBe('1 2');
  expect(await planOf(world)).toMatchObject({
    moves: [],
    stays: [{ why: 'node2 cannot take it: service:b would have to yield' }, {}],
  });
});

test.each([{}, { overcommit: 1 }])('only the most important guest gets the memory, with %o', async (rm) => {
  const services = ['a', 'b'].map((name, priority) => ({ ...second(name, { memory: '600' }), priority }));
  const world = await lopsided({ services, ...rm });
  world.memory.set(2, { capacityMiB: 1_000 });
  await world.run(25_000);
  expect(await planOf(world)).toMatchObject({
    moves: [{ service: 'service:b' }],
    stays: [{ why: expect.stringContaining('not enough memory') }],
  });
});

test('a failed migration does not fall back to a restart, and the others continue', async () => {
  const world = await lopsided({ services: [second('a', { migrate: 'fallback' }), second('b')] });
  world.services.behave('service:a', 1, { migrate: 'fail' });
  expect(await asked(world, execute(world, await planOf(world)))).toMatchObject({
    code: 'FAIL',
    message: expect.stringContaining('Migrated 1 of 2 guests. service:a: migration to node2 failed'),
  });
  await world.run(30_000);
  expect(places(world)).toBe('1 2');
  expect(world.services.starts).toHaveLength(2);
});

test('one queued guest, or the whole queue, can be canceled', async () => {
  const { world, done } = await slowRebalance();
  const daemon = world.host(2).daemon;
  expect(waitsOn(world, 1)).toContain('rebalance (root) is in progress: 2 guests queued');
  expect((await planOf(world)).message).toContain('rebalance (root) is in progress');
  expect((await asked(world, daemon?.cancelMigration({ service: 'b' }))).code).toBe('SUCCESS');
  expect((await asked(world, daemon?.cancelRebalance({}))).message).toContain('Removed 1 guest');
  expect((await asked(world, done, 600_000)).message).toMatch(/^Migrated 1 of 3/);
  expect(places(world)).toBe('2 1 1');
});

test('a change of the membership ends the queue without a restart', async () => {
  const { world, done } = await slowRebalance();
  await asked(world, world.host(1).daemon?.fence({ node: 'node2', action: 'reboot' }));
  expect(await asked(world, done)).toMatchObject({ code: 'AGAIN' });
  await world.run(180_000);
  expect(places(world)).toBe('1 1 1');
  expect(world.services.starts).toHaveLength(3);
});

test('the loss of the coordinator is reported with advice, and the next plan names the offline node', async () => {
  const world = await lopsided({ services: [second('a'), second('b')] });
  const lost = statusOf(world, 1).view?.coordinator === 'node1' ? 1 : 2;
  const survivor = 3 - lost;
  for (const { id } of world.config.services) world.services.behave(id, 1, { migrate: 'slow' });
  const done = execute(world, await planOf(world), survivor);
  await world.run(2_000);
  world.apply({ kind: 'power-off', node: lost });
  expect((await asked(world, done, 600_000)).message).toMatch(/coordinator.*Some moves may be unfinished/);
  await world.until('the guests have recovered', () =>
    statusOf(world, survivor).services.every(
      ({ state, owner }) => state === 'started' && owner === `node${survivor}`,
    ),
  );
  const { stays } = await asked(world, world.host(survivor).daemon?.plans.rebalance());
  expect(stays.map(({ why }) => why)).toEqual(Array(2).fill('no other node is online'));
});

test('nothing is suggested or moved during a lock or a standby', async () => {
  const world = await lopsided({ services: [second('a'), second('b')] });
  const plan = await planOf(world);
  const daemon = world.host(1).daemon;
  await asked(world, daemon?.restrict({ verb: 'lock' }));
  expect(statusOf(world, 1).rebalance).toBeUndefined();
  expect((await planOf(world)).code).toBe('FAIL');
  await asked(world, daemon?.restrict({ verb: 'standby', node: 'node2' }));
  await asked(world, daemon?.restrict({ verb: 'unlock' }));
  expect(statusOf(world, 1).rebalance).toBeUndefined();
  expect((await asked(world, execute(world, plan))).message).toContain('standby');
  expect(places(world)).toBe('1 1');
});
