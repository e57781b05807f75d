/** A new version of cluster.xml is applied on all members or on none, and affects only the services that changed. */
import { describe, expect, test } from 'vitest';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { configText } from '#src/sim/daemon-run.ts';
import {
  asked,
  prefers,
  runningCluster,
  serviceOn,
  simulation,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { activeResources, follows, nextVersion, push, res, svc } from '#test/cluster/support/configs.ts';
import { storedOn } from '#test/cluster/support/stored.ts';

const PLAN = {
  nodes: 2,
  services: [
    { name: 'web', resources: [res('ip'), res('httpd')] },
    { name: 'db', resources: [res('disk', '1', res('mysql'))] },
  ],
};
const ALL = ['service:web', 'service:db', 'service:mail'];

function oldServices({ services }: ClusterConfig) {
  const [web, db] = services;
  if (web === undefined || db === undefined) throw new Error('two services are expected');
  return { web, db };
}

describe('a push', () => {
  test('starts new services and leaves the others untouched', async () => {
    const world = await runningCluster(PLAN);
    const { starts, stops } = world.services;
    const [begun, ended] = [starts.length, stops.length];
    const { web, db } = oldServices(world.config);
    const result = await push(world, 2, nextVersion(world.config, 2, [web, db, svc('mail', res('smtp'))]));
    expect(result).toMatchObject({
      ok: true,
      message: expect.stringContaining('is active on node1, node2'),
    });
    await world.until('mail runs', () => follows(world, 2));
    expect(starts.slice(begun)).toEqual([expect.stringContaining('service:mail@')]);
    expect(stops.slice(ended)).toEqual([]);
    expect(statusOf(world, 1).configDigest).toBe(statusOf(world, 2).configDigest);
  });

  test('is refused if it adds more services than the limit', async () => {
    const world = await runningCluster(PLAN);
    const added = Array.from({ length: 501 }, (_, index) => svc(`s${index}`, res(`r${index}`)));
    const result = await push(world, 2, nextVersion(world.config, 2, [...world.config.services, ...added]));
    expect(result).toMatchObject({ ok: false, message: expect.stringContaining('adds 501 services') });
    expect(statusOf(world, 1).services).toHaveLength(2);
  });

  test('creates the record of a new service with the version, ignoring older records of that name', async () => {
    const world = await runningCluster(PLAN);
    const { web, db } = oldServices(world.config);
    const next = nextVersion(world.config, 2, [web, db, svc('mail', res('smtp'))]);
    void world.host(1).daemon?.config.push({ text: configText(next), who: 'root', why: '' });
    const records = (node: number) =>
      new Map(storedOn(world, node).records.map(({ key, value }) => [key, value]));
    const version = (node: number) => (records(node).get('config') as { version?: number }).version;
    for (const node of [1, 2]) {
      for (let ms = 0; ms < 500 && version(node) !== 2; ms++) await world.run(1);
      expect(version(node)).toBe(2);
      expect(records(node).get('service:mail')).toMatchObject({ state: 'stopped', owner: 0 });
    }
  });

  test('restarts only the resources that changed', async () => {
    const world = await runningCluster(PLAN);
    const { owner } = serviceOn(world, 1, 'service:web');
    const { starts, stops } = world.services;
    const [begun, ended] = [starts.length, stops.length];
    const { db } = oldServices(world.config);
    const result = await push(
      world,
      1,
      nextVersion(world.config, 2, [svc('web', res('ip'), res('httpd', '2')), db]),
    );
    expect(result).toMatchObject({ ok: true, problems: [] });
    expect(activeResources(world, ['service:web'])).toEqual({
      [`service:web@${owner?.slice(-1)}`]: 'httpd=2 ip=1',
    });
    expect(stops.slice(ended)).toEqual([`service:web@${owner?.slice(-1)}`]);
    expect(starts.slice(begun)).toEqual([`service:web@${owner?.slice(-1)}`]);
    expect(serviceOn(world, 2, 'service:web')).toMatchObject({ state: 'started', owner });
  });

  test('stops and forgets removed services', async () => {
    const world = await runningCluster(PLAN);
    const { web } = oldServices(world.config);
    const result = await push(world, 1, nextVersion(world.config, 2, [web]));
    expect(result).toMatchObject({ ok: true, problems: [] });
    expect(world.where('service:db')).toEqual([]);
    await world.until('it is forgotten', () => follows(world, 2));
    for (const node of [1, 2]) {
      expect(statusOf(world, node).services.map(({ id }) => id)).toEqual(['service:web']);
      expect(statusOf(world, node).warnings).toEqual([]);
    }
  });

  test('moves a resource from one service to another: the stop comes before the start', async () => {
    const world = await runningCluster(PLAN);
    const next = [svc('web', res('ip')), svc('db', res('disk', '1', res('mysql')), res('httpd'))];
    const lines = world.events.length;
    expect(await push(world, 1, nextVersion(world.config, 2, next))).toMatchObject({
      ok: true,
      problems: [],
    });
    const texts = world.events.slice(lines).map(({ text }) => text);
    const stopped = texts.findIndex((text) => /resource.stopped sim:httpd of service:web/.test(text));
    const starting = texts.findIndex((text) =>
      /resource.starting starting sim:httpd of service:db/.test(text),
    );
    expect(stopped).toBeGreaterThan(-1);
    expect(starting).toBeGreaterThan(stopped);
    expect(Object.values(activeResources(world, ALL)).toSorted()).toEqual(['disk=1 httpd=1 mysql=1', 'ip=1']);
  });

  test('is rejected if any host objects, regardless of the coordinator', async () => {
    const world = await runningCluster(PLAN);
    const { web, db } = oldServices(world.config);
    for (const own of ['node1', 'node2']) {
      const mine = { ...res('smtp'), attributes: { own } };
      expect(await push(world, 1, nextVersion(world.config, 2, [web, db, svc('mail', mine)]))).toMatchObject({
        ok: false,
        message: expect.stringContaining('was rejected and is not used by any node'),
        problems: [`${own}: service:mail: sim:smtp: the resource belongs to this host`],
      });
      expect(statusOf(world, 1).configVersion).toBe(1);
    }
  });

  test('does nothing for the same text, and rejects an older version or different content', async () => {
    const world = await runningCluster(PLAN);
    const { web, db } = oldServices(world.config);
    expect(await push(world, 1, world.config)).toMatchObject({
      ok: true,
      message: expect.stringMatching(/^version 1 \(\w{12}\) is already active$/),
    });
    expect(await push(world, 2, nextVersion(world.config, 1, [web]))).toMatchObject({
      ok: false,
      code: 'INVAL',
      message: expect.stringMatching(
        /the same version but different content \(\w{12}\); .* use picket config apply/,
      ),
    });
    expect(await push(world, 2, nextVersion(world.config, 0, [web, db]))).toMatchObject({
      ok: false,
      message: expect.stringContaining('config_version 0 is too low'),
    });
    expect(statusOf(world, 2).configVersion).toBe(1);
  });

  test('that a member rejects changes nothing on any node', async () => {
    const world = await runningCluster(PLAN);
    const { web } = oldServices(world.config);
    const stops = world.services.stops.length;
    const { disk } = world.host(2);
    disk.room = disk.used();
    const result = await push(world, 1, nextVersion(world.config, 2, [web]));
    expect(result).toMatchObject({
      ok: false,
      message: expect.stringContaining('rejected and is not used by any node'),
      problems: [expect.stringMatching(/^node2: .*no space left/)],
    });
    disk.room = Infinity;
    await world.run(5_000);
    for (const node of [1, 2]) expect(statusOf(world, node).configVersion).toBe(1);
    expect(world.services.stops).toHaveLength(stops);
  });

  test('that requires a daemon restart is rejected by every node, with the reason', async () => {
    const world = await runningCluster(PLAN);
    const { config } = world;
    const next = { ...config, version: 2, heartbeat: { ...config.heartbeat, deadtime: 9_000 } };
    const result = await push(world, 1, next);
    expect(result.ok).toBe(false);
    expect(result.problems).toEqual([
      expect.stringMatching(/^node1: <heartbeat> changed: .*picket config apply/),
      expect.stringMatching(/^node2: <heartbeat> changed: .*picket config apply/),
    ]);
  });

  test('requires a frozen service to be thawed first', async () => {
    const world = await runningCluster(PLAN);
    const { db } = oldServices(world.config);
    world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: 'service:web' });
    await world.until('it is frozen', () => serviceOn(world, 1, 'service:web').frozen);
    const result = await push(
      world,
      1,
      nextVersion(world.config, 2, [svc('web', res('ip', '2'), res('httpd')), db]),
    );
    expect(result).toMatchObject({
      ok: false,
      problems: [expect.stringContaining('picket thaw service:web')],
      steps: [{ command: ['picket', 'thaw', 'service:web'] }],
    });
    expect(statusOf(world, 1).configVersion).toBe(1);
  });
});

describe('failures during a rollout', () => {
  test('a failed service is recovered normally, with the new version', async () => {
    const world = await runningCluster(PLAN);
    const { db } = oldServices(world.config);
    for (const node of [1, 2]) world.services.behave('service:web', node, { start: 'fail' }, 'httpd');
    const pushed = push(
      world,
      1,
      nextVersion(world.config, 2, [svc('web', res('ip'), res('httpd', '2')), db]),
    );
    await world.until('its recovery', () =>
      simulation(world, 1, { service: 'service:web' }).includes('service.recovering'),
    );
    for (const node of [1, 2]) world.services.behave('service:web', node, {}, 'httpd');
    expect(await pushed).toMatchObject({ ok: true });
    await world.until('all follow', () => follows(world, 2), 120_000);
    expect(Object.values(activeResources(world, ['service:web']))).toEqual(['httpd=2 ip=1']);
  });

  test('a service that an operator restarts still waits for a resource that another service holds', async () => {
    const domains = [prefers('first', 1, 2), prefers('second', 2, 1)];
    const [web, db] = PLAN.services as [(typeof PLAN.services)[0], (typeof PLAN.services)[1]];
    const services = [
      { ...web, domain: 'first' },
      { ...db, domain: 'second' },
    ];
    const world = await runningCluster({ ...PLAN, domains, services });
    const [oldWeb, oldDb] = world.config.services as [ServiceConfig, ServiceConfig];
    world.services.behave('service:web', 1, { stop: 'slow' }, 'httpd');
    const next = [
      { ...oldWeb, resources: [res('ip')] },
      { ...oldDb, resources: [res('disk', '1', res('mysql')), res('httpd')] },
    ];
    const pushed = push(world, 1, nextVersion(world.config, 2, next));
    await world.until('the version is active', () => statusOf(world, 2).configVersion === 2);
    const restarted = world.host(2).daemon?.service({ verb: 'restart', service: 'db' });
    while (!world.services.active('service:db', 2).has('httpd')) {
      await world.run(50);
      const both =
        world.services.active('service:db', 2).has('httpd') &&
        world.services.active('service:web', 1).has('httpd');
      expect(both).toBe(false);
    }
    expect(await asked(world, restarted)).toMatchObject({ code: 'SUCCESS' });
    expect(await pushed).toMatchObject({ ok: true });
  });

  test('a failed stop keeps the service in place and blocks services that need its resources', async () => {
    const world = await runningCluster(PLAN);
    const { db } = oldServices(world.config);
    for (const node of [1, 2]) world.services.behave('service:web', node, { stop: 'fail' }, 'httpd');
    const next = nextVersion(world.config, 2, [svc('web', res('ip')), db, svc('mail', res('httpd'))]);
    const result = await push(world, 1, next);
    expect(result).toMatchObject({ ok: true, message: expect.stringContaining('2 services did not start') });
    expect(result.problems).toEqual([
      expect.stringContaining('service:web has failed'),
      'service:mail did not start: service:web still holds sim:httpd',
    ]);
    await world.run(20_000);
    expect(serviceOn(world, 1, 'service:web').state).toBe('failed');
    expect(world.where('service:mail')).toEqual([]);
    expect(statusOf(world, 1).waits.map(({ what }) => what)).toContainEqual(
      expect.stringContaining('no node can run service:mail: service:web still holds sim:httpd'),
    );
  });

  test('a service that could not start is retried immediately when its configuration is corrected', async () => {
    const world = await runningCluster(PLAN);
    const { db } = oldServices(world.config);
    for (const node of [1, 2]) world.services.behave('service:db', node, { start: 'fail' });
    world.services.crash('service:db', world.where('service:db')[0] ?? 0);
    await world.until('it starts nowhere', () => serviceOn(world, 1, 'service:db').state === 'stopped');
    await world.run(60_000);
    for (const node of [1, 2]) world.services.behave('service:db', node, {});
    const next = nextVersion(world.config, 2, [
      ...world.config.services.filter((one) => one !== db),
      svc('db', res('disk', '2')),
    ]);
    expect(await push(world, 1, next)).toMatchObject({ ok: true, problems: [] });
    expect(serviceOn(world, 1, 'service:db').state).toBe('started');
  });
});
