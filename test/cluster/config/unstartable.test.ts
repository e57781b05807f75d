/** A version is refused if it would take down a running service, because no member could start the new definition. */
import { expect, test } from 'vitest';
import type { HostCheck } from '#src/cluster/base/configuration.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createProblems } from '#src/config/reading/problems.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, isWhole, prefers, statusOf } from '#test/cluster/support/cluster.ts';
import { nextVersion, push, res, svc } from '#test/cluster/support/configs.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const FINDING = 'cluster.xml:1:1: warning: unit ap.service does not exist (did you mean "app.service"?)';

/** `service:web` runs on node 1. The listed nodes cannot start the resource `ap`. */
async function lackingOn(nodes: readonly number[], allowed = [1, 2]): Promise<World> {
  const problems = createProblems('cluster.xml');
  const place = { at: { line: 1, column: 1 }, path: '/' };
  problems.warning(place, 'unit ap.service does not exist', 'did you mean "app.service"?', {
    prevents: 'sim:ap',
  });
  const hostCheckOf =
    (node: number): HostCheck =>
    async () =>
      nodes.includes(node) ? problems.list : [];
  const domains = [{ ...prefers('first', ...allowed), restricted: true }];
  const services = [{ name: 'web', domain: 'first', resources: [res('disk'), res('app')] }];
  const world = createWorldFrom(clusterConfig({ nodes: 2, domains, services }), 1, undefined, {
    hostCheckOf,
  });
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  return world;
}

function misspelled({ config }: World, disk = res('disk')): ClusterConfig {
  const services = config.services.map((service) => ({ ...service, resources: [disk, res('ap')] }));
  return nextVersion(config, 2, services);
}

test('a node in standby cannot take the service over', async () => {
  const world = await lackingOn([1]);
  await asked(world, world.host(1).daemon?.restrict({ verb: 'standby', node: 'node2', who: 'root' }));
  expect(await push(world, 1, misspelled(world))).toMatchObject({
    ok: false,
    problems: [`node1: ${FINDING}`, expect.anything()],
  });
});

test.each([1, 2])('a push on node %i is refused until the service is disabled', async (node) => {
  const world = await lackingOn([1, 2]);
  expect(await push(world, node, misspelled(world))).toMatchObject({
    ok: false,
    problems: [`node1, node2: ${FINDING}`, expect.stringContaining('first run picket disable')],
  });
  expect([statusOf(world, 1).configVersion, world.services.stops]).toEqual([1, []]);
  await asked(world, world.host(1).daemon?.service({ verb: 'disable', service: 'service:web' }));
  const problems = expect.arrayContaining([`node1, node2: ${FINDING}`]);
  expect(await push(world, node, misspelled(world))).toMatchObject({ ok: true, problems });
});

test('without the host checks, only a change that restarts a running service is refused', async () => {
  const world = await lackingOn([1, 2]);
  for (const { daemon } of world.hosts) daemon?.breakParts(['host']);
  expect(await push(world, 1, misspelled(world))).toMatchObject({
    ok: false,
    problems: [
      expect.stringContaining('cannot check node1'),
      expect.stringContaining('cannot check node2'),
      expect.stringContaining('first run picket disable'),
    ],
  });
  const added = nextVersion(world.config, 2, [...world.config.services, svc('new', res('other'))]);
  expect(await push(world, 2, added)).toMatchObject({ ok: true });
  expect(world.services.stops).toEqual([]);
});

test('the plan is refused before the question', async () => {
  const world = await lackingOn([1, 2]);
  const command = { text: configText(misspelled(world)), who: 'root', why: '', dryRun: true };
  expect(await asked(world, world.host(2).daemon?.rolling.applyConfig(command))).toMatchObject({
    state: 'refused',
    problems: [`node1, node2: ${FINDING}`, expect.stringContaining('first run picket disable')],
  });
});

test('a reload is refused too, and a node outside the restricted domain is no alternative', async () => {
  const world = await lackingOn([1], [1]);
  world.host(1).disk.put('/etc/picket/cluster.xml', Buffer.from(configText(misspelled(world))));
  expect(await asked(world, world.host(1).daemon?.reload())).toMatchObject({ ok: false });
  expect(world.services.stops).toEqual([]);
});

test.each<[string, readonly number[], (world: World) => ClusterConfig]>([
  ['another member can start the service', [1], misspelled],
  ['only the owner has the file, which the running service may provide', [2], misspelled],
  [
    'a changed resource starts first and may provide the file',
    [1, 2],
    (world) => misspelled(world, res('disk', '2')),
  ],
  [
    'the service is new',
    [1, 2],
    ({ config }) => nextVersion(config, 2, [...config.services, svc('new', res('ap'))]),
  ],
])('a push is accepted if %s', async (_, nodes, next) => {
  const world = await lackingOn(nodes);
  expect(await push(world, 1, next(world))).toMatchObject({ ok: true });
});
