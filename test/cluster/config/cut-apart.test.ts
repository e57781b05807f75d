/** In a two-node partition, only one node receives a new version. That node may be the one that is fenced. */
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import type { ServiceConfig } from '#src/config/model.ts';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { activeResources, follows, nextVersion, push, res, svc } from '#test/cluster/support/configs.ts';

const IDS = ['service:web', 'service:db'];

const onNode2 = (...services: readonly ServiceConfig[]): readonly ServiceConfig[] =>
  services.map((service) => ({ ...service, domain: 'second' }));

test('a disk that moves to another service is never mounted by both, whichever node is fenced', async () => {
  const world = await runningCluster({
    nodes: 2,
    domains: [prefers('second', 2, 1)],
    services: onNode2(svc('web', res('httpd'), res('disk')), svc('db', res('mysql'))),
  });
  for (const node of [1, 2]) world.apply({ kind: 'device', node, mode: 'fails' });
  world.apply({ kind: 'cut', from: 1, to: 2, oneWay: false });
  const isAlone = (node: number): boolean => statusOf(world, node).view?.members.length === 1;
  await world.until('each is alone', () => isAlone(1) && isAlone(2));
  const moved = onNode2(svc('web', res('httpd')), svc('db', res('mysql'), res('disk')));
  expect(await push(world, 2, nextVersion(world.config, 2, moved))).toMatchObject({
    ok: true,
    problems: IDS.map((id) => `${id} will be updated when node1 is confirmed off`),
  });
  await world.run(20_000);

  world.apply({ kind: 'device', node: 2, mode: 'ok' });
  const byOldVersion = { 'service:web@1': 'disk=1 httpd=1', 'service:db@1': 'mysql=1' };
  const isOld = (): boolean => isDeepStrictEqual(activeResources(world, IDS), byOldVersion);
  await world.until('node1 has taken over by the old version', isOld);
  world.apply({ kind: 'heal' });
  await world.until('both follow', () => isWhole(world) && follows(world, 2));
  await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: 'db' }));
  expect(activeResources(world, IDS)).toEqual({
    'service:web@1': 'httpd=1',
    'service:db@2': 'disk=1 mysql=1',
  });
});
