/** Events during a pending reboot: other reboots, cancellations, lost nodes and view changes. */

import { describe, expect, test } from 'vitest';
import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import { STABLE_FOR } from '#src/fencing/agents/outages.ts';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const NAMES = ['a', 'b', 'c'] as const;
/** Node 1 is the coordinator, and all services run on node 2. */
function allOnTwo(nodes: number): Parameters<typeof runningCluster>[0] {
  return {
    nodes,
    services: NAMES.map((name) => ({ name, domain: 'second' })),
    domains: [prefers('second', 2, 3, 1)],
  };
}

/** Adds an instance on every node that stops last, so that leaving takes time. */
function withBase(nodes: number): Parameters<typeof runningCluster>[0] {
  const plan = allOnTwo(nodes);
  const base = Array.from({ length: nodes }, (_, index) => {
    const name = `base@node${index + 1}`;
    return { name, id: `service:${name}`, only: index + 1, instanceOf: 'service:base' };
  });
  return { ...plan, services: [...plan.services, ...base] };
}

function restrict(world: World, at: number, command: RestrictCommand): Promise<CommandResult> {
  const response = world.host(at).daemon?.restrict({ who: 'erika', ...command });
  if (response === undefined) throw new Error(`node ${at} has no daemon`);
  return response;
}

function reboot(
  world: World,
  at: number,
  node: number,
  more?: Partial<RestrictCommand>,
): Promise<CommandResult> {
  return restrict(world, at, { verb: 'reboot', node: `node${node}`, ...more });
}

function waits(world: World, node: number): string {
  return statusOf(world, node)
    .waits.map(({ what }) => what)
    .join('\n');
}

function losses(world: World): readonly number[] {
  return world.hosts.map((host) => host.losses);
}

/** Makes draining the node take time. */
function stopSlowly(world: World, node: number): void {
  for (const name of NAMES) world.services.behave(`service:${name}`, node, { stop: 'slow' });
}

describe('two concurrent reboots', () => {
  test.each([
    [3, 3],
    [2, 3],
    [1, 2],
  ])('never leave the third node without quorum (commands on nodes %i and %i)', async (one, other) => {
    const world = await runningCluster({ nodes: 3, services: [] });
    const response = [reboot(world, one, 1), reboot(world, other, 2)].map((result) => asked(world, result));
    await Promise.all(response);
    let fewest = 3;
    for (let i = 0; i < 1_000; i++) {
      await world.run(50);
      fewest = Math.min(fewest, world.hosts.filter(({ hasDaemon }) => hasDaemon).length);
    }
    expect(fewest).toBe(2);
    expect(losses(world)[2]).toBe(0);
  });

  test('in a two-node cluster reboot only the first node', async () => {
    const world = await runningCluster({ nodes: 2, services: [] });
    const response = [reboot(world, 1, 1), reboot(world, 2, 2)];
    await Promise.all(response.map((one) => asked(world, one)));
    await world.run(3_000);
    expect(losses(world).toSorted()).toEqual([0, 1]);
  });

  test('of the same node are merged, and do not depend on the requesting nodes', async () => {
    const world = await runningCluster(allOnTwo(5));
    stopSlowly(world, 2);
    void reboot(world, 4, 2);
    void reboot(world, 5, 2);
    await world.run(500);
    world.host(4).powerOff();
    await world.until('it reboots', () => losses(world)[1] === 1, 120_000);
    await world.until('it is back', () => statusOf(world, 1).nodes[1]?.standby === undefined, 120_000);
  });
});

describe('canceling a reboot', () => {
  test('works while the node reports the aborted reboot again', async () => {
    const world = await runningCluster(withBase(3));
    world.services.behave('service:base@node2', 2, { stop: 'fail' });
    void reboot(world, 1, 2);
    await world.until('it fails', () =>
      waits(world, 1).includes('reboot of node2 (requested by erika) was aborted'),
    );
    world.host(3).disk.become('slow');
    const online = restrict(world, 1, { verb: 'online', node: 'node2' });
    await world.run(10);
    void world.host(2).daemon?.notRebooted('"reboot" failed');
    expect(await asked(world, online)).toMatchObject({ code: 'SUCCESS' });
    await world.run(10_000);
    expect(statusOf(world, 1).nodes[1]?.standby).toBeUndefined();
  });

  test('fails once the node has been instructed to leave', async () => {
    const world = await runningCluster(withBase(3));
    world.services.behave('service:base@node2', 2, { stop: 'slow' });
    expect(await asked(world, reboot(world, 3, 2, { wait: true }))).toMatchObject({ code: 'SUCCESS' });
    const late = await asked(world, restrict(world, 3, { verb: 'online', node: 'node2' }));
    expect(late.code).toBe('FAIL');
    expect(late.message).toMatch(/^node2 is already leaving to reboot/);
    await world.until('it reboots', () => losses(world)[1] === 1);
    await world.until(
      'it accepts services',
      () => statusOf(world, 1).nodes[1]?.standby === undefined,
      60_000,
    );
  });

  test('works while the node is offline, so it accepts services when it rejoins', async () => {
    const world = await runningCluster(allOnTwo(3));
    await asked(world, reboot(world, 3, 2, { wait: true }));
    await world.until('it is down', () => !world.host(2).hasDaemon);
    expect(await asked(world, restrict(world, 3, { verb: 'online', node: 'node2' }))).toMatchObject({
      code: 'SUCCESS',
      message: expect.stringContaining('node2 is online and will accept services again when it rejoins'),
    });
    expect(waits(world, 1)).toBe('');
  });
});

describe('a pending reboot is resolved', () => {
  test('when the view changes slowly while the node is drained', async () => {
    const world = await runningCluster(allOnTwo(5));
    stopSlowly(world, 2);
    void reboot(world, 3, 2);
    await world.run(300);
    world.host(5).disk.become('slow');
    world.host(1).powerOff();
    await world.run(20_000);
    world.host(5).disk.become('ok');
    await world.until('it reboots', () => losses(world)[1] === 1, 300_000);
  });

  test('when the daemon that received the command restarts', async () => {
    const world = await runningCluster(allOnTwo(3));
    stopSlowly(world, 2);
    void reboot(world, 3, 2);
    await world.run(300);
    world.host(3).restartDaemon();
    await world.until('it reboots', () => losses(world)[1] === 1, 120_000);
    await world.until('it is back', () => isWhole(world), 60_000);
  });

  test('when no service can move before the timeout', async () => {
    const world = await runningCluster(allOnTwo(3));
    world.power.setMode(3, 'fails');
    void reboot(world, 1, 2, { timeout: 60_000 });
    world.host(3).powerOff();
    await world.until(
      'that is reported',
      () => waits(world, 1).includes('reboot of node2 (requested by erika) was aborted'),
      120_000,
    );
    expect(losses(world)[1]).toBe(0);
  });

  test('when the node leaves for another reason', async () => {
    const world = await runningCluster(allOnTwo(3));
    stopSlowly(world, 2);
    const response = reboot(world, 3, 2, { wait: true });
    await world.run(300);
    void world.host(2).leave();
    expect(await asked(world, response)).toMatchObject({ code: 'FAIL' });
    await world.until('it has left', () => !world.host(2).hasDaemon);
    expect(waits(world, 3)).toContain(
      'reboot of node2 (requested by erika) was aborted: it left the cluster',
    );
    expect(losses(world)).toEqual([0, 0, 0]);
  });

  test('when the node is lost before it is instructed to leave, and its boot ends the standby', async () => {
    const world = await runningCluster(allOnTwo(3));
    stopSlowly(world, 2);
    world.power.setMode(2, 'fails');
    void reboot(world, 3, 2);
    await world.run(300);
    world.host(2).powerOff();
    await world.until(
      'that is reported',
      () => waits(world, 3).includes('reboot of node2 (requested by erika) was aborted'),
      60_000,
    );
    world.power.setMode(2, 'ok');
    world.host(2).powerOn();
    await world.until(
      'it accepts services',
      () => statusOf(world, 3).nodes[1]?.standby === undefined,
      120_000,
    );
  });
});

describe('the last remaining node', () => {
  test('stays up and runs all services if its peer dies while it is leaving', async () => {
    const world = await runningCluster({ ...withBase(2), domains: [prefers('second', 2, 1)] });
    world.services.behave('service:base@node2', 2, { stop: 'slow' });
    expect(await asked(world, reboot(world, 1, 2, { wait: true }))).toMatchObject({ code: 'SUCCESS' });
    world.power.setMode(1, 'fails');
    world.host(1).powerOff();
    await world.run(20_000);
    world.power.setMode(1, 'ok');
    // A device that has failed must report off for a while before it is trusted.
    await world.run(STABLE_FOR);
    await world.until('all runs there', () =>
      NAMES.every((name) => world.where(`service:${name}`).includes(2)),
    );
    expect(losses(world)).toEqual([1, 0]);
    expect(waits(world, 2)).toContain(
      'reboot of node2 (requested by erika) was aborted: no other node is available',
    );
  });

  test('reboots only if its services may be stopped', async () => {
    const world = await runningCluster(allOnTwo(2));
    await asked(world, world.host(1).leave());
    expect(await asked(world, reboot(world, 2, 2))).toMatchObject({ code: 'QUORUM' });
    expect(await asked(world, reboot(world, 2, 2, { stop: true }))).toMatchObject({ code: 'SUCCESS' });
    await world.until('it reboots', () => losses(world)[1] === 1);
  });

  test.each([true, false])('relies on a witness only if the witness responds (%j)', async (answers) => {
    const witness = { host: '10.0.0.250', port: 694, votes: 1 };
    const quorum = { twoNode: false, expectedVotes: 3, waitForAll: false, witness };
    const world = await runningCluster({ ...allOnTwo(2), quorum });
    world.witness.setUp(answers);
    await world.run(10_000);
    const { code } = await asked(world, reboot(world, 1, 2, { wait: true }));
    expect(code).toBe(answers ? 'SUCCESS' : 'QUORUM');
  });
});
