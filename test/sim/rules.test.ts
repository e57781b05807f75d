/** The simulator detects a violation of each rule when the world or the disk of a daemon is tampered with. */
import { describe, expect, test } from 'vitest';
import type { View } from '#src/membership/types.ts';
import { asked, isWhole, runningCluster } from '#test/cluster/support/cluster.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import type { TestHost } from '#test/simulator/host.ts';
import { AS_IN_THE_GUIDE } from '#test/simulator/pair/config.ts';
import { createPair } from '#test/simulator/pair/pair.ts';
import { createFencingInvariants } from '#test/simulator/rules/fencing-invariants.ts';
import { createInvariants, Violation } from '#test/simulator/rules/invariants.ts';
import { hasNoEligibleNode } from '#test/simulator/rules/obstacles.ts';
import { createPeerInvariants } from '#test/simulator/rules/peer-invariants.ts';
import { createViewInvariants } from '#test/simulator/rules/view-invariants.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { entryOn, stepUntil, tamper } from './support.ts';

const TWO = { nodes: 2, services: [{ name: 'a' }] };
const THREE = { ...TWO, nodes: 3 };

async function violationOf(run: Promise<unknown>): Promise<Violation> {
  const error = await run.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (error instanceof Violation) return error;
  throw new Error(`no rule was violated: ${String(error)}`);
}

/** Simulates a manual start of a service. */
function startManually(
  args: readonly string[],
  input = '',
): Parameters<ReturnType<World['services']['program']>>[0] {
  return {
    command: { file: '', args, env: {}, timeout: 1_000, input },
    after: (_, fn) => fn(),
    exit: () => {},
    onKill: () => {},
  };
}

/** Runs the fence agent on node `by` without its daemon. */
function powerOff(world: World, by: number, target: number): void {
  world.power.program(by)(startManually([], `nodename=node${target}\naction=off\n`));
}

/** Returns a cluster whose startup is too long ago to justify anything. */
async function settledCluster(plan: ClusterPlan): Promise<World> {
  const world = await runningCluster(plan);
  await world.run(20_000);
  return world;
}

/** Returns a cluster with the service on node 1 and with node 3 isolated. */
async function isolatedThird(): Promise<World> {
  const world = await runningCluster(THREE);
  world.power.setMode(3, 'fails');
  world.apply({ kind: 'isolate', node: 3 });
  await world.until('node 3 is alone', () => world.host(3).daemon?.activeView?.members.length === 1);
  return world;
}

describe('S3', () => {
  /** Node 3 has stored the start, which is about to begin. */
  async function startingCluster(): Promise<World> {
    const world = await runningCluster(THREE);
    await asked(world, world.host(1).daemon?.service({ verb: 'disable', service: 'a' }));
    void world.host(1).daemon?.service({ verb: 'enable', service: 'a' });
    await stepUntil(world, () => entryOn(world.host(3), 'service:a')['state'] === 'starting');
    return world;
  }

  test('is violated by a start that a member has not stored', async () => {
    const world = await startingCluster();
    tamper(world.host(3), 'service:a', (value) => ({ ...value, state: 'disabled', owner: 0 }));
    const { rule, detail } = await violationOf(world.run(5_000));
    expect(rule).toBe('S3');
    expect(detail).toContain('node 3 has stored disabled on 0 instead of that start');
  });

  test('holds if a member has stored the start and a later stop', async () => {
    const world = await startingCluster();
    tamper(world.host(3), 'service:a', (value) => ({ ...value, state: 'stopping' }), 1);
    await world.run(5_000);
    expect(world.where('service:a')).toHaveLength(1);
  });

  test('is violated by a start if a member has stored only an earlier stop', async () => {
    const world = await startingCluster();
    tamper(world.host(3), 'service:a', (value) => ({ ...value, state: 'stopping' }), -1);
    const { rule, detail } = await violationOf(world.run(5_000));
    expect(rule).toBe('S3');
    expect(detail).toMatch(/node 3 has stored stopping on \d instead of that start$/);
  });

  test('is violated by a member that acknowledges a change that is not on its disk', async () => {
    const world = await runningCluster(THREE);
    world.host(3).disk.put = () => {};
    world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: 'service:a' });
    const { rule, detail } = await violationOf(world.run(5_000));
    expect(rule).toBe('S3');
    expect(detail).toMatch(/^node 3 reports that it has version \d+ of view .* that is not on its disk$/);
  });

  test('is violated by a start without quorum', async () => {
    const world = await isolatedThird();
    world.services.program(3)(startManually(['start', 'service:a']));
    expect((await violationOf(world.run(10))).message).toMatch(
      /S3 violated .* on node 3 in view .* without quorum/,
    );
  });
});

describe('S4', () => {
  const incarnation = { boot: 'b'.repeat(32), count: 1 };
  const view = (number: number, ...ids: readonly number[]): View => ({
    epoch: { number, proposer: 1, incarnation },
    members: ids.map((id) => ({ id, incarnation })),
  });

  function check(...seen: readonly (readonly [View, View])[]): string | undefined {
    const invariants = createInvariants(() => 0);
    const daemons = seen.map(([first]) => ({ activeView: first }));
    const hosts = daemons.map((daemon, index) => ({ id: index + 1, daemon }) as unknown as TestHost);
    const config = clusterConfig({ nodes: 3, services: [] });
    const views = createViewInvariants({
      config: () => config,
      hosts,
      now: () => 0,
      report: invariants.report,
      granted: () => false,
    });
    views.observe();
    for (const [index, [, second]] of seen.entries())
      (daemons[index] as { activeView: View }).activeView = second;
    views.observe();
    try {
      invariants.check();
    } catch (error) {
      return (error as Violation).message;
    }
    return undefined;
  }

  test('holds while epochs increase and have the same members on every node', () => {
    expect(check([view(1, 1, 2), view(2, 1, 2)], [view(1, 1, 2), view(2, 1, 2)])).toBeUndefined();
  });

  test('is violated by a promise that is not on disk', async () => {
    const world = createWorld(1, THREE);
    world.host(3).disk.put = () => {};
    world.powerOnAll();
    const { rule, detail } = await violationOf(world.run(30_000));
    expect(rule).toBe('S4');
    expect(detail).toMatch(/^node 3 reports that it accepts epoch .* no such promise is on its disk$/);
  });

  test('is violated by an epoch with two different sets of members', () => {
    expect(check([view(1, 1, 2), view(2, 1, 2)], [view(1, 1, 2), view(2, 1, 2, 3)])).toContain('S4 violated');
  });

  test('is violated by a node that returns to an earlier epoch', () => {
    expect(check([view(2, 1, 2), view(1, 1, 2)])).toMatch(/S4 violated .*back to 1/);
  });

  test('is violated by a node that is not a member of its active view', () => {
    expect(check([view(1, 1), view(1, 1)], [view(1, 1), view(1, 1)])).toMatch(/S4 violated .*node 2/);
  });
});

describe('S7', () => {
  test('is violated by a start on another node after a failed stop', () => {
    const invariants = createInvariants(() => 0);
    invariants.startBegan('web', 1);
    invariants.stopFailed('web', 1);
    invariants.startBegan('web', 2);
    expect(invariants.check).toThrow('S7 violated');
  });

  test('holds once the node is confirmed off', () => {
    const invariants = createInvariants(() => 0);
    invariants.startBegan('web', 1);
    invariants.stopFailed('web', 1);
    invariants.nodeProven(1);
    invariants.startBegan('web', 2);
    expect(invariants.check).not.toThrow();
  });
});

describe('S8', () => {
  test('is violated if a member has not stored an acknowledged directive', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: 'service:a' });
    await stepUntil(world, () => entryOn(world.host(2), 'service:a')['frozen'] === true);
    tamper(world.host(2), 'service:a', (value) => ({ ...value, frozen: false }));
    const { rule, detail } = await violationOf(world.run(5_000));
    expect(rule).toBe('S8');
    expect(detail).toContain('the freeze of service:a was acknowledged, but the disk of node 2');
  });

  test('is violated if a directive is lost by the end of the run', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'operator', node: 1, verb: 'disable', service: 'service:a' });
    await world.run(5_000);
    tamper(world.host(2), 'service:a', (value) => ({ ...value, state: 'stopped' }));
    const { rule, detail } = await violationOf(world.repair());
    expect(rule).toBe('S8');
    expect(detail).toContain('at the end node 2 records it as stopped');
  });

  test('holds through a power failure on all nodes', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'operator', node: 1, verb: 'disable', service: 'service:a' });
    await world.run(5_000);
    for (const node of [1, 2, 3]) world.apply({ kind: 'reset', node });
    await world.repair();
    expect(world.where('service:a')).toEqual([]);
  });
});

describe('S9', () => {
  const config = clusterConfig({ nodes: 2, services: [] });
  function heard(lastLife: number, ...names: readonly string[]): () => void {
    const invariants = createInvariants(() => 100_000);
    const hosts = [
      { id: 1, name: 'node1', daemon: {}, lastLife: 100_000, lastStill: -Infinity },
      { id: 2, name: 'node2', daemon: undefined, lastLife, lastStill: -Infinity },
    ] as unknown as readonly TestHost[];
    const now = (): number => 100_000;
    const peers = createPeerInvariants({
      config: () => config,
      hosts,
      flight: () => 10,
      now,
      report: invariants.report,
    });
    for (const name of names) peers.onEvent(1, { sequence: 1, at: 0, name, node: 'node2', message: '' });
    peers.observe();
    return invariants.check;
  }

  test('is violated if a node without a daemon is declared up', () => {
    expect(heard(50_000, 'peer.up')).toThrow('S9 violated');
    expect(heard(99_000, 'peer.up')).not.toThrow();
  });

  test('is violated if a node without a daemon stays up forever', () => {
    expect(heard(0, 'peer.up', 'peer.dead')).toThrow('declared node 2 up');
    expect(heard(0, 'peer.up')).toThrow('shows node 2 as up');
  });
});

async function referencePair(): Promise<World> {
  const pair = createPair(AS_IN_THE_GUIDE, 1);
  await pair.start();
  return pair.world;
}

describe('L1', () => {
  test('is violated by a guest whose I/O stays suspended', async () => {
    const world = await referencePair();
    for (const device of world.drbd.devices)
      Object.defineProperty(world.drbd.side(device, 2), 'frozen', { get: () => true, set: () => {} });
    expect((await violationOf(world.repair())).detail).toContain('its I/O is suspended');
  });

  test.each([
    [2, true],
    [3, false],
  ])(
    'derives from the world whether one of three services that are kept apart fits on %i nodes',
    async (nodes, isKeptOff) => {
      const services = ['a', 'b', 'c'].map((name) => ({ name, keepApart: 'x', autostart: name !== 'c' }));
      const world = createWorld(1, { nodes, services });
      world.powerOnAll();
      await world.run(40_000);
      expect(hasNoEligibleNode(world, 'service:c', () => undefined)).toBe(isKeptOff);
    },
  );

  test('is violated if a node never returns', async () => {
    const world = await runningCluster(THREE);
    const { disk } = world.host(3);
    disk.writes = 'fail';
    disk.become = () => false;
    world.apply({ kind: 'kill-daemon', node: 3, restart: false });
    const { rule, detail } = await violationOf(world.repair());
    expect(rule).toBe('L1');
    expect(detail).toMatch(/node/);
  });

  test('holds after a failed stop once an operator has cleaned up', async () => {
    const world = await runningCluster(THREE);
    const [owner = 0] = world.where('service:a');
    world.apply({ kind: 'behave', service: 'service:a', node: owner, operation: 'stop', manner: 'fail' });
    world.apply({ kind: 'operator', node: 1, verb: 'relocate', service: 'service:a' });
    await world.run(10_000);
    await world.repair();
    expect(world.counts.freed).toBe(1);
    expect(isWhole(world)).toBe(true);
  });
});

describe('L2', () => {
  test('is violated if an isolated node fences another node', async () => {
    const world = await isolatedThird();
    powerOff(world, 3, 1);
    const { rule, detail } = await violationOf(world.run(10));
    expect(rule).toBe('L2');
    expect(detail).toMatch(/node 3 is fencing node 1 although its view .* has no quorum/);
  });

  test('is violated if one of two nodes fences its healthy peer', async () => {
    const world = await settledCluster(TWO);
    powerOff(world, 1, 2);
    expect((await violationOf(world.run(10))).detail).toMatch(/node 2 .* healthy and in contact/);
  });

  test("is violated if only a call of DRBD's handler explains a fence", async () => {
    const world = await referencePair();
    void world
      .host(1)
      .daemon?.drbd.fencePeer({ resource: 'guest1', names: ['node2'], address: '', patience: 60_000 });
    powerOff(world, 1, 2);
    expect((await violationOf(world.run(10))).detail).toMatch(/node 2 .* healthy and in contact/);
  });

  test('is violated by a fence after a silence that is shorter than the deadtime', async () => {
    const world = await settledCluster(TWO);
    world.apply({ kind: 'isolate', node: 2 });
    await world.run(3_000);
    powerOff(world, 1, 2);
    expect((await violationOf(world.run(10))).rule).toBe('L2');
  });

  test('is violated if a node that left cleanly is fenced', async () => {
    const world = await settledCluster(TWO);
    await asked(world, world.host(2).leave());
    world.apply({ kind: 'restart-daemon', node: 1 });
    await world.run(30_000);
    powerOff(world, 1, 2);
    expect((await violationOf(world.run(10))).detail).toMatch(/node 1 saw it leave cleanly/);
  });

  test("exempts an operator's fence, but no later fence", async () => {
    const world = await settledCluster(TWO);
    await asked(world, world.host(1).daemon?.fence({ node: 'node2', action: 'reboot' }));
    await world.run(60_000);
    expect(world.counts).toMatchObject({ fences: 1, fencesJudged: 0, exemptions: [] });
    powerOff(world, 1, 2);
    expect((await violationOf(world.run(10))).rule).toBe('L2');
  });

  test("does not exempt the target of an operator's fence that was refused", async () => {
    const world = await settledCluster({ ...TWO, unfenced: [2] });
    const refused = await asked(world, world.host(1).daemon?.fence({ node: 'node2', action: 'reboot' }));
    expect(refused.code).toBe('INVAL');
    powerOff(world, 1, 2);
    expect((await violationOf(world.run(10))).rule).toBe('L2');
  });

  test('judges the fence that ends a partition', async () => {
    const world = await settledCluster(TWO);
    world.apply({ kind: 'isolate', node: 2 });
    await world.run(30_000);
    expect(world.counts).toMatchObject({ fences: 1, fencesJudged: 1 });
  });

  test.each([
    [2, 300],
    [2, 4_400],
    [3, 300],
  ])('is violated if two of %i nodes power each other off within %i ms', (nodes, took) => {
    expect(bothSwitchedOff(nodes, took)).toThrow('L2 violated');
  });

  test('exempts nodes whose commands take longer than a turn allows', () => {
    expect(bothSwitchedOff(2, 9_000)).not.toThrow();
  });

  /** Nodes 1 and 2 have lost contact and send their commands simultaneously. */
  function bothSwitchedOff(nodes: number, took: number): () => void {
    let now = 100_000;
    const invariants = createInvariants(() => now);
    const made = [1, 2].map((id) => ({ id, powered: true, losses: 0 }));
    const host = (id: number): TestHost => made[id - 1] as unknown as TestHost;
    const fencing = createFencingInvariants({
      exempt: () => {},
      isMisreported: () => false,
      failedStops: { lastReason: () => -Infinity, judge: () => {} },
      lastEvidence: () => -Infinity,
      config: clusterConfig({ nodes, services: [] }),
      host,
      contact: {
        lastSilent: () => now,
        lastLate: () => now,
        lastImpaired: () => -Infinity,
        lastBlank: () => -Infinity,
      },
      hasQuorum: () => true,
      isRequested: () => false,
      lastStorageFault: () => -Infinity,
      now: () => now,
      report: invariants.report,
      weakness: () => undefined,
    });
    const commands = [1, 2].map((target) => ({ target, landed: fencing.fired(3 - target, target) }));
    now += took;
    for (const { target, landed } of commands) {
      landed();
      Object.assign(host(target), { powered: false, losses: 1 });
    }
    return invariants.check;
  }
});

describe('L3', () => {
  const SERVICE = 'service:a';

  /** Runs the agent's stop on the owner, and returns the rule that is violated. */
  async function ruleAfterStop(world: World): Promise<string> {
    const [owner = 0] = world.where(SERVICE);
    world.services.program(owner)(startManually(['stop', SERVICE]));
    return (await violationOf(world.run(10))).rule;
  }

  test('is violated if a healthy service is stopped', async () => {
    expect(await ruleAfterStop(await runningCluster(THREE))).toBe('L3');
  });

  test.each<[string, (owner: number) => Action]>([
    ['a crash from which it has recovered', () => ({ kind: 'crash', service: SERVICE })],
    ['a completed relocation', (node) => ({ kind: 'operator', node, verb: 'relocate', service: SERVICE })],
    ['a restart of the daemon', (node) => ({ kind: 'restart-daemon', node })],
    ['the loss of another node', (node) => ({ kind: 'power-off', node: (node % 3) + 1 })],
    [
      'a monitor that hangs',
      (node) => ({ kind: 'behave', service: SERVICE, node, operation: 'monitor', manner: 'hang' }),
    ],
  ])('does not accept %s as a reason', async (_, action) => {
    const world = await settledCluster(THREE);
    world.apply(action(world.where(SERVICE)[0] ?? 0));
    await world.run(30_000);
    expect(await ruleAfterStop(world)).toBe('L3');
  });
});

test('a device that falsely reports off exempts its node only until the node is really off', () => {
  const invariants = createInvariants(() => 0);
  invariants.startBegan('web', 1);
  invariants.excuse(1);
  invariants.startBegan('web', 2);
  expect(invariants.check).not.toThrow();
  invariants.off(1);
  invariants.startBegan('web', 1);
  expect(invariants.check).toThrow('S2 violated');
});

test.each([
  { copy: 'running', pauses: [], isViolation: true },
  { copy: 'paused', pauses: [true], isViolation: false },
  { copy: 'resumed', pauses: [true, false], isViolation: true },
])('S1 judges a $copy second copy once the exemption has ended', ({ pauses, isViolation }) => {
  const invariants = createInvariants(() => 0);
  invariants.excuse(1);
  for (const node of [1, 2]) invariants.active('web', node, true);
  for (const is of pauses) invariants.setPaused('web', 1, is);
  invariants.endExcuse(1);
  if (isViolation) expect(invariants.check).toThrow('S1 violated');
  else expect(invariants.check).not.toThrow();
});

test('S1 does not exempt the other resources of a paused guest', () => {
  const invariants = createInvariants(() => 0);
  invariants.excuse(1);
  for (const node of [1, 2]) for (const name of ['ip', 'guest']) invariants.active('web', node, true, name);
  invariants.setPaused('web', 1, true, 'guest');
  invariants.endExcuse(1);
  expect(invariants.check).toThrow('S1 violated');
});
