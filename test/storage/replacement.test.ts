/** Three hosts: `picket node add`'s limits, new disks, and `picket node rebuild --replaces`. */
import { expect, test } from 'vitest';
import { addNode, removeNode } from '#src/admin/setup/edit-nodes.ts';
import type { DesignName } from '#src/admin/storage/designs/design.ts';
import { planDiskCreate } from '#src/admin/storage/disk-create.ts';
import { planNodeRebuild } from '#src/admin/storage/node-rebuild.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { diskAttach, guestCreate, nodeRebuild } from './commands.ts';
import { guestRestore } from './copies.ts';
import { configOf } from './model/daemon.ts';
import { replicate } from './model/replication.ts';
import { run } from './model/run.ts';
import { GIB, type World } from './model/state.ts';
import { guestRevert, guestSnapshot } from './snapshots.ts';
import { cutLink, disable, installedHost, peerAway, populatedWorld, replaceDisk, succeed } from './worlds.ts';

const DISKS = ['db', 'spare', 'web'];
const NODE = { name: 'node3', ips: ['192.0.2.3', '198.51.100.3'], bmc: undefined, outlets: [], self: false };
const replace: Planner = (cluster) =>
  planNodeRebuild(cluster, 'node3', { replaces: 'node2', device: ['/dev/sdb'], sshKeys: false });
const nodesOf = ({ clusterXml }: World) =>
  Object.fromEntries(configOf(clusterXml).services.map(({ name, nodes }) => [name, nodes?.join(' ')]));
const contentsOn = ({ hosts }: World, index: number) =>
  DISKS.map((name) => hosts[index]?.groups.get('vg0')?.volumes.get(name)?.content);
const DATA = DISKS.map((name) => `data of ${name}`);

function textOf(edited: { text: string } | { problem: string }): string {
  return 'text' in edited ? edited.text : expect.fail(edited.problem);
}

async function withThirdHost(change = (text: string) => text, design: DesignName = 'drbd'): Promise<World> {
  const world = await populatedWorld(design);
  const text = change(world.clusterXml).replace('<clusternodes>', '<fence_daemon allow_none="yes"/>$&');
  const holders = [...DISKS, 'storage'].map((name) => ({ name, nodes: ['node1', 'node2'] }));
  world.clusterXml = textOf(addNode(text, configOf(text), NODE, holders));
  world.hosts.push(installedHost('node3'));
  return world;
}

function expectReplaced(world: World): void {
  expect([0, 1, 2].map((index) => contentsOn(world, index))).toEqual([DATA, DATA, DATA]);
  expect(nodesOf(world)).toEqual({ db: 'node1 node3', web: 'node1 node3' });
  expect(
    world.hosts.map(({ resources }) => [...resources.values()].map(({ network }) => network).join()),
  ).toEqual(['Connected,Connected,Connected', '', 'Connected,Connected,Connected']);
  expect([...world.hosts[0].running.keys()].sort()).toEqual(['db', 'web']);
}

/** Neither node must be able to connect in place of the other. */
function expectOnePeer({ hosts: [source, old, fresh] }: World): void {
  for (const name of old.resources.keys())
    if (String(source.resources.get(name)?.addresses).includes('100.2:'))
      expect(fresh?.files.has(`/etc/drbd.d/${name}.res`)).toBe(false);
  for (const [name, { addresses, secret }] of old.resources)
    if (String(addresses) !== String(source.resources.get(name)?.addresses))
      expect(secret).not.toBe(source.resources.get(name)?.secret);
}

test('the guests of a pair stay on their copies, and new disks and guests need no domain', async () => {
  const world = await withThirdHost();
  for (const command of [
    guestCreate('new'),
    diskAttach('data', 'web', '1G'),
    guestRestore({ as: 'copy' }),
    guestSnapshot(),
    guestRevert(),
  ])
    await succeed(world, command);
  expect(new Set(Object.values(nodesOf(world)))).toEqual(new Set(['node1 node2']));
  expect(Object.keys(nodesOf(world))).toContain('snapshot-of-web');
  expect(textOf(removeNode(world.clusterXml, configOf(world.clusterXml), 'node3'))).not.toContain(' nodes=');
});

test('with several possible peers, the command asks for one', async () => {
  const world = await withThirdHost();
  // This moves db, and leaves the other disks on node2.
  const { changes } = await succeed(structuredClone(world), replace);
  await run(world, replace, { crashAfter: changes.indexOf('node3: drbdadm adjust db') + 1 });
  const create =
    (peer?: string): Planner =>
    (cluster) =>
      planDiskCreate(cluster, 'new', { size: GIB, ...(peer && { peer }) });
  expect((await run(world, create())).message).toContain('--peer: node2 and node3');
  await succeed(world, create('node3'));
  expect(world.hosts.map(({ resources }) => resources.has('new'))).toEqual([true, false, true]);
});

test('one guest at a time has a single copy, and the plan states for how long', async () => {
  const world = await withThirdHost();
  const single = () =>
    DISKS.filter(
      (name) =>
        !world.hosts
          .slice(1)
          .some(
            ({ resources, groups }) =>
              resources.get(name)?.network === 'Connected' &&
              groups.get('vg0')?.volumes.get(name)?.metadata?.disk === 'UpToDate',
          ),
    );
  const { ok, warnings, message } = await run(world, replace, {
    observe: () => expect(single().length).toBeLessThan(2),
  });
  expect([ok, message]).toEqual([true, expect.stringContaining('picket node remove node2')]);
  expect(warnings?.join()).toMatch(/at least 18 s for 2 GiB for the largest guest/);
  expectReplaced(world);
  expect(configOf(world.clusterXml).nodes.map(({ votes }) => votes)).toEqual([1, 0, 1]);
  expect((await succeed(world, replace)).changes).toEqual([]);
});

test('the command can be repeated after any interruption', async () => {
  const initial = await withThirdHost();
  const { changes } = await succeed(structuredClone(initial), replace);
  for (const crashAfter of changes.keys()) {
    const world = structuredClone(initial);
    await run(world, replace, { crashAfter, observe: () => expectOnePeer(world) });
    await succeed(world, replace);
    expectReplaced(world);
  }
});

test('with a direct cable, all guests leave the old node before the cable does', async () => {
  const world = await withThirdHost();
  world.unplugged = '198.51.100.3';
  let polls = 0;
  function observe(): void {
    if (world.hosts[1].resources.size === 0 && ++polls > 20) world.unplugged = '198.51.100.2';
  }
  const { output, warnings } = await run(world, replace, { observe });
  expect(output.join()).toContain('Move the cable of link cable from node2 to node3 now');
  expect(warnings?.join()).toContain('For the last disk, that takes at least 52 s');
  expectReplaced(world);
});

test("the new node takes the old one's place in a domain, without admitting a guest early", async () => {
  const domain = `<failoverdomains><failoverdomain name="d" ordered="1" restricted="1">
    <failoverdomainnode name="node2" priority="1"/><failoverdomainnode name="node1" priority="2"/></failoverdomain></failoverdomains>`;
  const world = await withThirdHost((text) =>
    text.replace(/<rm.*>/, `$&${domain}`).replaceAll('<service ', '<service domain="d" '),
  );
  const seen = new Set<string>();
  await run(world, replace, { observe: () => seen.add(Object.values(nodesOf(world)).join()) });
  expect([...seen]).toEqual([',', 'node1 node3,node1 node2', 'node1 node3,node1 node3']);
  expect(world.clusterXml.match(/name="node3" priority="1"/g)).toHaveLength(1);
  const removed = textOf(removeNode(world.clusterXml, configOf(world.clusterXml), 'node2'));
  expect(removed).not.toMatch(/node2| nodes=/);
});

test('services without DRBD get the new node too, and a limit to one node stays', async () => {
  const others = `<failoverdomains><failoverdomain name="d" restricted="1">
    <failoverdomainnode name="node1"/><failoverdomainnode name="node2"/></failoverdomain></failoverdomains>
    <service name="a" domain="d"><ip address="192.0.2.80/24"/></service>
    <service name="b" nodes="node2"><ip address="192.0.2.81/24"/></service>`;
  const world = await withThirdHost((text) =>
    text.replace(/<rm.*>/, `$&${others}`).replace('<service name="db"', '$& nodes="node1"'),
  );
  await succeed(world, replace);
  expect((await succeed(world, replace)).changes).toEqual([]);
  world.clusterXml = textOf(removeNode(world.clusterXml, configOf(world.clusterXml), 'node2'));
  expect(nodesOf(world)).toEqual({ a: undefined, b: 'node3', db: 'node1', web: undefined });
  expect(configOf(world.clusterXml).domains[0]?.members.map(({ node }) => node)).toEqual([1, 3]);
});

test('a rebuild keeps a limit to one node, and a dropped copy leaves no such limit', async () => {
  const world = await populatedWorld('drbd');
  world.clusterXml = world.clusterXml.replace('<service name="db"', '$& nodes="node1"');
  replaceDisk(world);
  await succeed(world, nodeRebuild());
  expect(nodesOf(world)).toEqual({ db: 'node1', web: undefined });
  const { clusterXml } = await withThirdHost();
  expect(textOf(removeNode(clusterXml, configOf(clusterXml), 'node2'))).not.toContain(' nodes=');
});

test('--peer is compared regardless of case, and must be among the nodes', async () => {
  const world = await withThirdHost();
  const create = guestCreate('new', { peer: 'NODE2', ifNeeded: true });
  await succeed(world, create);
  expect((await succeed(world, create)).changes).toEqual([]);
  const conflicting = guestCreate('other', { peer: 'node3', attributes: { nodes: 'node1 node2' } });
  expect((await run(world, conflicting)).message).toContain('is not listed in nodes');
});

test.each([true, false])('a copy that may be newer is not given up (connected: %s)', async (isConnected) => {
  const world = await withThirdHost();
  disable(world, 'service:db');
  if (!isConnected) cutLink(world);
  world.stale = ['node1'];
  expect((await run(world, replace)).message).toContain('may lack writes of node2');
  expect(world.hosts[1].resources.size).toBe(3);
  expect(nodesOf(world)).toEqual({ db: 'node1 node2', web: 'node1 node2' });
});

test('an old node that has failed is replaced, and cannot connect when it returns', async () => {
  const world = await withThirdHost();
  const { resources } = structuredClone(world.hosts[1]);
  peerAway(world);
  await succeed(world, replace);
  Object.assign(world, { away: undefined }).hosts[1].resources = resources;
  replicate(world);
  expectOnePeer(world);
  await succeed(world, replace);
  expectReplaced(world);
});

test('a new node without room, and shared storage, are refused before any change', async () => {
  const world = await withThirdHost();
  world.hosts[2]?.devices.set('/dev/sdb', { size: 3 * GIB, content: '' });
  expect(await run(world, replace)).toMatchObject({ ok: false, changes: [] });
  const shared = await withThirdHost(undefined, 'gfs2');
  expect(await run(shared, replace)).toMatchObject({
    changes: [],
    message: expect.stringContaining('Replace a host'),
  });
});

test('a node is not removed while a service may run only there', async () => {
  const { clusterXml } = await withThirdHost();
  const text = clusterXml.replace('nodes="node1 node2"', 'nodes="node3"');
  expect(removeNode(text, configOf(text), 'node3')).toMatchObject({
    problem: expect.stringContaining('service:db'),
  });
});
