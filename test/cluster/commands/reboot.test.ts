/** `picket reboot` drains a node, reboots it and puts it back in service, or aborts if that is unsafe. */
import { describe, expect, test } from 'vitest';
import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import {
  asked,
  eventsOf,
  isWhole,
  prefers,
  runningCluster,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const NAMES = ['a', 'b', 'c'] as const;
const ALL_ON_ONE = {
  nodes: 3,
  services: NAMES.map((name) => ({ name, domain: 'first' })),
  domains: [prefers('first', 1, 2, 3)],
};
const PINNED = {
  nodes: 2,
  services: [
    { name: 'a', domain: 'only1' },
    { name: 'b', domain: 'first' },
  ],
  domains: [{ ...prefers('only1', 1), restricted: true }, prefers('first', 1, 2)],
};

function begin(
  world: World,
  at: number,
  more: Partial<RestrictCommand> = {},
): Promise<CommandResult> | undefined {
  return world
    .host(at)
    .daemon?.restrict({ verb: 'reboot', node: 'node1', who: 'erika', wait: true, ...more });
}

function reboot(world: World, at: number, more?: Partial<RestrictCommand>): Promise<CommandResult> {
  return asked(world, begin(world, at, more), 300_000);
}

function where(world: World): readonly (readonly number[])[] {
  return NAMES.map((name) => world.where(`service:${name}`));
}

function waits(world: World, node: number): string {
  return statusOf(world, node)
    .waits.map(({ what }) => what)
    .join('\n');
}

/** Expects that no node was fenced and that no other node lost power. */
function expectReboots(world: World, ...reboots: readonly number[]): void {
  expect(world.hosts.map(({ losses }) => losses)).toEqual(reboots);
  expect(world.power.powerCommands.filter((command) => !command.startsWith('status'))).toEqual([]);
}

describe('picket reboot', () => {
  test.each([2, 3])('drains the node, reboots it and ends its standby (command on node %i)', async (at) => {
    const world = await runningCluster(ALL_ON_ONE);
    expect(await reboot(world, at)).toEqual({
      code: 'SUCCESS',
      message: 'node1 has no services and is leaving the cluster to reboot',
      owner: null,
    });
    expect(where(world)).toEqual([[2], [2], [2]]);
    await world.until('it is down', () => !world.host(1).hasDaemon);
    for (const node of [2, 3]) {
      expect(statusOf(world, node).nodes[0]).toMatchObject({
        standing: 'left',
        standby: { who: 'erika' },
        reboot: { who: 'erika', failed: null },
      });
      expect(waits(world, node)).toContain('node1 is rebooting (requested by erika)');
    }
    await world.until('the cluster is healthy again', () => isWhole(world), 60_000);
    await world.until('it accepts services again', () => statusOf(world, 3).nodes[0]?.standby === undefined);
    expect(statusOf(world, 2).nodes[0]?.reboot).toBeUndefined();
    expectReboots(world, 1, 0, 0);
    world.host(2).powerOff();
    await world.until('it takes over', () => where(world).every(([node]) => node === 1), 60_000);
  });

  test('works on the node itself while it is the coordinator', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    expect(statusOf(world, 2).view?.coordinator).toBe('node1');
    void begin(world, 1);
    await world.until('it is down', () => !world.host(1).hasDaemon, 60_000);
    await world.until('the cluster is healthy again', () => isWhole(world), 60_000);
    await world.until('it accepts services again', () => statusOf(world, 3).nodes[0]?.standby === undefined);
    expectReboots(world, 1, 0, 0);
    expect(where(world)).toEqual([[2], [2], [2]]);
  });

  test('returns immediately without a wait, and continues in the background', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    expect(await reboot(world, 2, { wait: false })).toMatchObject({
      code: 'SUCCESS',
      message:
        'node1 is in standby; service:a, service:b, service:c are being moved; it will reboot once it has no services',
    });
    expect(waits(world, 3)).toContain('reboot of node1 is pending (requested by erika)');
    await world.until('it is down', () => !world.host(1).hasDaemon, 60_000);
    await world.until('the cluster is healthy again', () => isWhole(world), 60_000);
    expectReboots(world, 1, 0, 0);
  });

  test('keeps a standby that an operator had set before', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    const standby = { verb: 'standby', node: 'node1', who: 'kurt', wait: true } as const;
    await asked(world, world.host(2).daemon?.restrict(standby));
    expect(await reboot(world, 2)).toMatchObject({ code: 'SUCCESS' });
    await world.until('it is down', () => !world.host(1).hasDaemon);
    await world.until('it is back', () => isWhole(world), 60_000);
    await world.until('the reboot is over', () => statusOf(world, 3).nodes[0]?.reboot === undefined);
    expect(statusOf(world, 1).nodes[0]?.standby).toMatchObject({ who: 'kurt' });
  });

  test('is remembered if all nodes lose power before the node rejoins', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    await reboot(world, 2);
    await world.until('it is down', () => !world.host(1).hasDaemon);
    world.host(1).powerOff();
    for (const node of [2, 3]) world.host(node).powerOff();
    for (const node of [2, 3]) world.host(node).powerOn();
    const members = (): number => world.host(3).daemon?.status().view?.members.length ?? 0;
    await world.until('two are back', () => members() === 2, 120_000);
    expect(waits(world, 3)).toContain('node1 is rebooting (requested by erika)');
    await world.run(60_000);
    world.host(1).powerOn();
    await world.until('the cluster is healthy again', () => isWhole(world), 120_000);
    await world.until('it accepts services again', () => statusOf(world, 3).nodes[0]?.standby === undefined);
  });
});

describe('a node is not rebooted', () => {
  test('while a service cannot move, unless --stop is given', async () => {
    const world = await runningCluster(PINNED);
    const response = await reboot(world, 2);
    expect(response.code).toBe('FAIL');
    expect(response.message).toMatch(
      /^Reboot of node1 aborted: service:a stays \(no other node can take it: .*\)\. To retry, run: picket reboot node1 \(add --stop/,
    );
    await world.run(30_000);
    expectReboots(world, 0, 0);
    expect(['a', 'b'].map((name) => world.where(`service:${name}`))).toEqual([[1], [1]]);
    expect(statusOf(world, 1).nodes[0]?.standby).toBeUndefined();
    expect(waits(world, 1)).toContain('reboot of node1 (requested by erika) was aborted: service:a stays');
    expect(await reboot(world, 2, { stop: true })).toMatchObject({ code: 'SUCCESS' });
    await world.until('it is down', () => !world.host(1).hasDaemon);
    expect(world.where('service:a')).toEqual([]);
    await world.until('it is home', () => world.where('service:a').includes(1), 60_000);
    expectReboots(world, 1, 0);
  });

  test('after picket online during the drain', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    world.services.behave('service:a', 1, { stop: 'slow' });
    const response = begin(world, 2);
    await world.run(300);
    expect(
      await asked(world, world.host(3).daemon?.restrict({ verb: 'online', node: 'node1' })),
    ).toMatchObject({ code: 'SUCCESS' });
    expect(await asked(world, response)).toMatchObject({
      code: 'FAIL',
      message: 'reboot of node1 aborted: it was canceled, or the node has already been rebooted',
    });
    await world.run(30_000);
    expectReboots(world, 0, 0, 0);
  });

  test('by a request for an earlier incarnation', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    world.services.behave('service:a', 1, { stop: 'slow' });
    const response = begin(world, 2);
    await world.run(300);
    world.host(1).killDaemon(500);
    expect(await asked(world, response, 300_000)).toMatchObject({ code: 'FAIL' });
    await world.run(60_000);
    expectReboots(world, 0, 0, 0);
    expect(waits(world, 2)).toContain('its picketd restarted, but the host did not reboot');
    expect(eventsOf(world, 3).map(({ name }) => name)).toContain('node.reboot-failed');
  });

  test('when a node that is required for quorum dies during the drain', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    world.services.behave('service:a', 1, { stop: 'slow' });
    void begin(world, 3);
    await world.run(300);
    world.host(3).powerOff();
    await world.until(
      'that is reported',
      () => waits(world, 2).includes('without node1 the cluster would lose quorum'),
      60_000,
    );
    await world.run(60_000);
    expect(world.host(1).losses).toBe(0);
  });

  test('if the other nodes would lose quorum', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    expect(await asked(world, world.host(3).leave())).toBeUndefined();
    expect(await reboot(world, 2)).toMatchObject({
      code: 'QUORUM',
      message:
        'without node1 the cluster would lose quorum (1 of 3 votes), and all services would stop; nothing was rebooted',
    });
    expect(statusOf(world, 2).nodes[0]?.standby).toBeUndefined();
  });

  test('when it cannot leave, and the status shows why', async () => {
    const base = [1, 2].map((id) => {
      const name = `base@node${id}`;
      return { name, id: `service:${name}`, only: id, instanceOf: 'service:base' };
    });
    const world = await runningCluster({ nodes: 2, services: base });
    world.services.behave('service:base@node1', 1, { stop: 'fail' });
    expect(await reboot(world, 2)).toMatchObject({ code: 'SUCCESS' });
    await world.until('that is reported', () => waits(world, 2).includes('could not be stopped'), 60_000);
    expect(waits(world, 2)).toContain(
      'reboot of node1 (requested by erika) was aborted: these services could not',
    );
    expectReboots(world, 0, 0);
  });

  test('if it is offline or does not exist', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    expect(await reboot(world, 2, { node: 'node9' })).toMatchObject({ code: 'NODE' });
    expect(await asked(world, world.host(1).leave())).toBeUndefined();
    expect(await reboot(world, 2)).toMatchObject({ code: 'INVAL' });
  });
});

test('when the coordinator dies during the drain and its successor needs the node for quorum', async () => {
  const world = await runningCluster({ ...ALL_ON_ONE, domains: [prefers('first', 2, 3, 1)] });
  for (const name of NAMES) world.services.behave(`service:${name}`, 2, { stop: 'slow' });
  const response = begin(world, 3, { node: 'node2' });
  await world.run(500);
  world.host(1).powerOff();
  // Two of three nodes remain, so there is no quorum without node 2.
  const { code, message } = await asked(world, response, 300_000);
  expect(code).toBe('FAIL');
  expect(message).toContain(
    'Reboot of node2 aborted: without node2 the cluster would lose quorum (1 of 3 votes)',
  );
  expect(world.host(2).losses).toBe(0);
  world.host(1).powerOn();
  await world.until('all are there', () => statusOf(world, 3).view?.members.length === 3, 120_000);
  expect(await reboot(world, 3, { node: 'node2' })).toMatchObject({ code: 'SUCCESS' });
  await world.until('it is down', () => !world.host(2).hasDaemon, 60_000);
  await world.until('the cluster is healthy again', () => isWhole(world), 120_000);
});
