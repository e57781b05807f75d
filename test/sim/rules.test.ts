/** The simulator detects a violation of each rule when the world or the disk of a daemon is tampered with. */
import { describe, expect, test } from 'vitest';
import type { View } from '#src/membership/types.ts';
import type { DeviceMode } from '#src/sim/action.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { createFencingInvariants } from '#src/sim/fencing-invariants.ts';
import type { SimHost } from '#src/sim/host.ts';
import { createInvariants, Violation } from '#src/sim/invariants.ts';
import { createPeerInvariants } from '#src/sim/peer-invariants.ts';
import { createViewInvariants } from '#src/sim/view-invariants.ts';
import { createWorld } from '#src/sim/world.ts';
import type { World } from '#src/sim/world-type.ts';
import { asked, isWhole, runningCluster } from '#test/cluster/support/cluster.ts';
import { entryOn, stepUntil, tamper } from './support.ts';

const THREE = { nodes: 3, services: [{ name: 'a' }] };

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
    const hosts = daemons.map((daemon, index) => ({ id: index + 1, daemon }) as unknown as SimHost);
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
    ] as unknown as readonly SimHost[];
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

describe('L1', () => {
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
    world.power.program(3)(startManually([], 'nodename=node1\naction=off\n'));
    const { rule, detail } = await violationOf(world.run(10));
    expect(rule).toBe('L2');
    expect(detail).toMatch(/node 3 is fencing node 1 although its view .* has no quorum/);
  });

  test.each([
    ['is violated if two nodes power each other off', 'ok', 0],
    ['is violated if they do so through devices with a typical delay', 'late', 4_000],
  ] as const)('%s', (_, mode, lateness) => {
    expect(bothSwitchedOff(mode, lateness)).toThrow('L2 violated');
  });

  test('exempts nodes whose devices have a longer delay', () => {
    expect(bothSwitchedOff('late', 9_000)).not.toThrow();
  });

  test('is violated if two of three nodes power each other off', () => {
    expect(bothSwitchedOff('ok', 0, { nodes: 3 })).toThrow('L2 violated');
  });

  test.each([1, 2])("exempts an operator's fence of node %i, but no later fence", (node) => {
    expect(bothSwitchedOff('ok', 0, { requested: node })).not.toThrow();
    expect(bothSwitchedOff('ok', 0, { requested: node, earlier: true })).toThrow('L2 violated');
  });

  /** `requested` is the target of an operator's fence. With `earlier`, that fence has already been completed. */
  function bothSwitchedOff(
    mode: DeviceMode,
    lateness: number,
    { nodes = 2, requested = 0, earlier = false } = {},
  ): () => void {
    const invariants = createInvariants(() => 100_000);
    const made = [1, 2].map((id) => ({
      id,
      name: `node${id}`,
      powered: true,
      losses: 0,
      lastStill: -Infinity,
      lastSlow: -Infinity,
    }));
    const host = (id: number): SimHost => made[id - 1] as unknown as SimHost;
    const config = clusterConfig({ nodes, services: [] });
    const fencing = createFencingInvariants({
      config: () => config,
      host,
      mode: () => mode,
      lateness: () => lateness,
      now: () => 100_000,
      report: invariants.report,
      weakness: () => undefined,
    });
    if (requested > 0) fencing.asked(requested);
    if (earlier) Object.assign(host(requested), { losses: 1 });
    fencing.fired(1, 2);
    fencing.fired(2, 1);
    for (const [by, target] of [
      [1, 2],
      [2, 1],
    ] as const) {
      fencing.landed(by, target);
      Object.assign(host(target), { powered: false, losses: host(target).losses + 1 });
    }
    return invariants.check;
  }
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
