/** `picket shutdown` in the simulator: the order of the stops, faults during the shutdown, and the next start. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import type { ShutdownCommand } from '#src/api/types/shutdown.ts';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { problemSections } from '#src/views/status/problems.ts';
import { sample } from '#test/runner/full-length.ts';
import { change, simAgent } from '#test/simulator/agents.ts';
import { readScenarioConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { asked, isWhole, prefers, runningCluster, serviceOn, statusOf } from '../support/cluster.ts';

const UPS = { poweroff: true, within: 60_000 };
const [WEB, DB] = ['service:web', 'service:db'];

afterEach(() => void vi.restoreAllMocks());

const places = (world: World) => world.config.services.map(({ id }) => [id, world.where(id)]);
const count = (world: World, event: RegExp) => world.events.filter(({ text }) => event.test(text)).length;
const shutDown = (world: World, node: number, command: ShutdownCommand = UPS) =>
  asked(world, world.host(node).daemon?.shutdown.begin(command), 180_000);
const allOff = (world: World, within = 30_000) =>
  world.until('all hosts are off', () => world.hosts.every(({ powered }) => !powered), within);

async function boot(world: World): Promise<void> {
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
}

async function clusterFrom(name: string, seed = 1): Promise<World> {
  const { config } = readScenarioConfig(readFileSync(`test/scenarios/clusters/${name}.xml`, 'utf8'), name);
  const world = createWorldFrom(config, seed);
  await boot(world);
  await world.run(60_000);
  return world;
}

/** Both services run on node 2, although they prefer node 1. web stops first, and slowly. */
async function displaced(nodes = 2): Promise<World> {
  const services = [
    { name: 'web', domain: 'first' },
    { name: 'db', domain: 'first', priority: 10 },
  ];
  const world = await runningCluster({
    nodes,
    services,
    domains: [{ ...prefers('first', 1, 2), nofailback: true }],
  });
  for (const service of [WEB, DB])
    await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service, node: 'node2' }));
  world.services.behave(WEB, 2, { stop: 'slow' });
  return world;
}
const DISPLACED = [
  [WEB, [2]],
  [DB, [2]],
];

const CLUSTERS = [
  'two-node-drbd',
  'two-node-drbd-self',
  'two-node-shared-drbd',
  'two-node-witness',
  'two-node-fast-drbd',
  'two-node-chain',
  'three-node-self',
  'three-node-drbd',
  'five-node-shared',
];

test.each(CLUSTERS)(
  '%s powers off when all nodes request it, and starts every service where it ran',
  async (name) => {
    const world = await clusterFrom(name);
    const before = places(world);
    const disruptions = /^(service\.migrating|node\.lost|fence\.started|the watchdog resets)/;
    const earlier = count(world, disruptions);
    const calls = world.hosts.map(async ({ daemon }) => daemon?.shutdown.begin({ ...UPS, wait: true }));
    for (const result of await asked(world, Promise.all(calls))) expect(result?.code).toBe('SUCCESS');
    await allOff(world);
    await boot(world);
    expect(places(world)).toEqual(before);
    expect(count(world, disruptions)).toBe(earlier);
  },
);

test.each(sample(CLUSTERS, 4))(
  '%s stays up without --poweroff, and resumes when the daemons start',
  async (name) => {
    const world = await clusterFrom(name, 4);
    const before = places(world);
    await shutDown(world, 2, {});
    await world.run(120_000);
    for (const host of world.hosts) expect([host.hasDaemon, host.losses]).toEqual([false, 0]);
    for (const device of world.drbd.devices)
      for (const node of [1, 2]) expect(world.drbd.side(device, node)).toMatchObject({ up: false });
    for (const host of world.hosts) host.startDaemon();
    await world.until('everything runs', () => isWhole(world));
    expect(places(world)).toEqual(before);
  },
);

test('stops soft dependents first and then by priority, across nodes and as planned', async () => {
  const world = await runningCluster({
    nodes: 2,
    services: [
      { name: 'db', priority: 1 },
      { name: 'dns', priority: 9 },
      { name: 'web', priority: 5, depend: [DB], dependMode: 'soft' },
      { name: 'batch' },
      { name: 'unused' },
    ],
  });
  await asked(world, world.host(1).daemon?.service({ verb: 'disable', service: 'unused' }));
  const order = ['service:batch', WEB, DB, 'service:dns'];
  const plan = await world.host(2).daemon?.shutdown.plan(true);
  expect(plan?.stops.map((group) => group.map(({ service }) => service).join())).toEqual(order);
  const { length } = world.events;
  await shutDown(world, 2);
  await allOff(world);
  const steps = world.events
    .slice(length)
    .flatMap(({ text }) => /^resource\.stop.* of (\S+)/.exec(text)?.[1] ?? []);
  expect(steps).toEqual(order.flatMap((id) => [id, id]));
  await boot(world);
  expect(serviceOn(world, 1, 'service:unused').state).toBe('disabled');
});

test('a guest that ignores the request does not hold up the others, and is destroyed at the earliest deadline', async () => {
  const world = await displaced();
  vi.spyOn(simAgent, 'stop').mockImplementation(async (operation) => {
    if (operation.service === WEB && operation.force) await once(operation.force, 'abort');
    return change(operation, 'stop');
  });
  await shutDown(world, 1, {});
  await shutDown(world, 2, { poweroff: true, within: 10_000 });
  await shutDown(world, 1, { within: 600_000 });
  await world.run(9_000);
  expect(places(world)).toEqual([
    [WEB, [2]],
    [DB, []],
  ]);
  await allOff(world, 10_000);
});

test.each([
  ['reset', 1],
  ['restart-daemon', 1],
  ['restart-daemon', 2],
  ['leave', 1],
  ['power-off', 1],
] as const)('continues after a %s of node %i', async (kind, node) => {
  const world = await displaced(3);
  world.services.behave(DB, 2, { stop: 'slow' });
  await shutDown(world, 3);
  world.apply({ kind, node });
  await world.until('nodes 2 and 3 are off', () => !world.host(2).powered && !world.host(3).powered, 50_000);
  await world.run(120_000);
  expect([2, 3].map((id) => world.host(id).powered)).toEqual([false, false]);
  // Node 1 has waited longer than initdead, so it would continue with the first host that boots.
  world.host(1).powerOff();
  await boot(world);
  expect(places(world)).toEqual(DISPLACED);
});

test('a power failure during the shutdown loses no placement', async () => {
  const world = await displaced();
  await shutDown(world, 1);
  await world.run(1_000);
  for (const host of world.hosts) host.powerOff();
  await boot(world);
  expect(places(world)).toEqual(DISPLACED);
});

test('a host that boots alone powers on its peer, and the services return to their nodes', async () => {
  const world = await displaced();
  await shutDown(world, 1);
  await allOff(world);
  world.host(1).powerOn();
  await world.run(120_000);
  expect([places(world), world.power.powerCommands]).toEqual([DISPLACED, ['on node2']]);
});

test.each([
  ['quorum', 'SUCCESS'],
  ['a view', 'FAIL'],
])('a node without %s powers off, with the result %s', async (lack, code) => {
  const world = await displaced(3);
  for (const node of [1, 3]) await asked(world, world.host(node).leave());
  if (lack === 'a view') world.apply({ kind: 'reset', node: 2 });
  await world.run(15_000);
  expect((await world.host(2).daemon?.shutdown.plan(true))?.nodes).toEqual(['node2']);
  expect((await shutDown(world, 2, { ...UPS, wait: true })).code).toBe(code);
  await world.until('node 2 is off', () => !world.host(2).powered);
});

test.each([UPS, { poweroff: true }])(
  'with %j, a lost node that cannot be fenced fails the command but does not block the power-off',
  async (terms) => {
    const world = await displaced();
    world.power.setMode(2, 'fails');
    world.host(2).powerOff();
    expect(await shutDown(world, 1, { ...terms, wait: true })).toMatchObject({
      code: 'FAIL',
      message: expect.stringMatching(/node2 is not confirmed off.*service:web, service:db/),
    });
    await allOff(world);
  },
);

test.each([
  { nodes: 2, lost: 2, when: 'before' },
  { nodes: 2, lost: 2, when: 'during' },
  { nodes: 2, lost: 1, when: 'during' },
  { nodes: 3, lost: 2, when: 'during' },
  { nodes: 3, lost: 1, when: 'before' },
  { nodes: 3, lost: 1, when: 'during' },
])('node $lost of $nodes, lost $when the shutdown, is fenced and left off', async ({ nodes, lost, when }) => {
  const world = await displaced(nodes);
  const crash = () => world.apply({ kind: 'kill-daemon', node: lost, restart: false });
  if (when === 'before') crash();
  const pending = world.host(nodes === 3 ? 3 : 3 - lost).daemon?.shutdown.begin({ wait: true });
  await world.run(1_000);
  if (when === 'during') crash();
  const { code, message } = await asked(world, pending);
  expect([code, world.host(lost).powered, world.where(DB)]).toEqual(['SUCCESS', false, []]);
  expect(message).toContain(`node${lost} was fenced`);
  expect(/did not stop cleanly: .*service:db/.test(message)).toBe(lost === 2);
  await world.run(120_000);
  expect(world.hosts.filter(({ powered }) => !powered).map(({ id }) => id)).toEqual([lost]);
});

test.each([2, 3])('the command fails on a node that is cut off from a cluster of %i', async (nodes) => {
  const world = await displaced(nodes);
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  world.apply({ kind: 'isolate', node: 1 });
  expect(await shutDown(world, 1, { wait: true })).toMatchObject({
    code: 'FAIL',
    message: expect.stringMatching(/node2 is not confirmed off.*service:web, service:db/),
  });
  expect(places(world)).toEqual(DISPLACED);
});

test('a node that waits for its peer plans with what it runs, and reports a failed stop', async () => {
  const world = await displaced();
  await shutDown(world, 1, {});
  await world.until('the daemons have exited', () => world.hosts.every(({ hasDaemon }) => !hasDaemon));
  world.services.startManually(DB, 1);
  world.services.behave(DB, 1, { stop: 'fail' });
  world.host(1).startDaemon();
  await world.run(10_000);
  expect((await world.host(1).daemon?.shutdown.plan(false))?.stops).toEqual([
    [{ service: DB, node: 'node1' }],
  ]);
  expect(await shutDown(world, 1, { wait: true })).toMatchObject({
    code: 'FAIL',
    message: expect.stringContaining('service:db could not be stopped'),
  });
});

test('stops frozen services despite maintenance and a lock, and keeps those directives', async () => {
  const world = await displaced();
  await asked(world, world.host(1).daemon?.service({ verb: 'freeze', service: WEB }));
  for (const verb of ['lock', 'maintenance-on'] as const)
    await asked(world, world.host(1).daemon?.restrict({ verb }));
  const plan = await world.host(1).daemon?.shutdown.plan(true);
  expect(plan?.warnings.join()).toMatch(/picket thaw service:web.*picket maintenance off.*picket unlock/);
  await shutDown(world, 1);
  await allOff(world);
  world.powerOnAll();
  await world.run(60_000);
  expect(world.where(DB)).toEqual([]);
  for (const verb of ['unlock', 'maintenance-off'] as const)
    await asked(world, world.host(1).daemon?.restrict({ verb }));
  await asked(world, world.host(1).daemon?.service({ verb: 'thaw', service: WEB }));
  await world.until('everything runs', () => isWhole(world));
  expect(places(world)).toEqual(DISPLACED);
});

async function blocked(): Promise<World> {
  const world = await displaced();
  world.services.behave(WEB, 2, { stop: 'fail' });
  const result = await shutDown(world, 1, { poweroff: true, wait: true });
  expect(result).toMatchObject({
    code: 'FAIL',
    message: expect.stringMatching(/picket disable service:web\. .*After the next start, run: picket enable/),
  });
  await world.run(120_000);
  expect(places(world)).toEqual([
    [WEB, [2]],
    [DB, []],
  ]);
  expect(statusOf(world, 2).conditions?.map(({ code }) => code)).toContain('shutdown.blocked');
  return world;
}

test('a failed stop blocks the shutdown until an operator has cleaned up', async () => {
  const world = await blocked();
  world.apply({ kind: 'operator', node: 1, verb: 'disable', service: WEB });
  await allOff(world);
});

test('the status does not report the stopped services as a problem', async () => {
  const world = await blocked();
  for (const node of [1, 2])
    expect(problemSections(statusOf(world, node), { palette: palette(), width: 120 }).join()).not.toContain(
      DB,
    );
});

test('a blocked shutdown can be canceled, which also ends its deadline', async () => {
  const world = await blocked();
  await shutDown(world, 1);
  expect((await asked(world, world.host(2).daemon?.service({ verb: 'enable', service: DB }))).code).toBe(
    'AGAIN',
  );
  await asked(world, world.host(2).daemon?.shutdown.cancel({}));
  await world.run(120_000);
  expect(places(world)).toEqual(DISPLACED);
});

test('with a deadline, the hosts power off despite a failed stop, and the boot clears that state', async () => {
  const world = await blocked();
  expect(await shutDown(world, 2, { ...UPS, wait: true })).toMatchObject({
    code: 'FAIL',
    message: expect.stringContaining('may still be running: service:web on node2'),
  });
  await allOff(world);
  world.powerOnAll();
  await world.until('db and web run', () => [DB, WEB].every((id) => world.where(id).includes(2)));
  expect(world.power.powerCommands).toEqual([]);
});

test('aborts a rolling reboot, which does not resume after the next start', async () => {
  const world = await clusterFrom('two-node-drbd');
  for (const { id } of world.config.services)
    for (const node of [1, 2]) world.services.behave(id, node, { migrate: 'slow' });
  const before = places(world);
  world.apply({ kind: 'reboot-all', node: 1 });
  await world.until('a guest migrates', () =>
    statusOf(world, 1).services.some(({ state }) => state === 'migrating'),
  );
  await shutDown(world, 1);
  await allOff(world);
  await boot(world);
  await world.run(120_000);
  expect(places(world)).toEqual(before);
  expect(world.hosts.map(({ losses }) => losses)).toEqual([1, 1]);
});

test('a guest stops on its leaving node if the target of its migration leaves too', async () => {
  const world = await clusterFrom('two-node-guests');
  world.services.behave(WEB, 1, { migrate: 'slow' });
  world.apply({ kind: 'leave', node: 1 });
  await world.run(2_000);
  world.apply({ kind: 'leave', node: 2 });
  await world.until('both have left', () => world.hosts.every(({ hasDaemon }) => !hasDaemon));
  expect(count(world, /^service:web is active on node2/)).toBe(0);
});

test('a node without a view does not trust an old record that its peer has left', async () => {
  const world = await displaced();
  world.apply({ kind: 'leave', node: 2 });
  await world.run(30_000);
  world.host(1).powerOff();
  world.network.cut(1, 2);
  world.host(2).startDaemon();
  world.host(1).powerOn();
  await world.run(30_000);
  expect(await shutDown(world, 1, { wait: true })).toMatchObject({
    code: 'FAIL',
    message: expect.stringMatching(/node2 is not confirmed off.*its own shutdown needs no action/),
  });
});
