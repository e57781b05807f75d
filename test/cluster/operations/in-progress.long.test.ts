/** Long operations exclude each other, delay no recovery, and leave no lock behind. */
import { expect, test } from 'vitest';
import type { ClientOperation, OperationKind } from '#src/api/types/in-progress.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { configText } from '#src/sim/daemon-run.ts';
import type { SimulatedNode } from '#src/sim/node.ts';
import { asked, isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { guest } from '#test/cluster/support/guests.ts';
import { sample } from '#test/runner/full-length.ts';
import { sharedKeyFile } from '#test/simulator/key-files.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { operate, watchServices } from './steps.ts';

/** Node 1 is the coordinator. Each node runs a guest. */
async function cluster(nodes: number): Promise<World> {
  const services = ['a', 'b', 'c', 'd', 'e'].slice(0, nodes).map((name) => guest(name));
  const world = createWorld(1, { nodes, services }, () => new Map([['picket', () => {}]]));
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  for (const { disk } of world.hosts) disk.put(world.config.heartbeat.auth, sharedKeyFile());
  return world;
}

/** Starts a process that runs until it is killed. */
function client(world: World, node: number, kind: ClientOperation['kind']): ClientOperation {
  const command = { file: 'picket', args: [], env: {}, timeout: Infinity };
  const { pid = 0, startTicks = 0 } = world.host(node).processes.spawn(command, () => {}) ?? {};
  return { kind, command: `picket ${kind}`, who: 'alice', pid, startTicks };
}

function change(world: World, deadtime: number): { text: string; who: string; why: string } {
  const { config } = world;
  return {
    text: configText({ ...config, heartbeat: { ...config.heartbeat, deadtime } }),
    who: 'root',
    why: '',
  };
}

/** Issues the command on the node, which is also the target of a reboot or drill. Resolves with a refusal, or ''. */
async function request(world: World, kind: OperationKind, at: number, dryRun = false): Promise<string> {
  const { daemon, name: node } = world.host(at);
  if (daemon === undefined) throw new Error(`${node} has no daemon`);
  const who = 'alice';
  const commands = {
    shutdown: () => daemon.shutdown.begin({ who }),
    'rolling-reboot': () => daemon.reboots.all({ who, dryRun }),
    drill: () => daemon.reboots.drill({ node, who, dryRun }),
    reboot: () => (dryRun ? daemon.reboots.plan({ node }) : daemon.restrict({ verb: 'reboot', node, who })),
  };
  if (kind === 'shutdown' || kind === 'rolling-reboot' || kind === 'drill' || kind === 'reboot') {
    const { code, message } = await commands[kind]();
    return code === 'SUCCESS' ? '' : message;
  }
  const { state, message, problems } = await daemon.operations.begin({ ...client(world, at, kind), dryRun });
  return state === 'done' ? '' : [message, ...problems].join('\n');
}

const kindsOn = (world: World, node: number) => statusOf(world, node).operations?.map(({ kind }) => kind);

const CANCEL: Readonly<Record<OperationKind, RegExp>> = {
  shutdown: /picket shutdown --cancel/,
  'rolling-reboot': /picket reboot --cancel/,
  drill: /picket online node2/,
  reboot: /picket online node2/,
  'config-apply': /process \d+ on node2/,
  'key-rotate': /process \d+ on node2/,
  'node-change': /process \d+ on node2/,
  storage: /process \d+ on node2/,
};
const KINDS = Object.keys(CANCEL) as OperationKind[];
const PAIRS = KINDS.flatMap((first) => KINDS.map((second) => [first, second] as const));
const mayOverlap = (first: OperationKind, second: OperationKind): boolean =>
  second === 'shutdown' || (first === 'reboot' && second === 'reboot');

/** The guests take so long to move or stop that the operation stays in progress. */
async function during(kind: OperationKind, nodes: number): Promise<World> {
  const world = await cluster(nodes);
  for (const { id } of world.config.services)
    for (const host of world.hosts) world.services.behave(id, host.id, { stop: 'slow', migrate: 'slow' });
  expect(await asked(world, request(world, kind, 2))).toBe('');
  return world;
}

test.each(sample(PAIRS, 3))('%s, then %s', async (first, second) => {
  // Two nodes can reboot together only if the others keep quorum.
  const world = await during(first, first === 'reboot' && second === 'reboot' ? 5 : 3);
  expect(statusOf(world, 3).operations?.[0]).toMatchObject({ kind: first, who: 'alice' });
  for (const dryRun of second === 'shutdown' ? [false] : [true, false]) {
    const refusal = await asked(world, request(world, second, 3, dryRun));
    if (mayOverlap(first, second)) expect(refusal).toBe('');
    else expect(refusal).toMatch(CANCEL[first]);
  }
  expect(kindsOn(world, 1)).toContain(mayOverlap(first, second) ? second : first);
});

test.each(PAIRS.filter(([a, b]) => a <= b && !mayOverlap(a, b) && !mayOverlap(b, a)))(
  'of a simultaneous %s and %s, exactly one begins',
  async (first, second) => {
    const world = await cluster(3);
    const refusals = await asked(world, Promise.all([request(world, first, 2), request(world, second, 3)]));
    expect(refusals.filter((refusal) => refusal === '')).toHaveLength(1);
  },
);

test.each(KINDS)('during %s, plain API clients can only apply a change without restarts', async (kind) => {
  const world = await during(kind, 3);
  const { rolling } = world.host(3).daemon ?? {};
  const refusal = { state: 'refused', problems: [expect.stringMatching(CANCEL[kind])] };
  expect(await asked(world, rolling?.rotateKey({}))).toMatchObject(refusal);
  expect(await asked(world, rolling?.applyConfig(change(world, 8_000)))).toMatchObject(refusal);
  const text = configText({ ...world.config, maxParallel: 3 });
  expect(await asked(world, rolling?.applyConfig({ text, who: 'root', why: '' }))).toMatchObject({
    state: 'done',
  });
});

test.each([1, 2])('a command that was killed on node %i can be repeated immediately', async (node) => {
  const world = await cluster(3);
  const operation = client(world, node, 'storage');
  await asked(world, world.host(node).daemon?.operations.begin(operation));
  const wait = statusOf(world, 3).conditions?.find((one) => hasCode(one, 'operation.running'));
  expect(wait?.text).toBe(`picket storage is running on node${node} (requested by alice)`);
  world.host(node).processes.kill(operation);
  expect(await asked(world, request(world, 'storage', 3), 200)).toBe('');
});

test('a killed command disappears from the status, and does not return with a daemon restart', async () => {
  const world = await cluster(2);
  const operation = client(world, 2, 'storage');
  await asked(world, world.host(2).daemon?.operations.begin(operation));
  world.host(2).processes.kill(operation);
  await world.run(2_000);
  expect([kindsOn(world, 1), kindsOn(world, 2)]).toEqual([[], []]);
  world.apply({ kind: 'restart-daemon', node: 1 });
  await world.until('the daemon has exited', () => !isWhole(world));
  await world.until('the daemon has rejoined', () => isWhole(world));
  expect(kindsOn(world, 1)).toEqual([]);
});

test.each([
  [2, []],
  [1, ['storage']],
])('the guests of node %i fail over, and the record ends only with its own node', async (victim, left) => {
  const world = await cluster(3);
  await asked(world, request(world, 'storage', 2));
  world.host(victim).powerOff();
  await world.run(1_000);
  await world.until(
    'all guests run',
    () => world.config.services.every(({ id }) => world.where(id).length === 1),
    20_000,
  );
  expect(kindsOn(world, 3)).toEqual(left);
  world.host(victim).powerOn();
  await world.until('the node has rejoined', () => isWhole(world));
  expect(kindsOn(world, victim)).toEqual(left);
});

test('an operator can fence a node during an operation', async () => {
  const world = await cluster(3);
  await asked(world, request(world, 'storage', 2));
  const fence = world.host(1).daemon?.fence({ node: 'node3', action: 'reboot' });
  expect(await asked(world, fence)).toMatchObject({ code: 'SUCCESS' });
});

test.each([1, 2])('config apply on node %i keeps its record across all daemon restarts', async (at) => {
  const world = await cluster(3);
  const undisturbed = watchServices(world);
  const operation = client(world, at, 'config-apply');
  const command = { ...change(world, 8_000), operation };
  const operator = { at, request: ({ rolling }: SimulatedNode) => rolling.applyConfig(command) };
  const since = new Set<number | undefined>();
  for (let steps = 0; steps < 4; steps++) {
    await operate(world, [operator], 1);
    await undisturbed();
    since.add(statusOf(world, 3).operations?.[0]?.since);
    expect(await asked(world, request(world, 'reboot', 3))).toContain('picket config-apply is running');
    expect(statusOf(world, 3).warnings.filter((text) => text.includes('cluster.xml'))).toEqual([]);
  }
  expect([...since]).toEqual([expect.any(Number)]);
  expect(await operate(world, [operator])).toMatchObject([{ state: 'done' }]);
  await asked(world, world.host(at).daemon?.operations.end(operation));
  expect(kindsOn(world, 3)).toEqual([]);
});

test('a shutdown stops the command that holds the record at its next step', async () => {
  const world = await during('storage', 2);
  const { pid = 0 } = statusOf(world, 2).operations?.[0] ?? {};
  await asked(world, request(world, 'shutdown', 1));
  const step = world.host(2).daemon?.operations.begin({ ...client(world, 2, 'storage'), pid });
  expect(await asked(world, step)).toMatchObject({
    state: 'refused',
    problems: [expect.stringContaining('shutting down')],
  });
});

test('a node that does not return from its reboot can be removed once it is overdue', async () => {
  const world = await cluster(3);
  const reboot = world
    .host(1)
    .daemon?.restrict({ verb: 'reboot', node: 'node3', who: 'alice', timeout: 120_000 });
  await asked(world, reboot);
  await world.until('node3 has left', () => statusOf(world, 1).nodes[2]?.standing === 'left');
  world.apply({ kind: 'power-off', node: 3 });
  expect(await asked(world, request(world, 'node-change', 1, true))).toContain(
    'a reboot of node3 is in progress',
  );
  await world.run(120_000);
  expect(await asked(world, request(world, 'node-change', 1, true))).toBe('');
});
