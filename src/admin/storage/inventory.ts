/** Finds the pools, disks and guests of the cluster. */
import { blockDevice } from '#src/agents/mapped/block-device.ts';
import { listed } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { clvmStorage } from './designs/clvm.ts';
import {
  type Disk,
  isIncomplete,
  type Pool,
  type Storage,
  type Survey,
  type SurveyedNode,
  servicesWith,
  sharedResources,
} from './designs/design.ts';
import { directoryStorage } from './designs/directory.ts';
import { drbdStorage } from './designs/drbd.ts';
import { gfs2Storage } from './designs/gfs2.ts';
import { isNamedAfter } from './disk-names.ts';
import { type Cluster, fail, namesOf, realPaths } from './node.ts';
import { settled } from './plan.ts';
import { deletionAdvice, readSnapshots, type StoredSnapshot, snapshotWith } from './snapshot-record.ts';
import { readDrbd } from './tools/drbd.ts';
import { type Guest, readGuests } from './tools/libvirt.ts';
import { readLvm } from './tools/lvm.ts';

export interface Inventory extends Survey, Storage {
  /** The local device for each `device` attribute in cluster.xml, such as `UUID=...`. */
  readonly devices: ReadonlyMap<string, string>;
  readonly snapshots: readonly StoredSnapshot[];
}

export function surveyNodes({ nodes }: Cluster): Promise<readonly SurveyedNode[]> {
  return settled(
    nodes.map(async (node) => ({ ...node, ...(await readLvm(node)), ...(await readDrbd(node)) })),
  );
}

/** Reading the guests takes most of the time, so a caller that knows them or does not need them passes `guests`. */
export async function takeInventory(cluster: Cluster, guests?: readonly Guest[]): Promise<Inventory> {
  const [nodes, lists, devices, snapshots] = await Promise.all([
    surveyNodes(cluster),
    guests ?? settled(cluster.nodes.map((node) => readGuests(node, cluster.config))),
    resolveDevices(cluster),
    readSnapshots(cluster.nodes),
  ]);
  const local = nodes.find(({ id }) => id === cluster.local.id) ?? fail('this node is not a member');
  const survey = { ...cluster, nodes, local, guests: lists.flat() };
  const [drbd, directories] = [await drbdStorage(survey), await directoryStorage(survey)];
  // Volume groups of the same name form a DRBD pool, even if they only hold the nodes' systems.
  const others = drbd.pools.some(({ isOwned }) => isOwned) ? [drbd, directories] : [directories, drbd];
  const all = [clvmStorage(survey), await gfs2Storage(survey), ...others];
  return {
    ...survey,
    ...directories,
    devices,
    snapshots,
    pools: all.flatMap(({ pools }) => pools),
    disks: all.flatMap(({ disks }) => disks),
  };
}

async function resolveDevices({ config, local }: Cluster): Promise<Inventory['devices']> {
  const names = config.services.flatMap(startOrder).flatMap(({ attributes }) => attributes['device'] || []);
  if (names.length === 0) return new Map();
  const paths = await realPaths(local, names.map(blockDevice));
  return new Map(names.map((name, index) => [name, paths[index] ?? name]));
}

/** `name` may be qualified with its pool, as in `vg0/web0`. */
export function findDisk({ disks }: Inventory, name: string): Disk | undefined {
  const found = disks.filter((disk) => disk.name === name || `${disk.pool}/${disk.name}` === name);
  if (found.length > 1)
    fail(`several disks are named ${name}: ${found.map(({ pool }) => `${pool}/${name}`).join(', ')}`);
  return found[0];
}

/** Call this before a command relies on the absence of a disk. */
export function requireAllPools({ unavailable }: Inventory): void {
  for (const problem of unavailable?.values() ?? []) fail(problem);
}

export function requireDisk(inventory: Inventory, name: string): Disk {
  const disk = findDisk(inventory, name);
  if (disk !== undefined) return disk;
  requireAllPools(inventory);
  return fail(`there is no disk ${name}; see picket disk list`);
}

export function attachmentsOf({ node, disks }: Guest, disk: Disk): Guest['disks'] {
  return disks.filter(({ paths }) => disk.pathsOn(node).some((path) => paths.includes(path)));
}

/** The IDs of the services and the names of the guests that use a disk. */
export function usersOf(
  { config, guests, local, devices }: Inventory,
  disk: Disk,
): { readonly services: readonly string[]; readonly guests: readonly string[] } {
  const paths = disk.pathsOn(local);
  const services = servicesWith(
    config,
    (resource) =>
      disk.isUsedBy(resource) ||
      Object.values(resource.attributes).some(
        (value) => paths.includes(value) || paths.includes(devices.get(value) ?? value),
      ),
  );
  return {
    services: [...new Set(services.map(({ id, instanceOf }) => instanceOf ?? id))],
    guests: [
      ...new Set(guests.filter((guest) => attachmentsOf(guest, disk).length > 0).map(({ name }) => name)),
    ],
  };
}

/** Returns a sentence about the users of the disk. A rollback or a revert leaves a disk with the name of a guest unused. */
export function usageText(inventory: Inventory, disk: Disk): string {
  const { services, guests } = usersOf(inventory, disk);
  if (guests.length > 0) return `The guest ${listed(guests)} uses the disk ${disk.name}.`;
  if (services.length > 0) return `The disk ${disk.name} is used by ${listed(services)}.`;
  const guest = namesake(inventory, disk);
  const own = inventory.disks.filter(
    (one) => guest !== undefined && usersOf(inventory, one).guests.includes(guest),
  );
  return `No guest uses the disk ${disk.name}${own.length === 0 ? '' : `; the guest ${guest} uses ${namesOf(own)}`}.`;
}

/** The guest that an unused disk is named after. */
export function namesake(inventory: Inventory, disk: Disk): string | undefined {
  const { services, guests } = usersOf(inventory, disk);
  if (guests.length + services.length > 0) return undefined;
  return inventory.guests.find(({ name }) => isNamedAfter(name, disk.name))?.name;
}

export function requireDefined({ guests, config }: Inventory, name: string): void {
  const service = guestsOf(config).get(name)?.service;
  if (service !== undefined && !guests.some((guest) => guest.name === name))
    fail(
      `the disks of ${name} are unknown, because it is not defined in libvirt on any node. Start it once with picket enable ${service}, or run: picket service remove ${service}`,
    );
}

/** `except` is a guest that is being removed together with its service. */
export function requireUnused(
  inventory: Inventory,
  disk: Disk,
  except: { readonly guest?: string; readonly service?: string | undefined } = {},
): void {
  const { services, guests } = usersOf(inventory, disk);
  const shared = sharedResources(inventory).find(disk.isUsedBy);
  if (shared !== undefined)
    fail(`${disk.name} holds the shared storage of ${shared.depend}, and is not a guest's disk`);
  const snapshot = snapshotWith(inventory.snapshots, disk);
  // An incomplete disk has no data, and a repeated snapshot creates it again, unless a copy may be writing to it.
  if (snapshot !== undefined && (!isIncomplete(disk) || snapshot.record?.copiedBy !== undefined))
    fail(`disk ${disk.name} belongs to the snapshot of ${snapshot.guest}. ${deletionAdvice(snapshot.guest)}`);
  // Only a guest's definition refers to a file, and picketd may have its only copy.
  if (['gfs2', 'directory'].includes(disk.design) && !isIncomplete(disk))
    for (const name of guestsOf(inventory.config).keys()) requireDefined(inventory, name);
  const guest = guests.find((name) => name !== except.guest);
  const service = services.find((id) => id !== except.service);
  if (guest !== undefined)
    fail(`disk ${disk.name} is used by the guest ${guest}. Detach it, or run: picket guest remove ${guest}`);
  if (service !== undefined)
    fail(
      `disk ${disk.name} is used by ${service}. Remove the disk from that service with: picket config edit`,
    );
}

/** By default, a shared volume group is preferred to GFS2, GFS2 to a DRBD resource for each disk, and that to a directory. */
export function choosePool(inventory: Inventory, wanted: string | undefined): Pool {
  const { pools, local } = inventory;
  const [first] = pools;
  // The disk may already exist in an unavailable pool, so only an explicit choice can bypass that pool.
  for (const [name, problem] of inventory.unavailable ?? [])
    if ((wanted ?? name) === name) fail(first ? `${problem}. To use other storage, specify --pool` : problem);
  const shared = sharedResources(inventory).find(({ type }) => ['clvm', 'gfs2'].includes(type));
  if (wanted === undefined && shared !== undefined && ['drbd', 'directory'].includes(first?.design ?? 'drbd'))
    fail(
      `${shared.depend} provides no pool on ${local.name}; see picket why ${shared.depend}. To use other storage, specify --pool`,
    );
  if (first === undefined)
    fail(
      'the cluster has no storage for disks yet. To set up an empty disk of each node or a shared directory, run: picket disk init DEVICE|DIRECTORY',
    );
  if (wanted !== undefined)
    return (
      pools.find(({ name }) => name === wanted) ??
      fail(`there is no pool ${wanted}. Available pools: ${namesOf(pools)}`)
    );
  const preferred = pools.filter(({ design }) => design === first.design);
  const [pool = first, other] = preferred.some(({ isOwned }) => isOwned)
    ? preferred.filter(({ isOwned }) => isOwned)
    : preferred;
  return other === undefined
    ? pool
    : fail(`the cluster has several pools: ${namesOf(pools)}. Select one with --pool`);
}
