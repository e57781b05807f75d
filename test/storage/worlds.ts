/** The initial states of the storage tests, and the views of a state that they compare. */
import { expect } from 'vitest';
import type { DesignName } from '#src/admin/storage/designs/design.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { CDROMS, diskCreate, diskInit, guestCreate, IMAGE } from './commands.ts';
import { configOf, reconcile } from './model/daemon.ts';
import { adjust } from './model/drbd.ts';
import { replicaOf, replicate } from './model/replication.ts';
import { type Outcome, run } from './model/run.ts';
import { bareHost, GIB, type Host, type Medium, putFile, type Volume, type World } from './model/state.ts';

export const DESIGNS = ['drbd', 'gfs2', 'clvm'] as const;

const nodeXml = (id: number): string => `<clusternode name="node${id}" nodeid="${id}">
    <address link="lan" ip="192.0.2.${id}"/><address link="cable" ip="198.51.100.${id}"/>
    <fence><method name="ipmi"><device name="bmc" ip="203.0.113.${id}"/></method></fence>
  </clusternode>`;

const CLUSTER_XML = `<cluster name="test" config_version="1">
  <heartbeat auth="/etc/picket/authkey"><link name="lan"/><link name="cable"/></heartbeat>
  <clusternodes>${nodeXml(1)}${nodeXml(2)}</clusternodes>
  <fencedevices><fencedevice name="bmc" agent="fence_ipmi" username="picket" password="test"/></fencedevices>
  <rm read_as="picket">
  </rm>
</cluster>`;

export async function succeed(world: World, command: Planner): Promise<Outcome> {
  const outcome = await run(world, command);
  expect(outcome.ok, outcome.message).toBe(true);
  return outcome;
}

export function addVolume(host: Host, id: string, more: Partial<Volume> = {}): void {
  const [group = '', name = ''] = id.split('/');
  host.groups
    .get(group)
    ?.volumes.set(name, { size: GIB, content: `data of ${name}`, tags: [], activeOn: [host.name], ...more });
}

export function installedHost(name: string): Host {
  const host = bareHost(name);
  host.devices.set('/dev/sda', { size: 20 * GIB, content: 'LVM2_member' });
  host.groups.set('system', { device: '/dev/sda', size: 20 * GIB, tags: [], volumes: new Map() });
  addVolume(host, 'system/root');
  putFile(host.files, '/etc/drbd.d/global_common.conf', 'common {}');
  return host;
}

export function bareWorld(): World {
  const hosts: World['hosts'] = [installedHost('node1'), installedHost('node2')];
  const [{ files }] = hosts;
  putFile(files, IMAGE, JSON.stringify({ format: 'qcow2', 'virtual-size': GIB }));
  putFile(files, CDROMS.cdrom, `${'installer'.padEnd(510)}\x55\xaa`);
  putFile(files, CDROMS.userData, '#cloud-config\n');
  return {
    hosts,
    sharedFiles: new Map(),
    clusterXml: CLUSTER_XML,
    disabled: [],
    owners: new Map(),
    stale: [],
    isLinkUp: true,
  };
}

/** A cluster with the running guests db and web, the unused disk spare, and the foreign volume vg0/backup. */
export async function populatedWorld(design: DesignName = 'drbd'): Promise<World> {
  const world = bareWorld();
  for (const command of [
    diskInit(design),
    guestCreate('db'),
    guestCreate('web', CDROMS),
    diskCreate('spare'),
  ])
    await succeed(world, command);
  for (const name of ['db', 'web', 'spare'])
    for (const medium of copiesOf(world, name)) medium.content = `data of ${name}`;
  for (const host of world.hosts) addVolume(host, 'vg0/backup');
  return world;
}

/** Replaces node2 with a newly installed server. */
export function replaceServer(world: World): void {
  putFile(world.hosts[0].files, '/etc/drbd.d/global_common.conf', 'common { net { ko-count 7; } }');
  world.hosts[1] = installedHost('node2');
  loseStorage(world);
}

/** Replaces the data disk of node2, which keeps its configuration. */
export function replaceDisk(world: World): void {
  const [, host] = world.hosts;
  host.groups.delete('vg0');
  host.resources.clear();
  host.devices.set('/dev/sdb', { size: 100 * GIB, content: '' });
  loseStorage(world);
}

function loseStorage(world: World): void {
  world.owners.delete('service:storage@node2');
  replicate(world);
}

/** The node is fenced or leaves. */
export function peerAway(world: World, name = 'node2'): void {
  world.away = name;
  const host = world.hosts.find((one) => one.name === name);
  host?.resources.clear();
  host?.running.clear();
  for (const [service, owner] of world.owners) if (owner === name) world.owners.delete(service);
  replicate(world);
}

/** The node rejoins, and its daemon brings up the resources in cluster.xml that it has. */
export function peerReturns(world: World): void {
  const host = world.hosts.find(({ name }) => name === world.away);
  world.away = undefined;
  for (const { type, name } of configOf(world.clusterXml).services.flatMap(startOrder))
    if (type === 'drbd' && host?.files.has(`/etc/drbd.d/${name}.res`) && host.groups.has('vg0'))
      adjust(world, host, name);
  replicate(world);
  reconcile(world);
}

export function cutLink(world: World): void {
  world.isLinkUp = false;
  replicate(world);
}

export function disable(world: World, id: string): void {
  world.disabled.push(id);
  reconcile(world);
}

export function splitBrain(world: World, name = 'web'): void {
  for (const [index, host] of world.hosts.entries()) {
    const { resource, metadata, volume } = replicaOf(world, host, name);
    resource.network = 'StandAlone';
    metadata.generations.unshift(200 + index);
    metadata.outOfSync = GIB / 4;
    volume.content = `changes of ${host.name}`;
  }
}

/** The volumes or files with that name, in the order of the nodes. */
export function copiesOf({ hosts, sharedGroup, sharedFiles }: World, name: string): readonly Medium[] {
  const groups = [...hosts.flatMap((host) => [...host.groups.values()]), sharedGroup];
  return [
    ...groups.map((group) => group?.volumes.get(name)),
    sharedFiles.get(`/images/picket/${name}.raw`),
  ].filter((one) => one !== undefined);
}

/** What a guest could read from a volume without having written it. */
export function exposedIn(world: World, name: string): readonly string[] {
  const shared = world.sharedGroup?.volumes.get(name);
  if (shared !== undefined) return (shared.stale ?? []).map(({ kind }) => kind);
  return world.hosts.flatMap(({ groups }) => {
    const { stale = [], metadata } = groups.get('vg0')?.volumes.get(name) ?? {};
    const size = metadata?.disk === 'UpToDate' ? metadata.size : 0;
    return stale.filter(({ start }) => start < size).map(({ kind }) => kind);
  });
}

export function contentsOf(world: World, name: string): readonly string[] {
  return copiesOf(world, name).map(({ content }) => content);
}

/** A copy without scratch files and random secrets, in which the order of creation does not matter. */
export function stateOf(world: unknown): unknown {
  return JSON.parse(
    JSON.stringify(world, (_key, value: unknown) =>
      value instanceof Map
        ? Object.fromEntries([...value].filter(([key]) => !key.startsWith('/run/')))
        : value,
    ).replaceAll(/\b[0-9a-f]{48}\b/g, 'SECRET'),
  );
}
