/** Guests that are slow to shut down: each gets its request in time, and only a stop that cannot wait powers one off. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { withForcedOff } from '#src/api/forced-off.ts';
import type { ClusterControl } from '#src/api/operations.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import { pause } from '#src/base/ports.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { change, guestAgent } from '#test/simulator/agents.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '../support/cluster.ts';
import { follows, nextVersion, push } from '../support/configs.ts';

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
  const destroyed: string[] = [];
  vi.spyOn(guestAgent, 'stop').mockImplementation(async (operation) => {
    requested.push(operation.service);
    await pause(operation.ports.clock, SHUTDOWN_MS, operation.force);
    const reason = 'it did not shut down. Fix it';
    if (
      deaf &&
      operation.isGraceful?.() &&
      world.where(operation.service).some((node) => `node${node}` === operation.nodeName)
    )
      return { ok: false, reason, timedOut: false, leftRunning: true };
    if (deaf || operation.force?.aborted) {
      operation.forcedOff?.(reason);
      destroyed.push(operation.service);
    }
    return change(operation, 'stop');
  });
  return { world, requested, destroyed };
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

describe('a guest that does not shut down', () => {
  const APP = 'service:app';
  const deafGuests = (...services: NonNullable<ClusterPlan['services']>) =>
    slowGuests(services, { deaf: true, restricted: false });
  const give = (world: World, order: ServiceCommand) => asked(world, world.host(1).daemon?.service(order));
  /** A guest between its disk and its address, which stops before it. It cannot migrate. */
  const layered = {
    ...guest('db'),
    resources: [
      {
        ...resource('sim', 'disk'),
        children: [{ ...resource('simguest', 'db'), children: [resource('sim', 'ip')] }],
      },
    ],
  };

  /** Also waits for any retry or recovery, and for the monitors to detect a resource that is down. */
  async function expectUntouched({ world, requested, destroyed }: Awaited<ReturnType<typeof deafGuests>>) {
    const requests = requested.length;
    await world.run(120_000);
    for (const { id } of world.config.services) {
      expect(serviceOn(world, 1, id)).toMatchObject({ state: 'started', owner: 'node2', restarts: 0 });
      expect(world.where(id)).toEqual([2]);
    }
    expect([requested.length, destroyed]).toEqual([requests, []]);
    expect(world.hosts.every(({ hasDaemon }) => hasDaemon)).toBe(true);
  }

  test.each(['disable', 'stop', 'restart', 'relocate'] as const)(
    'fails a %s, keeps its resources, and is powered off by the command that is offered',
    async (verb) => {
      const cluster = await deafGuests(layered);
      const { code, steps } = await give(cluster.world, { verb, service: DB });
      expect(code).toBe(verb === 'relocate' ? 'RELO' : 'FAIL');
      expect(steps).toEqual([{ command: ['picket', verb, DB, '--force'] }]);
      await expectUntouched(cluster);
      expect(await give(cluster.world, { verb, service: DB, force: true })).toMatchObject({
        code: 'SUCCESS',
      });
      expect(cluster.destroyed).toEqual([DB]);
    },
  );

  test('is still monitored afterwards, and its recovery is forced', async () => {
    const { world, destroyed } = await deafGuests(guest('db'));
    await give(world, { verb: 'disable', service: DB });
    world.services.crash(DB, 2);
    await world.until('it runs again', () => destroyed.length > 0 && world.where(DB).length > 0);
  });

  test.each([
    ['disable', DB, 'it stays disabled', 'disabled'],
    ['restart', DB, 'Picket recovers it', 'started'],
    ['disable', 'service:base', 'Picket recovers it', 'started'],
  ] as const)('and does so after the %s of %s has failed: %s', async (verb, service, outcome, state) => {
    const { monitor } = guestAgent;
    vi.spyOn(guestAgent, 'monitor').mockImplementation(async (operation, depth) => {
      const result = await monitor(operation, depth);
      return result.status !== 'running' && operation.awaitsShutdown
        ? { ...result, poweredOff: true }
        : result;
    });
    const { world } = await deafGuests(
      { name: 'base', domain: 'home' },
      { ...guest('db'), depend: ['service:base'] },
    );
    const { message } = await give(world, { verb, service });
    world.services.crash(DB, 2);
    await world.run(120_000);
    expect(serviceOn(world, 1, DB).state).toBe(state);
    expect(message).toContain(outcome);
    expect(JSON.stringify(await asked(world, world.host(1).daemon?.why('db')))).not.toContain('on_shutdown');
  });

  test('fails the stop of its dependency, unless that is forced', async () => {
    const cluster = await deafGuests({ name: 'db', domain: 'home' }, { ...guest('app'), depend: [DB] });
    expect(await give(cluster.world, { verb: 'disable', service: DB })).toMatchObject({
      code: 'FAIL',
      message: expect.stringContaining(`${APP} is still running`),
    });
    await expectUntouched(cluster);
    await give(cluster.world, { verb: 'disable', service: DB, force: true });
    expect(running(cluster.world)).toEqual([]);
  });

  test('keeps running if the stop interrupts its migration', async () => {
    const cluster = await deafGuests(guest('db'));
    const { world } = cluster;
    world.services.behave(DB, 2, { migrate: 'hang' });
    world.apply({ kind: 'operator', node: 1, verb: 'migrate', service: DB, target: 1 });
    await world.run(3_000);
    expect(serviceOn(world, 1, DB).state).toBe('migrating');
    expect(await give(world, { verb: 'disable', service: DB })).toMatchObject({ code: 'FAIL' });
    await expectUntouched(cluster);
  });

  test('keeps running if the coordinator restarts during the stop', async () => {
    const cluster = await deafGuests(guest('db'));
    cluster.world.apply({ kind: 'operator', node: 1, verb: 'disable', service: DB });
    await cluster.world.run(2_000);
    cluster.world.apply({ kind: 'restart-daemon', node: 1 });
    await cluster.world.run(60_000);
    await expectUntouched(cluster);
  });

  test.each(['standby', 'reboot'] as const)('stays on its node in a %s', async (verb) => {
    const cluster = await deafGuests(layered);
    const { world } = cluster;
    const drain = world.host(1).daemon?.restrict({ verb, node: 'node2', wait: true });
    const { code, message } = await asked(world, drain, 3_600_000);
    expect([code, message]).toEqual([
      expect.not.stringMatching('SUCCESS'),
      expect.stringContaining(`${DB} is still running`),
    ]);
    expect(message).toContain(`picket relocate ${DB} --force`);
    if (verb === 'standby')
      expect(JSON.stringify(statusOf(world, 2))).toContain(`picket relocate ${DB} --force`);
    await expectUntouched(cluster);
    await give(world, { verb: 'relocate', service: DB, force: true });
    expect(world.where(DB)).toEqual([1]);
  });

  test.each([
    ['changes', 'restart'],
    ['removes', 'disable'],
  ] as const)('fails a configuration change that %s it, until a forced %s', async (what, verb) => {
    const { world, requested, destroyed } = await deafGuests(guest('db'));
    const changed = world.config.services.map((service) => ({
      ...service,
      resources: service.resources.map((one) => ({ ...one, attributes: { changed: 'yes' } })),
    }));
    expect(
      await push(world, 1, nextVersion(world.config, 2, what === 'changes' ? changed : [])),
    ).toMatchObject({
      ok: false,
      problems: [expect.stringContaining(`picket ${verb} ${DB} --force`)],
    });
    await world.run(120_000);
    expect([world.where(DB), requested, destroyed]).toEqual([[2], [DB], []]);
    await give(world, { verb, service: DB, force: true });
    await world.until('the change is applied', () => follows(world, 2));
  });

  test.each<[string, (world: World) => unknown]>([
    ['--force', (world) => world.host(1).daemon?.service({ verb: 'disable', service: DB, force: true })],
    ['a host shutdown', (world) => world.apply({ kind: 'leave', node: 2 })],
    ['a cluster shutdown', (world) => world.host(1).daemon?.shutdown.begin({})],
  ])('is powered off without a second wait if %s follows the command', async (_, follow) => {
    const { world, requested, destroyed } = await deafGuests(guest('db'));
    world.apply({ kind: 'operator', node: 1, verb: 'disable', service: DB });
    await world.run(2_000);
    void follow(world);
    await world.until('it is off', () => world.where(DB).length === 0);
    expect([requested, destroyed]).toEqual([[DB], [DB]]);
  });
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
    const result = await command(world, node, (control) =>
      control.service({ verb, service: DB, force: true }),
    );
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
    void world.host(1).daemon?.service({ verb: 'disable', service: DB, force: true });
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
