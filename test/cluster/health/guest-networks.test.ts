/** A guest's network is monitored without configuration, and the guest is never restarted for it. */
import { describe, expect, test } from 'vitest';
import { cutOffFromClients } from '#src/cluster/ledger/network-records.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { asked, eventsOf, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { expectNoRestart, guest, places, powerLosses } from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import type { World } from '#test/simulator/world-type.ts';

const ON_LAN = { bridge: 'br0' };
const A = { ...guest('a', ON_LAN), domain: 'first' };
const B = { ...guest('b', ON_LAN), domain: 'second' };
const WARN_ONLY = { onNetworkLoss: undefined };

/** `a` runs on node 1 and `b` on node 2. Link 0 is the LAN, and link 1 is the direct cable. */
async function pair(plan: Partial<ClusterPlan> = {}): Promise<World> {
  const domains = [prefers('first', 1, 2), prefers('second', 2, 1)];
  const world = await runningCluster({
    nodes: 2,
    services: [A, B],
    domains,
    onNetworkLoss: 'migrate',
    ...plan,
  });
  await world.run(3_000);
  return world;
}

function cable(world: World, node: number, isPlugged: boolean): void {
  world.apply({ kind: 'interface', node, link: 0, mode: isPlugged ? 'up' : 'no-carrier' });
}

function allReachable(world: World): boolean {
  return world.config.services.every(({ id }) =>
    world.where(id).some((node) => world.bridges.reaches(id, node)),
  );
}

function migrations(world: World): number {
  return world.events.filter(({ text }) => text.includes('after migrating from')).length;
}

function warning(world: World, node: number, code: string): string | undefined {
  return statusOf(world, node).conditions?.find((one) => one.code === code)?.text;
}

function migrate(world: World, service: string, node: string) {
  return asked(world, world.host(1).daemon?.service({ verb: 'migrate', service, node }));
}

describe.each([1, 2])('the LAN cable of node %i fails', (node) => {
  const peer = 3 - node;

  test('its guest migrates live within 20 s, and the cluster is ready again after the repair', async () => {
    const world = await pair();
    cable(world, node, false);
    expect(allReachable(world)).toBe(false);
    await world.until('all guests are reachable', () => allReachable(world), 20_000);
    await world.run(10_000);
    expect(places(world)).toBe(`${peer} ${peer}`);
    expect(warning(world, peer, 'network.down')).toContain('br0 has no uplink (eth0 has no carrier)');
    expect(statusOf(world, peer).readiness?.nodes[peer - 1]).toMatchObject({
      state: 'not-ready',
      causes: [
        { kind: 'network', node: `node${node}`, services: ['service:a', 'service:b'], startsAnyway: true },
      ],
    });
    cable(world, node, true);
    await world.until('the cluster is ready', () => statusOf(world, peer).readiness?.state === 'ready');
    await world.until('the warnings are gone', () => statusOf(world, peer).warnings.length === 0, 10_000);
    expectNoRestart(world);
    expect(powerLosses(world)).toEqual([0, 0]);
  });

  test('the ledger records it promptly, even without automatic migration', async () => {
    const world = await pair({ ...WARN_ONLY, heartbeat: { warntime: 4_000, deadtime: 10_000 } });
    // This moves the session between the nodes to the LAN.
    world.apply({ kind: 'isolate', node, link: 1 });
    await world.run(6_000);
    world.apply({ kind: 'heal' });
    await world.run(3_000);
    const ledger = () => toLedger(readLedger(world.host(peer).disk)?.records ?? []);
    const other = node === 1 ? 'service:b' : 'service:a';
    cable(world, node, false);
    await world.until('it is recorded', () => cutOffFromClients(ledger(), node) !== undefined, 3_000);
    expect(cutOffFromClients(ledger(), node, other)).toBe('br0 has no uplink (eth0 has no carrier)');
    expect(cutOffFromClients(ledger(), peer)).toBeUndefined();
  });
});

describe('a dead uplink', () => {
  test('only causes a warning by default, whose advice moves the guest', async () => {
    const world = await pair(WARN_ONLY);
    cable(world, 1, false);
    await world.run(60_000);
    expect(places(world)).toBe('1 2');
    for (const node of [1, 2])
      expect(warning(world, node, 'guest.cut-off')).toMatch(
        /service:a.*picket standby node1.*on_network_loss="migrate"/,
      );
    expect(JSON.stringify(await asked(world, world.host(2).daemon?.why('service:a')))).toContain(
      'it is cut off from its clients, because br0 has no uplink',
    );
    world.apply({ kind: 'standby', node: 1, on: true, target: 1 });
    await world.until('all guests are reachable', () => allReachable(world));
    expectNoRestart(world);
  });

  test('receives no guest from a command or a drain', async () => {
    const world = await pair(WARN_ONLY);
    cable(world, 1, false);
    await world.run(5_000);
    expect(await migrate(world, 'service:b', 'node1')).toMatchObject({
      code: 'NODE',
      message: 'node1 cannot run service:b: br0 has no uplink (eth0 has no carrier)',
    });
    world.apply({ kind: 'standby', node: 2, on: true, target: 2 });
    await world.run(30_000);
    expect(places(world)).toBe('1 2');
  });

  test('is accepted if the guest is cut off on its own node too', async () => {
    const world = await pair();
    for (const node of [1, 2]) cable(world, node, false);
    await world.run(20_000);
    await migrate(world, 'service:b', 'node1');
    expect(places(world)).toBe('1 1');
  });

  test('is accepted if the guest would otherwise be restarted, because its node leaves', async () => {
    const world = await pair(WARN_ONLY);
    cable(world, 1, false);
    await world.run(5_000);
    world.apply({ kind: 'leave', node: 2 });
    await world.until('b has moved', () => places(world) === '1 1');
    expectNoRestart(world);
  });

  test.each([
    { nodes: 2, expected: 2 },
    { nodes: 3, expected: 3 },
  ])('is the last resort of a failover among $nodes nodes', async ({ nodes, expected }) => {
    const world = await pair({ nodes, services: [A], domains: [prefers('first', 1, 2)] });
    cable(world, 2, false);
    await world.run(5_000);
    world.apply({ kind: 'power-off', node: 1 });
    await world.until('a runs again', () => world.where('service:a').length > 0);
    expect(places(world)).toBe(String(expected));
  });

  test('is not monitored with on_network_loss="ignore"', async () => {
    const world = await pair({ onNetworkLoss: 'ignore' });
    cable(world, 1, false);
    await world.run(20_000);
    expect(warning(world, 1, 'guest.cut-off')).toBeUndefined();
    await migrate(world, 'service:b', 'node1');
    expect(places(world)).toBe('1 1');
  });
});

describe('guests stay', () => {
  test('while the switch is down for 100 s, and its ports return 30 s apart', async () => {
    const world = await pair();
    for (const node of [1, 2]) cable(world, node, false);
    await world.run(100_000);
    cable(world, 2, true);
    await world.run(30_000);
    cable(world, 1, true);
    await world.run(60_000);
    expect(migrations(world)).toBe(0);
    expectNoRestart(world);
  });

  test('if the switch fails shortly after an outage of their own link', async () => {
    const world = await pair();
    cable(world, 1, false);
    await world.run(9_000);
    cable(world, 1, true);
    await world.run(10_000);
    cable(world, 1, false);
    await world.run(1_500);
    cable(world, 2, false);
    await world.run(20_000);
    expect(migrations(world)).toBe(0);
  });

  test('during a short outage', async () => {
    const world = await pair();
    cable(world, 1, false);
    await world.run(7_000);
    cable(world, 1, true);
    await world.run(20_000);
    expect(migrations(world)).toBe(0);
  });

  test.each([
    { down: 4_000, up: 4_000, times: 10 },
    { down: 6_000, up: 30_000, times: 4 },
  ])('away from a link that fails for $down ms every $up ms', async ({ down, up, times }) => {
    const world = await pair({ services: [{ ...A, autoFailback: 'live', failbackDelay: 1_000 }] });
    for (let round = 0; round < times; round += 1) {
      cable(world, 1, false);
      await world.run(down);
      cable(world, 1, true);
      await world.run(up);
    }
    await world.run(90_000);
    expect([places(world), migrations(world)]).toEqual(['2', 1]);
  });

  test.each<[string, ClusterPlan['services']]>([
    ['it must not migrate', [{ ...guest('a', { ...ON_LAN, migrate: 'never' }), domain: 'first' }]],
    [
      'its group cannot migrate',
      [
        { ...A, keepTogether: 'group' },
        { name: 'db', domain: 'first', keepTogether: 'group' },
      ],
    ],
    ['a dependent would be stopped', [A, { name: 'db', depend: ['service:a'], dependMode: 'hard' }]],
  ])('if %s', async (_, services) => {
    const world = await pair({ services });
    cable(world, 1, false);
    await world.run(30_000);
    expect(world.where('service:a')).toEqual([1]);
    expectNoRestart(world);
  });

  test('if the migration fails, despite migrate="fallback", and it is retried', async () => {
    const world = await pair({
      services: [{ ...guest('a', { ...ON_LAN, migrate: 'fallback' }), domain: 'first' }],
    });
    world.services.behave('service:a', 1, { migrate: 'fail' });
    cable(world, 1, false);
    await world.run(30_000);
    expect(places(world)).toBe('1');
    world.services.behave('service:a', 1, {});
    await world.until('a is reachable', () => allReachable(world), 90_000);
    expectNoRestart(world);
  });
});

test('a guest fails back after a single outage', async () => {
  const world = await pair({ services: [{ ...A, autoFailback: 'live', failbackDelay: 60_000 }] });
  cable(world, 1, false);
  await world.run(30_000);
  cable(world, 1, true);
  await world.run(55_000);
  expect(places(world)).toBe('2');
  await world.until('a is back', () => places(world) === '1', 20_000);
});

test('no more than max_parallel guests migrate concurrently', async () => {
  const services = ['a', 'b', 'c'].map((name) => ({ ...guest(name, ON_LAN), domain: 'first' }));
  const world = await pair({ services, maxParallel: 1 });
  let most = 0;
  cable(world, 1, false);
  await world.until('all guests are reachable', () => {
    most = Math.max(most, statusOf(world, 1).services.filter(({ state }) => state === 'migrating').length);
    return allReachable(world);
  });
  expect(most).toBe(1);
});

describe("a restart of the host's networking", () => {
  test('is repaired in place', async () => {
    const world = await pair();
    world.apply({ kind: 'restart-network', node: 1, ms: 3_000 });
    expect(allReachable(world)).toBe(false);
    await world.until('all guests are reachable', () => allReachable(world), 10_000);
    await world.run(20_000);
    expect(eventsOf(world, 1).filter(({ name }) => name === 'guest.reattached')).toHaveLength(1);
    expect([migrations(world), statusOf(world, 2).warnings]).toEqual([0, []]);
    expectNoRestart(world);
  });

  test('is reported while the bridge is missing', async () => {
    const world = await pair(WARN_ONLY);
    world.apply({ kind: 'restart-network', node: 1, ms: 20_000 });
    await world.run(15_000);
    expect(warning(world, 2, 'guest.detached')).toContain('br0 does not exist');
    await world.until('all guests are reachable', () => allReachable(world), 10_000);
  });

  test('is only reported for a bridge that filters VLANs', async () => {
    const world = await pair();
    world.bridges.override(1, 'br0', { filtersVlans: true });
    world.apply({ kind: 'restart-network', node: 1, ms: 1_000 });
    await world.run(15_000);
    expect(warning(world, 2, 'guest.detached')).toContain('br0 filters VLANs');
    await migrate(world, 'service:a', 'node2');
    expect(allReachable(world)).toBe(true);
  });

  test('is only reported for a frozen guest', async () => {
    const world = await pair();
    world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: 'service:a' });
    world.apply({ kind: 'restart-network', node: 1, ms: 1_000 });
    await world.run(15_000);
    expect(warning(world, 2, 'guest.detached')).toContain('service:a is frozen');
    world.apply({ kind: 'operator', node: 1, verb: 'thaw', service: 'service:a' });
    await world.until('all guests are reachable', () => allReachable(world), 10_000);
  });
});

test('both nodes warn while one cannot list its interfaces', async () => {
  const world = await pair();
  const reported = () =>
    [1, 2].map((id) => statusOf(world, id).conditions?.filter(({ code }) => code === 'network.unknown'));
  world.bridges.setReadable(2, false);
  await world.run(10_000);
  expect(reported()).toEqual([[], []]);
  await world.run(30_000);
  expect(reported()).toMatchObject([[{ node: 'node2' }], [{ node: 'node2' }]]);
  world.bridges.setReadable(2, true);
  await world.run(10_000);
  expect(reported()).toEqual([[], []]);
});
