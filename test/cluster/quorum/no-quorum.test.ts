/** What a node does with its services after losing quorum, and what it reports. */
import { describe, expect, test } from 'vitest';
import { createNoQuorum } from '#src/cluster/quorum/no-quorum.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { createLife } from '#src/sim/life.ts';
import { redundancy } from '#src/views/derived/redundancy.ts';
import { pageView } from '#src/views/web/page-view.ts';
import {
  eventsOf,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldLog } from '#test/simulator/log.ts';
import type { World } from '#test/simulator/world-type.ts';

const PLAN: ClusterPlan = {
  nodes: 3,
  services: [{ name: 'a' }, { name: 'b' }, { name: 'c', domain: 'third' }],
  domains: [prefers('third', 3, 1, 2)],
};

/** Node 3 is isolated, and survives because its fence device does not respond. */
async function lonely(plan: Partial<ClusterPlan> = {}): Promise<World> {
  const world = await runningCluster({ ...PLAN, ...plan });
  world.power.setMode(3, 'fails');
  world.network.cut(3, 1);
  world.network.cut(3, 2);
  await world.until('it is alone', () => statusOf(world, 3).view?.members.length === 1);
  return world;
}

function eventNames(world: World): readonly string[] {
  return eventsOf(world, 3).flatMap(({ name }) => (name.startsWith('quorum.') ? name : []));
}

function waits(world: World): string {
  return statusOf(world, 3)
    .waits.map(({ what }) => what)
    .join('\n');
}

describe('the minority of three', () => {
  test('keeps its service for no_quorum_grace and shows the deadline', async () => {
    const world = await lonely({ quorum: { noQuorumGrace: 20_000 } });
    await world.run(15_000);
    expect(world.where('service:c')).toEqual([3]);
    expect(waits(world)).toContain('quorum lost (1 of 3 votes): the services on this node will be stopped');
    const wait = statusOf(world, 3).waits.find(({ what }) => what.startsWith('quorum lost'));
    const left = (wait?.until ?? 0) - statusOf(world, 3).at;
    expect(left).toBeGreaterThan(0);
    expect(left).toBeLessThan(5_000);
    expect(eventNames(world)).toEqual(['quorum.lost']);
  });

  test('stops it then, and starts nothing', async () => {
    const world = await lonely();
    await world.until('it is stopped', () => world.where('service:c').length === 0, 8_000);
    await world.run(60_000);
    expect(world.services.starts).toHaveLength(3);
    expect(world.where('service:c')).toEqual([]);
    expect(waits(world)).toContain('the services on this node have been stopped');
    expect(eventNames(world)).toEqual(['quorum.lost', 'quorum.stopping', 'quorum.stopped']);
    // The services of the majority are unaffected.
    expect(['service:a', 'service:b'].flatMap((id) => world.where(id)).toSorted()).toEqual([1, 2]);
  });

  test('reports only last known states, and refuses to start or move a service', async () => {
    const world = await lonely();
    await world.until('it is stopped', () => world.where('service:c').length === 0);
    for (const verb of ['enable', 'restart', 'relocate'] as const)
      expect(await world.host(3).daemon?.service({ verb, service: 'service:c' })).toMatchObject({
        code: 'QUORUM',
      });
    const status = statusOf(world, 3);
    expect(status.services.map(({ state, lastKnown }) => `${state}, ${lastKnown?.state}`)).toEqual(
      Array(3).fill('unknown, started'),
    );
    const page = pageView(status, []);
    expect(page.services[0]).toMatchObject({ state: 'last known: started', tone: 'bad', unknown: true });
    expect(page.nodes.map(({ tone }) => tone)).toEqual(['bad', 'bad', 'good']);
    expect(page.readiness?.title).toBe('No quorum');
  });

  test('dates the absence of the other nodes from their last heartbeat', async () => {
    const world = await runningCluster(PLAN);
    await world.run(120_000);
    world.power.setMode(3, 'fails');
    world.network.cut(3, 1);
    world.network.cut(3, 2);
    await world.run(30_000);
    expect(redundancy(statusOf(world, 3))?.text).toMatch(/node1 offline since \S+ \(3\d s ago\)/);
  });

  test('starts it again when the other nodes return', async () => {
    const world = await lonely();
    await world.until('it is stopped', () => world.where('service:c').length === 0);
    world.network.heal();
    await world.until(
      'all runs again',
      () => isWhole(world) && world.where('service:c').length === 1,
      120_000,
    );
    expect(eventNames(world).at(-1)).toBe('quorum.regained');
    expect(waits(world)).toBe('');
  });

  test('changes nothing if quorum returns within the grace period', async () => {
    const world = await lonely({ quorum: { noQuorumGrace: 30_000 } });
    await world.run(10_000);
    world.network.heal();
    await world.until('all are members', () => isWhole(world));
    await world.run(40_000);
    expect(world.services.stops).toEqual([]);
    expect(world.services.starts).toHaveLength(3);
  });

  test('leaves it running with the freeze policy', async () => {
    const world = await lonely({ quorum: { noQuorumPolicy: 'freeze' } });
    await world.run(60_000);
    expect(world.where('service:c')).toEqual([3]);
    expect(waits(world)).toContain('the services on this node keep running, but no others are started');
    expect(eventNames(world)).toEqual(['quorum.lost', 'quorum.frozen']);
  });

  test('does not stop a frozen service', async () => {
    const world = await runningCluster(PLAN);
    void world.host(1).daemon?.service({ verb: 'freeze', service: 'c' });
    await world.until('it is frozen', () => serviceOn(world, 3, 'service:c').frozen);
    world.power.setMode(3, 'fails');
    world.network.cut(3, 1);
    world.network.cut(3, 2);
    await world.run(30_000);
    expect(world.where('service:c')).toEqual([3]);
  });

  test('reports a failed stop, keeps retrying, and confirms nothing', async () => {
    const world = await runningCluster(PLAN);
    world.services.behave('service:c', 3, { stop: 'fail' });
    world.power.setMode(3, 'fails');
    world.network.cut(3, 1);
    world.network.cut(3, 2);
    await world.until('it has tried', () => eventNames(world).includes('quorum.stop-failed'));
    expect(statusOf(world, 3).warnings.join()).toContain(
      'service:c could not be stopped after quorum was lost',
    );
    await world.run(20_000);
    expect(world.where('service:c')).toEqual([3]);
    world.services.behave('service:c', 3, { stop: 'ok' });
    await world.until('it is stopped', () => world.where('service:c').length === 0);
    expect(statusOf(world, 3).warnings.join()).not.toContain('could not be stopped');
  });
});

test('an isolated daemon that restarts with running services stops them after initdead and the grace period', async () => {
  const world = await lonely({ quorum: { noQuorumGrace: 30_000 } });
  world.host(3).killDaemon(1_000);
  await world.run(25_000);
  expect(world.where('service:c')).toEqual([3]);
  await world.until('it is stopped', () => world.where('service:c').length === 0, 60_000);
});

test('view changes of the majority stop nothing', async () => {
  const world = await runningCluster({ ...PLAN, quorum: { noQuorumGrace: 2_000 } });
  world.host(2).powerOff();
  await world.until('node 2 is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
  world.host(2).powerOn();
  await world.until('all are members', () => isWhole(world), 120_000);
  expect(world.services.stops.filter((stop) => !stop.endsWith('@2'))).toEqual([]);
});

test('a node without a grace period waits for an agreement in progress without busy-looping', async () => {
  const timeline = createTimeline();
  let quorate = true;
  let asked = 0;
  const watch = createNoQuorum({
    config: () => clusterConfig({ ...PLAN, quorum: { noQuorumGrace: 0 } }),
    verdict: () => ({ quorate, reason: 'for the test' }),
    hasView: () => quorate,
    agreeing() {
      asked += 1;
      if (asked > 1_000) throw new Error('asked without end');
      return true;
    },
    exempt: () => false,
    frozen: () => false,
    local: { stop: async () => ({ ok: true }), localState: () => 'running' },
    clock: createClock(timeline, 0, createLife()),
    log: createWorldLog(() => timeline.now).of('node1'),
    emit: () => {},
  });
  watch.check();
  quorate = false;
  watch.check();
  await timeline.run(10_000, () => {});
  expect(asked).toBeGreaterThan(0);
  expect(asked).toBeLessThan(200);
  watch.stop();
});

test('the grace period begins when a view change has failed, however long it took', async () => {
  const timeline = createTimeline();
  let quorate = true;
  const events: string[] = [];
  const watch = createNoQuorum({
    config: () => clusterConfig({ ...PLAN, quorum: { noQuorumGrace: 10_000 } }),
    verdict: () => ({ quorate, reason: 'for the test' }),
    hasView: () => quorate,
    agreeing: () => timeline.now < 9_900,
    exempt: () => false,
    frozen: () => false,
    local: { stop: async () => ({ ok: true }), localState: () => 'running' },
    clock: createClock(timeline, 0, createLife()),
    log: createWorldLog(() => timeline.now).of('node1'),
    emit: ({ name }) => void events.push(name),
  });
  watch.check();
  quorate = false;
  watch.check();
  await timeline.run(17_000, () => {});
  expect(events).toEqual([]);
  await timeline.run(20_000, () => {});
  expect(events).toContain('quorum.stopping');
  watch.stop();
});

test('if quorum returns while services are being stopped, their dependencies keep running', async () => {
  const timeline = createTimeline();
  let quorate = true;
  const running = new Set(['service:base', 'service:user']);
  let stopOf: ((result: { readonly ok: true }) => void) | undefined;
  const base = { name: 'base' };
  const user = { name: 'user', depend: ['service:base'] };
  const watch = createNoQuorum({
    config: () => clusterConfig({ nodes: 3, services: [base, user], quorum: { noQuorumGrace: 1_000 } }),
    verdict: () => ({ quorate, reason: 'for the test' }),
    hasView: () => true,
    exempt: () => false,
    frozen: () => false,
    local: {
      stop: (id) =>
        new Promise((resolve) => {
          stopOf = (result) => {
            running.delete(id);
            resolve(result);
          };
        }),
      localState: (id) => (running.has(id) ? 'running' : 'stopped'),
    },
    clock: createClock(timeline, 0, createLife()),
    log: createWorldLog(() => timeline.now).of('node1'),
    emit: () => {},
  });
  watch.check();
  quorate = false;
  watch.check();
  await timeline.run(5_000, () => {});
  quorate = true;
  watch.check();
  stopOf?.({ ok: true });
  stopOf = undefined;
  await timeline.run(5_000, () => {});
  expect([...running]).toEqual(['service:base']);
  expect(stopOf).toBeUndefined();
  watch.stop();
});

test.each([false, true])('the message names a lease only if the armed watchdog has one (%s)', (hasLease) => {
  const timeline = createTimeline();
  let quorate = true;
  const messages: string[] = [];
  // cluster.xml differs from the armed watchdog until the next boot.
  const watchdog = { device: '/dev/watchdog', timeout: 5_000, ...(!hasLease && { lease: 8_000 }) };
  const watch = createNoQuorum({
    config: () => ({ ...clusterConfig(PLAN), watchdog }),
    verdict: () => ({ quorate, reason: 'for the test' }),
    hasView: () => true,
    exempt: () => false,
    armed: () => true,
    hasLease: () => hasLease,
    frozen: () => false,
    local: { stop: async () => ({ ok: true }), localState: () => 'running' },
    clock: createClock(timeline, 0, createLife()),
    log: createWorldLog(() => timeline.now).of('node1'),
    emit: ({ message }) => void messages.push(message),
  });
  watch.check();
  quorate = false;
  watch.check();
  expect(messages.map((message) => message.includes('lease'))).toEqual([hasLease]);
});
