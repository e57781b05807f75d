/** Selects the guests' disks that this node may read now, and groups them by their storage. */
import { isWithin, type Mount, mountOf, readMounts } from '#src/agents/mapped/mount-table.ts';
import { isOwnStorage } from '#src/base/own-storage.ts';
import type { Files } from '#src/base/ports.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { type DiskUser, guestOf } from '#src/preflight/disks/conflicts.ts';
import type { DiskIdentities } from '#src/preflight/disks/identity.ts';
import { mayProvideAnything } from '#src/preflight/provided.ts';
import { mountPointsOf } from '#src/preflight/resource-requirements.ts';

export interface GuestDisk {
  readonly guest: string;
  readonly service: string;
  readonly source: string;
  /** The guest writes to the disk, unlike to a CD image or a base image. */
  readonly isWritten: boolean;
  /** The services whose stop may remove the disk from this host. */
  readonly providers: readonly string[];
  /** The guest or a service uses any DRBD device below the disk, which is therefore Primary. */
  readonly isPrimary: boolean;
}

/** A mounted file system or a block device. */
export interface Storage {
  /** Differs after a file system has been mounted again. */
  readonly key: string;
  /** The mount point or the device. */
  readonly name: string;
  /** The storage is a block device or is on one, unlike a network file system. */
  readonly isBlock: boolean;
  readonly disks: readonly (GuestDisk & { readonly path: string })[];
}

export interface DiskSelection {
  readonly config: ClusterConfig;
  readonly self: number;
  /** The users that may run on this node. A running user replaces an earlier one with the same ID. */
  readonly users: readonly DiskUser[];
  readonly identities: Pick<DiskIdentities, 'pathOf'>;
  /** Whether the service is started on this node, and neither Picket nor an operator may be about to stop it. */
  readonly isSettled: (service: string) => boolean;
}

const VOLUME_TYPES = ['drbd', 'lvm', 'clvm'];
const DRBD_DEVICE = 'device 147:';
const OPTICAL_DRIVE = 'device 11:';
/** A read of a file would take a cluster lock away from the guest, so the device is read instead. */
const CLUSTER_FILE_SYSTEMS = ['gfs2', 'ocfs2'];

/** A disk that a service provides is read only while that service is started here. */
export function readableDisks(selection: DiskSelection): readonly GuestDisk[] {
  const { config, self, identities, isSettled } = selection;
  const services = config.services.filter(({ only = self }) => only === self);
  const mounted = services.flatMap((service) =>
    mountPointsOf(startOrder(service)).map((directory) => ({ service, directory })),
  );
  const users = new Map(selection.users.map((user) => [user.id, user]));
  return [...users.values()].flatMap((user) => {
    const guest = guestOf(user);
    const own = services.find(({ id }) => id === user.service);
    if (guest === undefined || own === undefined) return [];
    const related = withDependencies(own, services);
    const isRunning = user.stage === 'running' && isSettled(own.id);
    return user.disks.flatMap(({ source, access }): readonly GuestDisk[] => {
      if (!/^(?:\/|volume:)[^\n\0]*$/.test(source)) return [];
      const path = identities.pathOf(source) ?? source;
      const mayBeDevice = isOwnStorage(path) || !path.startsWith('/');
      const provides = (resource: ResourceConfig): boolean =>
        mayProvideAnything(resource) || (mayBeDevice && VOLUME_TYPES.includes(resource.type));
      const providers = [
        ...related.filter((service) => startOrder(service).some(provides)),
        ...mounted.flatMap(({ service, directory }) =>
          isWithin(directory, source) || isWithin(directory, path) ? service : [],
        ),
      ];
      const ids = providers.map(({ id }) => id);
      if (!ids.every(isSettled)) return [];
      const isPrimary = isRunning || providers.flatMap(startOrder).some(({ type }) => type === 'drbd');
      const isWritten = access !== 'shared';
      // A device may be released as soon as its guest has stopped, also outside Picket.
      const holders = mayBeDevice && isRunning ? [own.id, ...ids] : ids;
      return [{ guest, service: own.id, source, isWritten, providers: holders, isPrimary }];
    });
  });
}

function withDependencies(own: ServiceConfig, all: readonly ServiceConfig[]): readonly ServiceConfig[] {
  const found = new Set([own]);
  for (const { depend } of found)
    for (const other of all) if (depend.includes(other.instanceOf ?? other.id)) found.add(other);
  return [...found];
}

/** Never rejects. */
export async function groupByStorage(
  disks: readonly GuestDisk[],
  identities: Pick<DiskIdentities, 'of' | 'pathOf'>,
  files: Pick<Files, 'read'>,
): Promise<readonly Storage[]> {
  const mounts = await readMounts(files).catch(() => []);
  const found = new Map<string, Storage>();
  for (const disk of disks) {
    const place = placeOf(disk, identities, mounts);
    if (place === undefined) continue;
    const { path, ...storage } = place;
    const known = found.get(storage.key)?.disks ?? [];
    found.set(storage.key, { ...storage, disks: [...known, { ...disk, path }] });
  }
  return [...found.values()];
}

function placeOf(
  { source, isPrimary }: GuestDisk,
  identities: Pick<DiskIdentities, 'of' | 'pathOf'>,
  mounts: readonly Mount[],
): (Omit<Storage, 'disks'> & { readonly path: string }) | undefined {
  const resolved = identities.pathOf(source);
  // A path on hung storage is never resolved. Any other unresolved path is missing, or may lead to a DRBD Secondary.
  if (resolved === undefined && (isOwnStorage(source) || !source.startsWith('/'))) return undefined;
  const real = resolved ?? source;
  const path = source.startsWith('/') ? source : real;
  const { keys, underlying } = identities.of(source);
  const isOn = (device: string): boolean => [...keys, ...underlying].some((key) => key.startsWith(device));
  if (isOn(OPTICAL_DRIVE) || (isOn(DRBD_DEVICE) && !isPrimary)) return undefined;
  if (isOn('device ')) return { key: path, name: path, isBlock: true, path };
  const mount = mountOf(mounts, real);
  // The path may lead through a symbolic link to any other file system.
  if (mount === undefined || (resolved === undefined && mount.path === '/')) {
    const directory = real.slice(0, real.lastIndexOf('/')) || '/';
    return { key: directory, name: directory, isBlock: false, path };
  }
  return {
    key: `${mount.device} ${mount.path}`,
    name: mount.path,
    isBlock: mount.source.startsWith('/dev/'),
    path: CLUSTER_FILE_SYSTEMS.includes(mount.type) ? mount.source : path,
  };
}
