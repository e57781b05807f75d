/** The daemon drops no DRBD copy silently, whichever client removes the node. */
import { expect, test } from 'vitest';
import type { ConfigApplyResult } from '#src/api/types/config-results.ts';
import type { ConfigApplyCommand } from '#src/api/types/rolling.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { configText } from '#src/sim/daemon-run.ts';
import type { Program } from '#src/sim/processes.ts';
import { asked, isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorld } from '#test/simulator/world.ts';

const DISK = {
  ...RESOURCE_DEFAULTS,
  type: 'sim',
  name: 'web',
  id: 'sim:web',
  attributes: { drbd_resource: 'web' },
};
const USED: ClusterPlan['services'] = [{ name: 'web', resources: [DISK] }];
const HANDLER =
  '<section name="handlers"><option name="fence-peer" value="picket-drbd-fence-peer"/></section>';

function dump(hosts: readonly string[], more = ''): string {
  const sections = hosts.map(
    (name) => `<host name="${name}"><device minor="0"/><disk>/dev/vg0/web</disk></host>`,
  );
  return `<config><resource name="web">${sections.join('')}${more}</resource></config>`;
}

const PAIR = dump(['node1', 'node3.example.org']);
const MOVED = dump(['node1', 'node2']);
const DEAD = undefined;

/** The output of `drbdadm dump-xml` on each host. */
type Dumps = readonly (string | typeof DEAD)[];
type Removal = (fields: Partial<ConfigApplyCommand>) => Promise<ConfigApplyResult>;

async function removalOfNode3(dumps: Dumps, services: ClusterPlan['services']): Promise<Removal> {
  const shell =
    (node: number): Program =>
    (run) =>
      run.command.args.includes('dump-xml') ? run.exit(0, dumps[node - 1]) : run.exit(1);
  const world = createWorld(1, { nodes: 3, services }, (node) => new Map([['sh', shell(node)]]));
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  if (dumps[2] === DEAD) {
    world.host(3).powerOff();
    await world.until('node3 is out of the view', () => statusOf(world, 1).view?.members.length === 2);
  }
  const operation = { kind: 'node-change', command: 'node', who: 'root', pid: 1, startTicks: 0 } as const;
  const command = {
    text: configText(clusterConfig({ nodes: 2, services })),
    who: 'root',
    why: '',
    operation,
  };
  return (fields) => asked(world, world.host(1).daemon?.rolling.applyConfig({ ...command, ...fields }));
}

test.each<[string, Dumps, ClusterPlan['services']]>([
  ['a copy', [PAIR, '', PAIR], USED],
  ['a copy on a dead host', [PAIR, '', DEAD], USED],
  ['a copy that only the second node lists', ['', dump(['node2', 'node3'], HANDLER), DEAD], []],
  ['the only copy of an unused disk', ['', '', dump(['node1', 'node3'], HANDLER)], []],
  ['an unreadable DRBD configuration', ['<config', '', DEAD], USED],
])('%s requires dropCopies', async (_, dumps, services) => {
  const remove = await removalOfNode3(dumps, services);
  const loss = expect.stringMatching(/^node3 .* a copy of DRBD web/);
  for (const fields of [{ dryRun: true }, { force: true }])
    expect(await remove(fields)).toMatchObject({
      state: 'refused',
      problems: expect.arrayContaining([loss]),
    });
  expect((await remove({ dryRun: true, dropCopies: true })).plan?.preview?.warnings).toEqual([loss]);
  expect((await remove({ dropCopies: true })).state).not.toBe('refused');
});

test.each<[string, Dumps, ClusterPlan['services']]>([
  ['the cluster has no DRBD', ['', '', ''], []],
  ['its copy was moved', [MOVED, MOVED, PAIR], USED],
  ['it is dead and has no copy', [MOVED, MOVED, DEAD], USED],
  ['Picket does not manage its DRBD resource', [PAIR, '', PAIR], []],
])('a node is removed if %s', async (_, dumps, services) => {
  const remove = await removalOfNode3(dumps, services);
  expect(await remove({ dryRun: true })).toMatchObject({
    state: 'planned',
    plan: { preview: { warnings: [] } },
  });
});
