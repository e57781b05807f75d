/** A new version of cluster.xml arrives while services are starting: no service takes a resource that another holds. */
import { expect, test } from 'vitest';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { activeResources, follows, nextVersion, push, res, svc } from '#test/cluster/support/configs.ts';
import type { World } from '#test/simulator/world-type.ts';

const IDS = ['a', 'b', 'c'].map((name) => `service:${name}`);
const DOMAINS = [prefers('first', 1, 2), prefers('second', 2, 1)];

/** The names of the resources that are active in two places. */
function twice(world: World): readonly string[] {
  const active = Object.values(activeResources(world, IDS));
  const names = active.flatMap((text) => text.split(' ').map((one) => one.split('=')[0] ?? ''));
  return names.filter((name, index) => names.indexOf(name) !== index);
}

async function watched(world: World, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 50) {
    await world.run(50);
    expect(twice(world)).toEqual([]);
  }
}

test('a queued start does not take a resource that the new version assigns to the service', async () => {
  const world = await runningCluster({
    nodes: 2,
    maxParallel: 1,
    domains: DOMAINS,
    services: [
      { name: 'a', domain: 'first', resources: [res('p'), res('r')] },
      { name: 'b', domain: 'second', resources: [res('q')] },
      { name: 'c', domain: 'second', resources: [res('s')] },
    ],
  });
  const command = (verb: 'disable' | 'enable', service: string) =>
    world.host(1).daemon?.service({ verb, service });
  await asked(world, command('disable', 'b'));
  await asked(world, command('disable', 'c'));
  world.services.behave('service:a', 1, { stop: 'slow' });
  world.services.behave('service:c', 2, { start: 'slow' });
  void command('enable', 'c');
  await world.run(100);
  void command('enable', 'b');
  await world.run(3_000);
  expect(serviceOn(world, 1, 'service:b').state).toBe('starting');
  const [a, b, c] = world.config.services;
  if (a === undefined || b === undefined || c === undefined) throw new Error('three services are expected');
  const next = [{ ...a, resources: [res('r')] }, { ...b, resources: [res('q'), res('p')] }, c];
  void world
    .host(1)
    .daemon?.config.push({ text: configText(nextVersion(world.config, 2, next)), who: 'root', why: '' });
  await watched(world, 2_000);
  expect(serviceOn(world, 2, 'service:b').state).toBe('started');
  const wait = statusOf(world, 2).waits.find(({ what }) => what.startsWith('service:b'));
  expect(wait?.ends).toBe('it is running with the new configuration (service:a still holds sim:p)');
  await watched(world, 20_000);
  expect(follows(world, 2)).toBe(true);
  expect(activeResources(world, IDS)).toEqual({
    'service:a@1': 'r=1',
    'service:b@2': 'p=1 q=1',
    'service:c@2': 's=1',
  });
});

test('two services that are restarted while they swap resources do not deadlock', async () => {
  const world = await runningCluster({
    nodes: 2,
    domains: DOMAINS,
    services: [
      { name: 'a', domain: 'first', resources: [res('p')] },
      { name: 'b', domain: 'second', resources: [res('q')] },
    ],
  });
  world.services.behave('service:a', 1, { stop: 'slow' });
  world.services.behave('service:b', 2, { stop: 'slow' });
  for (const service of ['a', 'b']) void world.host(1).daemon?.service({ verb: 'restart', service });
  await world.run(1_000);
  expect(serviceOn(world, 1, 'service:a').state).toBe('stopping');
  const next = [
    { ...svc('a', res('q')), domain: 'first' },
    { ...svc('b', res('p')), domain: 'second' },
  ];
  void push(world, 1, nextVersion(world.config, 2, next));
  await watched(world, 60_000);
  expect(statusOf(world, 1).waits).toEqual([]);
  expect(follows(world, 2)).toBe(true);
  expect(activeResources(world, IDS)).toEqual({ 'service:a@1': 'q=1', 'service:b@2': 'p=1' });
});

test('neither of two identical pushes succeeds before every member has stored the version', async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const world = await runningCluster({ nodes: 2, services: [{ name: 'a', resources: [res('p')] }] }, seed);
    const text = configText(nextVersion(world.config, 2, [svc('a', res('p'), res('q'))]));
    world.host(2).disk.writes = 'slow';
    const done: string[] = [];
    const command = async (): Promise<void> => {
      const { ok } = (await world.host(1).daemon?.config.push({ text, who: 'root', why: '' })) ?? {
        ok: false,
      };
      done.push(`${ok} ${statusOf(world, 2).configVersion}`);
    };
    let isOver = false;
    void command().then(() => {
      isOver = true;
    });
    let count = 1;
    for (; !isOver; count++) {
      void command();
      await world.run(2);
    }
    await world.until('all are answered', () => done.length === count);
    expect(new Set(done)).toEqual(new Set(['true 2']));
  }
});

test('a removed guest that is frozen is not started elsewhere by the service that takes it over', async () => {
  const guest = { ...svc('g', res('g')), id: 'vm:g', kind: 'vm' as const, domain: 'first' };
  const web = { ...svc('b', res('q')), domain: 'second' };
  const world = await runningCluster({ nodes: 2, domains: DOMAINS, services: [guest, web] });
  const command = (verb: 'freeze' | 'thaw') =>
    asked(world, world.host(1).daemon?.service({ verb, service: 'vm:g' }));
  expect(await command('freeze')).toMatchObject({ code: 'SUCCESS' });
  await push(world, 1, nextVersion(world.config, 2, [web]));
  const taken = { ...web, resources: [res('q'), res('g')] };
  expect(await push(world, 1, nextVersion(world.config, 3, [taken]))).toMatchObject({
    ok: true,
    problems: [
      expect.stringMatching(/^vm:g is unmanaged/),
      'service:b will be updated later: vm:g still holds sim:g',
    ],
  });
  await world.run(20_000);
  expect(world.where('vm:g')).toEqual([1]);
  expect(activeResources(world, ['service:b'])).toEqual({ 'service:b@2': 'q=1' });
  expect(await command('thaw')).toMatchObject({ code: 'SUCCESS' });
  await world.until('all follow', () => follows(world, 3));
  expect(activeResources(world, ['service:b', 'vm:g'])).toEqual({ 'service:b@2': 'g=1 q=1' });
});
