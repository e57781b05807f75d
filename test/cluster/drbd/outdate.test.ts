/** Only the replication link fails. The simulator checks S5 and S6 at every step. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { statusOf } from '#test/cluster/support/cluster.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { readScenarioConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const CUT: Action = { kind: 'cut', from: 1, to: 2, oneWay: false, link: 0 };
const PATH = 'test/scenarios/clusters/two-node-drbd.xml';

/** Both nodes run guests. DRBD uses link 0, and the guests use the link `bridge`. */
async function pair(guests: number, seed = 1, bridge = 1): Promise<World> {
  const services = Array.from(
    { length: guests },
    (_, n) =>
      `<service name="g${n}"><drbd name="g${n}" resource="g${n}"/><simguest name="g${n}" bridge="br${bridge}"/></service>`,
  );
  const text = readFileSync(PATH, 'utf8')
    .replace(/<rm .*<\/rm>/s, `<rm>${services.join('')}</rm>`)
    .replace('</heartbeat>', '<ping address="10.0.0.254"/></heartbeat>');
  const world = createWorldFrom(readScenarioConfig(text, PATH).config, seed);
  onTestFinished(() => world.end());
  world.drbd.setLossTime(2_500);
  world.powerOnAll();
  await world.run(25_000);
  expect(owners(world)).toHaveLength(guests);
  expect(new Set(owners(world))).toEqual(new Set([1, 2]));
  return world;
}

const owners = (world: World): readonly number[] =>
  world.config.services.flatMap(({ id }) => world.where(id));
const serviceOn = (world: World, node: number): string => `service:g${owners(world).indexOf(node)}`;

/** Resolves when every guest has had a write acknowledged. */
async function allWrite(world: World, within: number): Promise<void> {
  const before = world.drbd.devices.map(({ written }) => written);
  const isWriting = () => world.drbd.devices.every(({ written }, index) => written > (before[index] ?? 0));
  await world.until('all guests write', isWriting, within);
}

test('thirty guests on both nodes continue within 10 s, and their copies are resynced after the repair', async () => {
  const world = await pair(30);
  const starts = world.services.starts.length;
  world.apply(CUT);
  await allWrite(world, 10_000);
  await world.run(20_000);
  for (const { sides } of world.drbd.devices)
    expect(sides.map(({ role, disk }) => `${role} ${disk}`).toSorted()).toEqual([
      'Primary UpToDate',
      'Secondary Outdated',
    ]);
  expect(statusOf(world, 1).readiness?.state).toBe('not-ready');
  world.apply({ kind: 'heal' });
  await world.until('failover is ready', () => statusOf(world, 1).readiness?.state === 'ready');
  expect(world.power.powerCommands).toEqual([]);
  expect(world.services.starts).toHaveLength(starts);
});

const CRASHES: Readonly<Record<string, (node: number) => Action>> = {
  'a host is reset': (node) => ({ kind: 'reset', node }),
  'a daemon is killed': (node) => ({ kind: 'kill-daemon', node, restart: true }),
  'a daemon stalls': (node) => ({ kind: 'stop-daemon', node, ms: 6_000 }),
};
/** Whether the negotiation for the guest on node 1 has reached that step. */
const STEPS: Readonly<Record<string, (world: World) => boolean>> = {
  'I/O is suspended': ({ drbd }) => drbd.devices.some(({ sides }) => sides[0].frozen),
  'the copy is outdated': ({ drbd }) => drbd.devices.some(({ sides }) => sides[1].disk === 'Outdated'),
  'I/O has resumed': ({ drbd }) => drbd.devices.some(({ sides }) => sides[0].peerOutdated),
};

async function cutUntil(world: World, isReached: (world: World) => boolean): Promise<void> {
  world.apply(CUT);
  await world.run(2_400);
  for (const end = world.now + 10_000; !isReached(world) && world.now < end;) await world.run(2);
  expect(isReached(world)).toBe(true);
}

for (const [step, isReached] of Object.entries(STEPS))
  test.each(Object.entries(CRASHES))(`no write is lost if %s when ${step}`, async (_, crash) => {
    for (const node of [1, 2]) {
      const world = await pair(2, node);
      await cutUntil(world, isReached);
      const action = crash(node);
      world.apply(action);
      await world.run(40_000);
      if (action.kind !== 'reset') {
        await allWrite(world, 1_000);
        expect(world.power.powerCommands).toEqual([]);
      }
      await world.repair();
    }
  });

test('a copy that a failed handshake has made UpToDate again is not used', async () => {
  const world = await pair(2);
  const service = serviceOn(world, 1);
  await cutUntil(world, STEPS['I/O has resumed'] ?? (() => false));
  for (const { sides } of world.drbd.devices) if (sides[1].disk === 'Outdated') sides[1].disk = 'UpToDate';
  world.drbd.changed();
  await world.run(300);
  world.apply({ kind: 'reset', node: 1 });
  await world.run(60_000);
  expect(world.where(service)).not.toContain(2);
});

test('a stopped guest can be started while the link is down', async () => {
  const world = await pair(2);
  const service = serviceOn(world, 1);
  world.apply({ kind: 'operator', node: 1, verb: 'disable', service });
  await world.run(5_000);
  world.apply(CUT);
  await world.run(20_000);
  world.apply({ kind: 'operator', node: 1, verb: 'enable', service });
  await allWrite(world, 20_000);
  expect(world.power.powerCommands).toEqual([]);
  await world.repair();
});

test.each([1, 2])('node %i yields if it has lost its clients together with the link', async (node) => {
  const world = await pair(2);
  const peer = 3 - node;
  const unaffected = world.services.starts.length;
  world.apply({ kind: 'ping-target', up: false, node });
  world.apply({ kind: 'device-path', node: peer, by: node, up: false });
  world.apply(CUT);
  await allWrite(world, 40_000);
  expect(owners(world)).toEqual([peer, peer]);
  expect(world.services.starts).toHaveLength(unaffected + 1);
  expect(world.host(peer).losses).toBe(0);
});

test.each([1, 2])(
  'node %i yields if DRBD shares the uplink of its guests, and that cable fails',
  async (node) => {
    const world = await pair(2, 1, 0);
    const peer = 3 - node;
    world.drbd.setLossTime(500);
    world.apply({ kind: 'interface', node, link: 0, mode: 'no-carrier' });
    await allWrite(world, 40_000);
    expect(owners(world)).toEqual([peer, peer]);
    expect(world.host(peer).losses).toBe(0);
  },
);

test.each([1, 2, 3, 4])(
  'a node that yields does not fence its peer, although it could (seed %i)',
  async (seed) => {
    const world = await pair(2, seed, 0);
    const node = 1 + (seed % 2);
    for (const { id } of world.hosts) world.apply({ kind: 'device', node: id, mode: 'late', ms: 2_000 });
    world.apply({ kind: 'interface', node, link: 0, mode: 'no-carrier' });
    await allWrite(world, 60_000);
    expect(world.power.powerCommands).not.toContain(`off node${3 - node}`);
  },
);

test('all guests continue if the link fails during a migration', async () => {
  const world = await pair(4);
  const service = serviceOn(world, 1);
  world.apply({ kind: 'operator', node: 1, verb: 'migrate', service, target: 2 });
  const isDual = () => world.drbd.devices.some(({ sides }) => sides.every(({ role }) => role === 'Primary'));
  while (!isDual()) await world.run(5);
  world.apply(CUT);
  await allWrite(world, 60_000);
  expect(owners(world)).toHaveLength(4);
  await world.repair();
});

test('no node yields if both have lost their clients', async () => {
  const world = await pair(2);
  world.apply({ kind: 'ping-target', up: false });
  world.apply(CUT);
  await allWrite(world, 10_000);
  await world.run(30_000);
  expect(world.power.powerCommands).toEqual([]);
});

test('a node that cannot be fenced continues instead of yielding', async () => {
  const world = await pair(2);
  world.power.setMode(1, 'does-nothing');
  world.apply({ kind: 'ping-target', up: false, node: 1 });
  world.apply(CUT);
  await allWrite(world, 120_000);
  expect(world.hosts.map(({ losses }) => losses)).toEqual([0, 0]);
});
