/** A running node is recorded as off during a partition, so its services run twice until the contact returns. */
import { afterEach, expect, test, vi } from 'vitest';
import { recentFalseProofs } from '#src/cluster/fencing/status.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { check } from '#src/views/status/check.ts';
import {
  asked,
  confirmDown,
  eventsOf,
  isWhole,
  prefers,
  runningCluster,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { guest } from '#test/cluster/support/guests.ts';
import { guestAgent } from '#test/simulator/agents.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import type { World } from '#test/simulator/world-type.ts';

const GUEST = 'service:g';
const PLAIN = 'service:web';

afterEach(() => void vi.restoreAllMocks());

async function cluster(victim: number, nodes = 2, seed = 1, service = guest('g')): Promise<World> {
  const services = [
    { ...service, domain: 'home' },
    { name: 'web', domain: 'home' },
  ];
  const quorum = { noQuorumPolicy: 'freeze' } as const;
  const world = await runningCluster({ nodes, services, domains: [prefers('home', victim)], quorum }, seed);
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  return world;
}

function isolate(world: World, node: number): void {
  for (const { id } of world.hosts) if (id !== node) world.network.cut(id, node);
}

function runsTwice(world: World): Promise<void> {
  return world.until('both run twice', () => [GUEST, PLAIN].every((id) => world.where(id).length === 2));
}

async function falselyFenced(victim: number, nodes = 2, service = guest('g')): Promise<World> {
  const world = await cluster(victim, nodes, 1, service);
  world.power.setMode(victim, 'lies');
  isolate(world, victim);
  await runsTwice(world);
  return world;
}

async function expectContained(world: World, victim: number): Promise<void> {
  await world.run(60_000);
  const pauses = world.events.flatMap(({ text }) => (text.includes(' is paused on ') ? text : []));
  expect(pauses).toEqual([`${GUEST} is paused on node${victim}`]);
  expect(world.where(PLAIN)).toHaveLength(1);
  expect(world.where(PLAIN)).not.toContain(victim);
  for (const { id } of world.hosts) {
    const { state, reasons } = check(statusOf(world, id));
    expect([state, reasons[0]]).toEqual([
      'CRITICAL',
      expect.stringContaining(`node${victim} is recorded as off`),
    ]);
  }
}

async function expectFencedAgain(world: World, victim: number): Promise<void> {
  for (const { id } of world.hosts) world.power.setMode(id, 'ok');
  await world.until('the node rejoins', () => isWhole(world), 180_000);
  expect(world.hosts.map(({ losses }) => losses)).toEqual(world.hosts.map(({ id }) => Number(id === victim)));
  await world.repair();
  for (const { id } of world.hosts)
    expect(statusOf(world, id).warnings.join()).not.toContain('recorded as off');
}

test.each([
  [1, 2],
  [2, 2],
  [1, 3],
  [3, 3],
])('node %d of %d is contained while its BMC keeps reporting off', async (victim, nodes) => {
  const world = await falselyFenced(victim, nodes);
  world.network.heal();
  await expectContained(world, victim);
  await expectFencedAgain(world, victim);
});

test.each([1, 2])('the containment of node 2 outlasts a daemon crash on node %d', async (node) => {
  const world = await falselyFenced(2);
  world.network.heal();
  await expectContained(world, 2);
  world.apply({ kind: 'kill-daemon', node, restart: true });
  await expectContained(world, 2);
  await expectFencedAgain(world, 2);
});

test.each([1, 2])(
  'a daemon crash on node %d just before the contact returns does not prevent the containment',
  async (node) => {
    const world = await falselyFenced(2);
    world.apply({ kind: 'kill-daemon', node, restart: true });
    world.network.heal();
    await expectContained(world, 2);
    await expectFencedAgain(world, 2);
  },
);

test('a contained node does not fence its peer when the contact is lost again', async () => {
  const world = await falselyFenced(2);
  world.network.heal();
  await expectContained(world, 2);
  world.power.setMode(1, 'ok');
  isolate(world, 2);
  await world.run(120_000);
  world.network.heal();
  await expectFencedAgain(world, 2);
});

test.each([1, 2, 3, 4])(
  'only one of two nodes that were both confirmed down yields (seed %d)',
  async (seed) => {
    const world = await cluster(2, 2, seed);
    isolate(world, 2);
    await world.run(20_000);
    for (const node of [1, 2]) {
      world.confirmWrongly(node);
      expect((await confirmDown(world, 3 - node, `node${node}`)).code).toBe('SUCCESS');
    }
    await runsTwice(world);
    world.network.heal();
    await expectFencedAgain(world, 2);
  },
);

test('a host that was confirmed down while it ran nothing rejoins without a reboot', async () => {
  const world = await cluster(1);
  world.apply({ kind: 'kill-daemon', node: 2, restart: false });
  isolate(world, 2);
  await world.run(20_000);
  expect((await confirmDown(world, 1, 'node2')).code).toBe('SUCCESS');
  await world.repair();
  expect(world.host(2).losses).toBe(0);
});

test.each(['fenced again', 'reset'])('a warning remains for a day after the node was %s', async (how) => {
  const world = await falselyFenced(2);
  world.power.setMode(2, 'fails');
  world.network.heal();
  await expectContained(world, 2);
  const warning = 'the services that failed over from node2 may have run twice';
  const explainsWait = (): boolean =>
    statusOf(world, 1).waits.some(({ ends }) => ends.includes('node2, which has rebooted, rejoins'));
  expect(statusOf(world, 1).warnings.join()).not.toContain(warning);
  expect(explainsWait()).toBe(false);
  if (how === 'reset') {
    world.apply({ kind: 'reset', node: 2 });
    await world.until('status explains the wait', explainsWait);
    await world.until('the node rejoins', () => isWhole(world), 180_000);
  }
  await expectFencedAgain(world, 2);
  for (const { id } of world.hosts) {
    const { state, reasons } = check(statusOf(world, id));
    expect([state, reasons.join()]).toEqual(['WARNING', expect.stringContaining(warning)]);
  }
  const ledger = toLedger(readLedger(world.host(1).disk)?.records ?? []);
  const input = { config: world.config, ledger, self: 1, peers: [], view: undefined };
  const after = (hours: number) =>
    recentFalseProofs({ ...input, now: statusOf(world, 1).at + hours * 3_600_000 });
  expect([after(23).length, after(24).length]).toEqual([1, 0]);
});

test('a service that cannot be stopped is named', async () => {
  const world = await falselyFenced(2);
  world.services.behave(PLAIN, 2, { stop: 'fail' });
  world.network.heal();
  await world.run(10_000);
  expect(statusOf(world, 2).warnings.join()).toContain(`${PLAIN} could not be stopped`);
  await expectFencedAgain(world, 2);
});

test('heartbeats that arrive after a real power-off do not refute it', async () => {
  const world = await runningCluster({
    nodes: 2,
    services: [{ name: 'web' }],
    heartbeat: { fastFailover: true },
  });
  isolate(world, 2);
  await world.run(600);
  world.host(2).powerOff();
  await world.until('it is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
  world.network.heal();
  world.apply({ kind: 'replay', node: 2 });
  await world.repair();
  expect(eventsOf(world, 1).filter(({ name }) => name === 'node.lost')).toHaveLength(1);
});

const ADDRESS = { ...RESOURCE_DEFAULTS, type: 'sim', name: 'ip', id: 'sim:ip' };

test.each([
  ['a hard dependency', { depend: [PLAIN] }],
  ['another resource', { resources: [ADDRESS, ...(guest('g').resources ?? [])] }],
])('a guest with %s is destroyed, so that nothing runs twice', async (_, fields) => {
  const world = await falselyFenced(2, 2, { ...guest('g'), ...fields });
  const stop = vi.spyOn(guestAgent, 'stop');
  world.network.heal();
  await expectContained(world, 2);
  expect(world.where(GUEST)).toEqual([1]);
  expect(stop.mock.calls.map(([{ isOutdated }]) => isOutdated?.())).toEqual([true]);
  await expectFencedAgain(world, 2);
});

test.each(['picket shutdown', 'systemctl stop'])(
  '%s destroys the guest of a contained node',
  async (command) => {
    const world = await falselyFenced(2);
    world.network.heal();
    await expectContained(world, 2);
    const stop = vi.spyOn(guestAgent, 'stop');
    const poweroff = command === 'picket shutdown';
    if (poweroff) {
      const pending = world.host(2).daemon?.shutdown.begin({ poweroff, within: 30_000, wait: true });
      expect((await asked(world, pending)).message).toContain('complete only on node2');
    } else world.apply({ kind: 'leave', node: 2 });
    await world.until('it is down', () => !(poweroff ? world.host(2).powered : world.host(2).hasDaemon));
    expect(stop.mock.calls.map(([{ isOutdated }]) => isOutdated?.())).toEqual([true]);
    expect(world.where(GUEST)).toEqual([1]);
  },
);

test.each([
  { how: 'left', restarts: false },
  { how: 'left', restarts: true },
  { how: 'crashed', restarts: false },
])(
  'the outdated ledger of a node that $how does not halt the only copy (restart: $restarts)',
  async ({ how, restarts }) => {
    const world = await cluster(1);
    world.apply({ kind: 'kill-daemon', node: 2, restart: false });
    isolate(world, 2);
    await world.run(20_000);
    await confirmDown(world, 1, 'node2');
    if (how === 'left') world.apply({ kind: 'leave', node: 1 });
    else {
      world.apply({ kind: 'kill-daemon', node: 1, restart: false });
      for (const id of [GUEST, PLAIN]) world.services.cleanUp(id, 1);
    }
    await world.run(30_000);
    world.host(2).startDaemon();
    await world.run(20_000);
    await confirmDown(world, 2, 'node1');
    await world.run(30_000);
    if (restarts) world.apply({ kind: 'restart-daemon', node: 2 });
    await world.run(30_000);
    world.network.heal();
    world.host(1).startDaemon();
    await world.until('node 1 rejoins', () => isWhole(world));
    expect(world.hosts.map(({ losses }) => losses)).toEqual([0, 0]);
  },
);

test.each([1, 2])(
  'node %d is contained although its peer has rebooted since the takeover',
  async (victim) => {
    const world = await falselyFenced(victim);
    world.host(3 - victim).powerOff();
    await world.run(3_000);
    world.network.heal();
    world.powerOnAll();
    await world.until('its service has stopped', () => world.where(PLAIN).length === 0);
    expect(world.events.map(({ text }) => text)).toContain(`${GUEST} is paused on node${victim}`);
    await world.repair();
    expect(world.hosts.map(({ losses }) => losses)).toEqual([1, 1]);
  },
);

test.each([1, 2])(
  'node %d keeps running after it has fenced its peer, and reports each service until its restart',
  async (victim) => {
    const world = await falselyFenced(victim);
    world.power.setMode(3 - victim, 'ok');
    await world.until(
      'the peer is fenced',
      () => statusOf(world, victim).nodes[2 - victim]?.standing === 'fenced',
    );
    await world.repair();
    expect(world.host(victim).losses).toBe(0);
    expect(eventsOf(world, victim).filter(({ name }) => name === 'fence.ran-twice')).toHaveLength(1);
    for (const service of [GUEST, PLAIN]) {
      const { state, reasons } = check(statusOf(world, victim));
      expect([state, reasons[0]]).toEqual(['CRITICAL', expect.stringContaining('may have run twice')]);
      expect(statusOf(world, victim).warnings.join()).toContain(service);
      await asked(world, world.host(victim).daemon?.service({ verb: 'restart', service }));
    }
    expect(statusOf(world, victim).warnings.join()).not.toContain('run twice');
  },
);

test('a node that continues with a reinstalled one reports the second copies, and admits the third', async () => {
  const world = await cluster(1, 3);
  // A fence in an earlier boot must not suppress the report.
  world.power.setMode(1, 'ok');
  world.host(1).powerOff();
  await world.until('node 1 is fenced', () => statusOf(world, 2).nodes[0]?.standing === 'fenced');
  await world.repair();
  for (const service of [GUEST, PLAIN])
    if (!world.where(service).includes(1))
      await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service, node: 'node1' }));
  world.power.setMode(1, 'lies');
  isolate(world, 1);
  await runsTwice(world);
  for (const id of [2, 3]) world.host(id).powerOff();
  // Node 3 returns without its ledger, and gives node 1 the quorum to fence node 2.
  world.apply({ kind: 'reinstall', node: 3 });
  world.apply({ kind: 'key', node: 3, file: 'shared' });
  world.power.setMode(2, 'ok');
  world.network.heal();
  isolate(world, 2);
  world.host(3).powerOn();
  await world.until('node 2 is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced', 600_000);
  await world.repair();
  expect(eventsOf(world, 1).map(({ name }) => name)).toContain('fence.ran-twice');
});

test('the coordinator of a minority is contained after the majority has rebooted', async () => {
  const world = await cluster(1, 5);
  const majority = [2, 3, 4];
  world.power.setMode(1, 'lies');
  world.power.setMode(5, 'ok');
  for (const id of majority) for (const other of [1, 5]) world.network.cut(id, other);
  await runsTwice(world);
  await world.run(30_000);
  expect(statusOf(world, 1).view?.members).toHaveLength(2);
  for (const id of majority) world.host(id).powerOff();
  await world.repair();
  expect(world.events.map(({ text }) => text)).toContain(`${GUEST} is paused on node1`);
  expect(world.host(1).losses).toBe(1);
});
