/** A node is recorded as left, which exempts it from fencing, only when nothing can be running on it. */
import { describe, expect, test } from 'vitest';
import { createDeparture } from '#src/cluster/operations/departure.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { ledgerOf, record, view } from '#test/membership/support/samples.ts';
import { entry, NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { asked, isWhole, prefers, runningCluster, serviceOn, statusOf } from '../support/cluster.ts';

test('a node that may be running a service that it does not own cannot leave until that is resolved', async () => {
  const world = await runningCluster({
    nodes: 3,
    services: [{ name: 'web', domain: 'first' }],
    domains: [prefers('first', 1, 3)],
  });
  world.services.behave('service:web', 2, { monitor: 'fail', stop: 'hang' });
  world.host(2).killDaemon();
  await world.run(1_000);
  world.host(2).startDaemon();
  await world.until('node 2 is a member again', () => isWhole(world));
  let left: { readonly words: string | undefined } | undefined;
  void world
    .host(2)
    .leave()
    .then((refusal) => {
      left = { words: refusal };
    });
  await world.run(10_000);
  expect(left).toBeUndefined();
  expect([1, 3].map((node) => statusOf(world, node).nodes[1]?.standing)).toEqual(['member', 'member']);
  world.services.behave('service:web', 2, {});
  await world.until('it has left', () => left !== undefined);
  expect(left).toEqual({ words: undefined });
  await world.run(10_000);
  expect(statusOf(world, 1).nodes[1]?.standing).toBe('left');
  expect(world.power.powerCommands).toEqual([]);
  expect(world.services.starts).toEqual(['service:web@1']);
});

test('no node can leave while a service is in the error state, and the message names the service', async () => {
  const timeline = createTimeline();
  const clock = createClock(timeline, NOW, { over: false });
  const messages: string[] = [];
  const inView = view(3, 2, 1, 2);
  const ledger = ledgerOf(record('service:web', entry('error', { owner: 2, why: 'it runs twice' })));
  const membership = {
    agreement: { ledger, ledgerBeforeDoubt: undefined, view: inView, activeView: inView },
    usableView: inView,
    announce: (state: string) => void messages.push(state),
    peers: () => [],
  } as unknown as Membership;
  const departure = createDeparture({
    nodeName: (id) => `node${id}`,
    quorum: { watchdog: undefined, left: async () => {}, handOver: () => true },
    isShuttingDown: () => false,
    self: 1,
    config: () => clusterConfig({ nodes: 2, services: [{ name: 'web' }] }),
    membership: () => membership,
    coordinator: () => undefined,
    local: {} as LocalServices,
    lockspaces: () => ({ here: () => [], has: () => false }),
    nextChange: () => new Promise((resolve) => void clock.after(500, resolve)),
    clock,
    log: SILENT,
  });
  let refusal: string | undefined;
  void departure.leave().then((answer) => {
    refusal = answer;
  });
  await timeline.run(30_000, () => {});
  expect(refusal).toContain('service:web (it runs twice; stop its remaining resources');
  expect(messages).toEqual(['leaving', 'member']);
});

describe('a node whose `systemctl stop` has to wait', () => {
  /** Node 1 is asked to leave, but `held` prevents it. */
  async function waiting() {
    const world = await runningCluster({
      nodes: 3,
      services: [
        { name: 'held', domain: 'first' },
        { name: 'web', domain: 'second' },
        { name: 'bound', domain: 'only' },
      ],
      domains: [
        prefers('first', 1, 2),
        prefers('second', 2, 1),
        { ...prefers('only', 2, 1), restricted: true },
      ],
    });
    await asked(world, world.host(2).daemon?.service({ verb: 'freeze', service: 'held' }));
    const left = world.host(1).leaveWhenPossible();
    await world.until('it has been refused', () => statusOf(world, 1).waits.length > 0);
    await world.run(20_000);
    return { world, left };
  }

  test('is reported by every member, with the reason', async () => {
    const { world, left } = await waiting();
    const text = 'cannot leave the cluster because service:held cannot be moved: frozen';
    expect([1, 2, 3].map((node) => statusOf(world, node).waits)).toEqual([
      [expect.objectContaining({ what: `this node ${text}`, ends: 'run: picket thaw service:held' })],
      [
        expect.objectContaining({
          what: `node1 ${text}`,
          steps: [{ command: ['picket', 'thaw', 'service:held'] }],
        }),
      ],
      [expect.objectContaining({ what: `node1 ${text}` })],
    ]);
    await asked(world, world.host(3).daemon?.service({ verb: 'thaw', service: 'held' }));
    await asked(world, left);
    await world.run(10_000);
    expect(statusOf(world, 2).waits).toEqual([]);
    expect(statusOf(world, 2).nodes[0]?.standing).toBe('left');
  });

  test('reports that first, even after an aborted reboot', async () => {
    const { world } = await waiting();
    const reboot = { verb: 'reboot', node: 'node1', who: 'root', wait: true, timeout: 5_000 } as const;
    expect(await asked(world, world.host(2).daemon?.restrict(reboot))).toMatchObject({ code: 'FAIL' });
    const messages = statusOf(world, 1).waits.map(({ what }) => what);
    expect(messages[0]).toBe(
      'this node cannot leave the cluster because service:held cannot be moved: frozen',
    );
    expect(messages[1]).toMatch(/^reboot of node1 .*was aborted/);
  });

  test('accepts no service that another node can run', async () => {
    const { world } = await waiting();
    const command = { verb: 'relocate', service: 'web', node: 'node1' } as const;
    expect(await asked(world, world.host(3).daemon?.service(command))).toMatchObject({
      code: 'NODE',
      message: 'node1 cannot run service:web: it will leave the cluster as soon as possible',
    });
    const explained = await asked(world, world.host(3).daemon?.explain('web'));
    expect(explained.explanations[0]?.nodes.find(({ node }) => node === 'node1')?.eligible).toBe(false);
    world.host(2).powerOff();
    await world.until('web runs again', () => world.where('service:web').length > 0);
    expect(world.where('service:web')).toEqual([3]);
  });

  test('accepts a service that would otherwise be down', async () => {
    const { world } = await waiting();
    world.host(2).powerOff();
    await world.until('bound runs again', () => world.where('service:bound').length > 0);
    expect(serviceOn(world, 3, 'service:bound').owner).toBe('node1');
  });
});

describe('a node that has left is not fenced', () => {
  async function withoutLast(nodes: number) {
    const world = await runningCluster({ nodes, services: [{ name: 'web' }] });
    await asked(world, world.host(nodes).leave());
    await world.run(5_000);
    return world;
  }

  test.each([false, true])(
    'if one of three reboots (the other restarts its daemon: %s)',
    async (restarts) => {
      const world = await withoutLast(3);
      world.host(1).powerOff();
      await world.run(30_000);
      if (restarts) world.host(2).restartDaemon();
      world.host(1).powerOn();
      await world.run(90_000);
      expect(world.power.powerCommands).toEqual([]);
      expect(world.where('service:web')).toHaveLength(1);
    },
  );

  test('if its only peer reboots, which then waits for it', async () => {
    const world = await withoutLast(2);
    world.host(1).powerOff();
    world.host(1).powerOn();
    await world.run(120_000);
    expect([world.power.powerCommands, world.where('service:web')]).toEqual([[], []]);
  });
});
