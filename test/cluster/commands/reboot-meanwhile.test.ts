/** What else happens while a node is to reboot: other reboots, operators who change their mind, nodes and views that go. */

import { describe, expect, test } from 'vitest';
import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import { STABLE_FOR } from '#src/fencing/agents/outages.ts';
import type { World } from '#src/sim/world-type.ts';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';

const NAMES = ['a', 'b', 'c'] as const;
/** Node 1 coordinates, and all runs on node 2. */
function allOnTwo(nodes: number): Parameters<typeof runningCluster>[0] {
  return {
    nodes,
    services: NAMES.map((name) => ({ name, domain: 'second' })),
    domains: [prefers('second', 2, 3, 1)],
  };
}

/** The same, with something on every node that goes last: leaving takes its time. */
function withBase(nodes: number): Parameters<typeof runningCluster>[0] {
  const plan = allOnTwo(nodes);
  const base = Array.from({ length: nodes }, (_, index) => {
    const name = `base@node${index + 1}`;
    return { name, id: `service:${name}`, only: index + 1, instanceOf: 'service:base' };
  });
  return { ...plan, services: [...plan.services, ...base] };
}

function say(world: World, at: number, command: RestrictCommand): Promise<CommandResult> {
  const said = world.host(at).daemon?.restrict({ who: 'erika', ...command });
  if (said === undefined) throw new Error(`node ${at} has no daemon`);
  return said;
}

function reboot(
  world: World,
  at: number,
  node: number,
  more?: Partial<RestrictCommand>,
): Promise<CommandResult> {
  return say(world, at, { verb: 'reboot', node: `node${node}`, ...more });
}

function waits(world: World, node: number): string {
  return statusOf(world, node)
    .waits.map(({ what }) => what)
    .join('\n');
}

function losses(world: World): readonly number[] {
  return world.hosts.map((host) => host.losses);
}

/** So that a node takes its time to be emptied. */
function stopSlowly(world: World, node: number): void {
  for (const name of NAMES) world.services.behave(`service:${name}`, node, { stop: 'slow' });
}

describe('two reboots at once', () => {
  test.each([
    [3, 3],
    [2, 3],
    [1, 2],
  ])('never take the quorum from the third node (asked at nodes %i and %i)', async (one, other) => {
    const world = await runningCluster({ nodes: 3, services: [] });
    const said = [reboot(world, one, 1), reboot(world, other, 2)].map((result) => asked(world, result));
    await Promise.all(said);
    let fewest = 3;
    for (let i = 0; i < 1_000; i++) {
      await world.run(50);
      fewest = Math.min(fewest, world.hosts.filter(({ hasDaemon }) => hasDaemon).length);
    }
    expect(fewest).toBe(2);
    expect(losses(world)[2]).toBe(0);
  });

  test('of two nodes: only the first', async () => {
    const world = await runningCluster({ nodes: 2, services: [] });
    const said = [reboot(world, 1, 1), reboot(world, 2, 2)];
    await Promise.all(said.map((one) => asked(world, one)));
    await world.run(3_000);
    expect(losses(world).toSorted()).toEqual([0, 1]);
  });

  test('of the same node, said at two nodes, are one; it needs none of those that asked', async () => {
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

describe('an operator who changes his mind', () => {
  test('is obeyed also while the node says once more that it was not rebooted', async () => {
    const world = await runningCluster(withBase(3));
    world.services.behave('service:base@node2', 2, { stop: 'fail' });
    void reboot(world, 1, 2);
    await world.until('it fails', () => waits(world, 1).includes('node2 was not rebooted'));
    world.host(3).disk.become('slow');
    const online = say(world, 1, { verb: 'online', node: 'node2' });
    await world.run(10);
    void world.host(2).daemon?.notRebooted('"reboot" failed');
    expect(await asked(world, online)).toMatchObject({ code: 'SUCCESS' });
    await world.run(10_000);
    expect(statusOf(world, 1).nodes[1]?.standby).toBeUndefined();
  });

  test('hears that it is too late when the node has been told to go', async () => {
    const world = await runningCluster(withBase(3));
    world.services.behave('service:base@node2', 2, { stop: 'slow' });
    expect(await asked(world, reboot(world, 3, 2, { wait: true }))).toMatchObject({ code: 'SUCCESS' });
    const late = await asked(world, say(world, 3, { verb: 'online', node: 'node2' }));
    expect(late.code).toBe('FAIL');
    expect(late.message).toMatch(/^node2 leaves already and reboots/);
    await world.until('it reboots', () => losses(world)[1] === 1);
    await world.until('it takes services', () => statusOf(world, 1).nodes[1]?.standby === undefined, 60_000);
  });

  test('is obeyed when the node is away: it takes services when it comes, whoever boots it', async () => {
    const world = await runningCluster(allOnTwo(3));
    await asked(world, reboot(world, 3, 2, { wait: true }));
    await world.until('it is down', () => !world.host(2).hasDaemon);
    expect(await asked(world, say(world, 3, { verb: 'online', node: 'node2' }))).toMatchObject({
      code: 'SUCCESS',
      message: 'node2 is online: it takes services again when it is back',
    });
    expect(waits(world, 1)).toBe('');
  });
});

describe('is settled', () => {
  test('when the view changes slowly while it is emptied', async () => {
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

  test('when the daemon that was asked restarts', async () => {
    const world = await runningCluster(allOnTwo(3));
    stopSlowly(world, 2);
    void reboot(world, 3, 2);
    await world.run(300);
    world.host(3).restartDaemon();
    await world.until('it reboots', () => losses(world)[1] === 1, 120_000);
    await world.until('it is back', () => isWhole(world), 60_000);
  });

  test('when nothing can move for longer than it was given', async () => {
    const world = await runningCluster(allOnTwo(3));
    world.power.setMode(3, 'fails');
    void reboot(world, 1, 2, { timeout: 60_000 });
    world.host(3).powerOff();
    await world.until('that is told', () => waits(world, 1).includes('node2 was not rebooted'), 120_000);
    expect(losses(world)[1]).toBe(0);
  });

  test('when the node leaves for another reason', async () => {
    const world = await runningCluster(allOnTwo(3));
    stopSlowly(world, 2);
    const said = reboot(world, 3, 2, { wait: true });
    await world.run(300);
    void world.host(2).leave();
    expect(await asked(world, said)).toMatchObject({ code: 'FAIL' });
    await world.until('it has left', () => !world.host(2).hasDaemon);
    expect(waits(world, 3)).toContain('node2 was not rebooted, as erika asked: it left the cluster');
    expect(losses(world)).toEqual([0, 0, 0]);
  });

  test('when the node is lost before it was told to go; its boot ends the standby', async () => {
    const world = await runningCluster(allOnTwo(3));
    stopSlowly(world, 2);
    world.power.setMode(2, 'fails');
    void reboot(world, 3, 2);
    await world.run(300);
    world.host(2).powerOff();
    await world.until('that is told', () => waits(world, 3).includes('node2 was not rebooted'), 60_000);
    world.power.setMode(2, 'ok');
    world.host(2).powerOn();
    await world.until('it takes services', () => statusOf(world, 3).nodes[1]?.standby === undefined, 120_000);
  });
});

describe('the last node that is left', () => {
  test('stays up when the other one dies while it leaves, and runs everything', async () => {
    const world = await runningCluster({ ...withBase(2), domains: [prefers('second', 2, 1)] });
    world.services.behave('service:base@node2', 2, { stop: 'slow' });
    expect(await asked(world, reboot(world, 1, 2, { wait: true }))).toMatchObject({ code: 'SUCCESS' });
    world.power.setMode(1, 'fails');
    world.host(1).powerOff();
    await world.run(20_000);
    world.power.setMode(1, 'ok');
    // A device that has failed must report off for a while before it is believed.
    await world.run(STABLE_FOR);
    await world.until('all runs there', () =>
      NAMES.every((name) => world.where(`service:${name}`).includes(2)),
    );
    expect(losses(world)).toEqual([1, 0]);
    expect(waits(world, 2)).toContain('node2 was not rebooted, as erika asked: no other node is there');
  });

  test('reboots only if its services may be stopped for it', async () => {
    const world = await runningCluster(allOnTwo(2));
    await asked(world, world.host(1).leave());
    expect(await asked(world, reboot(world, 2, 2))).toMatchObject({ code: 'QUORUM' });
    expect(await asked(world, reboot(world, 2, 2, { stop: true }))).toMatchObject({ code: 'SUCCESS' });
    await world.until('it reboots', () => losses(world)[1] === 1);
  });

  test.each([true, false])('counts on a witness only if it answers (%j)', async (answers) => {
    const witness = { host: '10.0.0.250', port: 694, votes: 1 };
    const quorum = { twoNode: false, expectedVotes: 3, waitForAll: false, witness };
    const world = await runningCluster({ ...allOnTwo(2), quorum });
    world.witness.setUp(answers);
    await world.run(10_000);
    const { code } = await asked(world, reboot(world, 1, 2, { wait: true }));
    expect(code).toBe(answers ? 'SUCCESS' : 'QUORUM');
  });
});
