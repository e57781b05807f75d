/** Guests that are slow to shut down: each gets its request in time, and a forced power-off is reported. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { withForcedOff } from '#src/api/forced-off.ts';
import type { ClusterControl } from '#src/api/operations.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { pause } from '#src/host/ports.ts';
import type { ClusterPlan } from '#src/sim/cluster-config.ts';
import { guestAgent } from '#src/sim/guest-agent.ts';
import { change } from '#src/sim/services.ts';
import type { World } from '#src/sim/world-type.ts';
import { asked, prefers, runningCluster } from '../support/cluster.ts';

const DB = 'service:db';
const SHUTDOWN_MS = 18_000;

afterEach(() => void vi.restoreAllMocks());

const resource = (type: string, name: string) => ({
  ...RESOURCE_DEFAULTS,
  type,
  name,
  id: `${type}:${name}`,
});
const guest = (name: string) => ({ name, domain: 'home', resources: [resource('simguest', name)] });
const thirty = Array.from({ length: 30 }, (_, index) => guest(`slow${index}`));
const running = (world: World) =>
  world.config.services.flatMap(({ id }) => (world.where(id).length > 0 ? id : []));

/** All services run on node 2. `requested` lists the guests that have received their shutdown request. */
async function slowGuests(services: ClusterPlan['services'], { deaf = false, restricted = true } = {}) {
  const world = await runningCluster({
    nodes: 2,
    services,
    domains: [{ ...prefers('home', 2), restricted }],
  });
  const requested: string[] = [];
  vi.spyOn(guestAgent, 'stop').mockImplementation(async (operation) => {
    requested.push(operation.service);
    await pause(operation.ports.clock, SHUTDOWN_MS, operation.force);
    if (deaf || operation.force?.aborted) operation.forcedOff?.('it did not shut down. Fix it');
    return change(operation, 'stop');
  });
  return { world, requested };
}

/** Runs a command as the API server does. */
function command(world: World, node: number, run: (control: ClusterControl) => Promise<unknown>) {
  const { daemon } = world.host(node);
  return asked(world, daemon && withForcedOff(daemon, () => run(daemon)));
}

/** Node 2 restarts its daemon while node 1 is off, so it waits for its peer with its services still running. */
async function loseView(world: World): Promise<void> {
  world.power.setMode(1, 'fails');
  world.host(1).powerOff();
  world.apply({ kind: 'kill-daemon', node: 2, restart: false });
  await world.run(60_000);
  world.host(2).startDaemon();
  await world.run(10_000);
  expect(world.host(2).daemon?.activeView).toBeUndefined();
}

describe('with 30 slow guests', () => {
  test('a shutdown with a limit destroys none, whatever its priority', async () => {
    const { world } = await slowGuests([...thirty, { ...guest('db'), priority: 10 }]);
    const result = await command(world, 1, ({ shutdown }) => shutdown.begin({ within: 45_000, wait: true }));
    expect(result).toMatchObject({ code: 'SUCCESS' });
    expect(result).not.toHaveProperty('forcedOff');
  });

  test.each(['with', 'without'])(
    'a node that leaves %s a view requests all shutdowns together',
    async (view) => {
      const { world, requested } = await slowGuests([
        ...thirty,
        guest('db'),
        { ...guest('app'), depend: [DB] },
      ]);
      if (view === 'without') await loseView(world);
      world.apply({ kind: 'leave', node: 2 });
      await world.until('a guest is off', () => running(world).length < 32);
      expect(requested.filter((id) => id !== DB)).toHaveLength(31);
      await world.until('db has its request', () => requested.includes(DB));
      expect(world.where('service:app')).toEqual([]);
      await world.until('node 2 has left', () => !world.host(2).hasDaemon);
    },
  );
});

test.each([
  [{}, 8],
  [{ within: 600_000 }, 30],
])('a shutdown with %j stops the storage of %i guests at a time', async (terms, count) => {
  const services = thirty.map((one) => ({
    ...one,
    resources: [{ ...resource('sim', 'disk'), name: `${one.name}-disk`, children: one.resources }],
  }));
  const { world } = await slowGuests(services);
  for (const { name } of services)
    world.services.behave(`service:${name}`, 2, { stop: 'slow' }, `${name}-disk`);
  await command(world, 1, ({ shutdown }) => shutdown.begin(terms));
  await world.run(SHUTDOWN_MS + 6_000);
  expect(running(world)).toHaveLength(30 - count);
});

test('adding a limit to a shutdown releases the queued stops', async () => {
  const { world } = await slowGuests(thirty.map(({ name, domain }) => ({ name, domain })));
  for (const { name } of thirty) world.services.behave(`service:${name}`, 2, { stop: 'hang' });
  for (const [terms, count] of [
    [{}, 8],
    [{ within: 15_000 }, 30],
  ] as const) {
    await command(world, 1, ({ shutdown }) => shutdown.begin(terms));
    await world.run(1_000);
    expect(world.services.stops).toHaveLength(count);
  }
});

describe('a forced power-off', () => {
  const MESSAGE = 'service:db was forcibly powered off on node2: it did not shut down. Fix it';
  const REPORTED = { forcedOff: [DB], message: expect.stringContaining(MESSAGE) };
  const deafGuest = async () => (await slowGuests([guest('db')], { deaf: true, restricted: false })).world;

  async function expectOnRecord(world: World): Promise<void> {
    for (const { daemon } of world.hosts) {
      const events = (await daemon?.events(0))?.filter(({ name }) => name === 'service.forced-off');
      expect(events).toMatchObject([{ service: DB, node: 'node2', message: MESSAGE }]);
      expect(JSON.stringify(await asked(world, daemon?.why('db')))).toMatch(/forcibly powered off.*Fix it/);
    }
  }

  test.each([
    ['disable', 1],
    ['stop', 2],
    ['restart', 1],
    ['relocate', 2],
  ] as const)('is reported by %s on node %i, by an event and by why', async (verb, node) => {
    const world = await deafGuest();
    const result = await command(world, node, (control) => control.service({ verb, service: DB }));
    expect(result).toMatchObject({ code: 'SUCCESS', ...REPORTED });
    await expectOnRecord(world);
  });

  test.each([1, 2])('is reported by a shutdown on node %i for each guest', async (node) => {
    const { world } = await slowGuests(thirty);
    const result = await command(world, node, ({ shutdown }) =>
      shutdown.begin({ within: 5_000, wait: true }),
    );
    expect(result).toHaveProperty('forcedOff.length', 30);
  });

  test('is recorded although the coordinator restarts during the stop', async () => {
    const world = await deafGuest();
    world.apply({ kind: 'operator', node: 1, verb: 'disable', service: DB });
    await world.run(2_000);
    world.apply({ kind: 'restart-daemon', node: 1 });
    await world.run(60_000);
    await expectOnRecord(world);
  });

  test('is reported by a node that waits for its peer', async () => {
    const world = await deafGuest();
    await loseView(world);
    expect(await command(world, 2, ({ shutdown }) => shutdown.begin({ wait: true }))).toMatchObject(REPORTED);
  });
});
