/** Finds disks that have more users than they tolerate (S1). */
import type { DiskUse } from '#src/libvirt/disk-uses.ts';
import type { DiskIdentity } from './block-identity.ts';

/** Members exchange this as JSON and store it for libvirt's hook, so fields may only be added. */
export interface DiskUser {
  /** The ID of the resource. A guest that Picket does not manage also has the form `vm:NAME`. */
  readonly id: string;
  /** Absent for a guest that Picket does not manage. */
  readonly service?: string | undefined;
  /** Absent if the user is only configured. */
  readonly node?: string | undefined;
  /** `claiming` is about to start unless it finds a conflict, and `assumed` has not been proven to be stopped. */
  readonly stage: 'configured' | 'claiming' | 'assumed' | 'running';
  readonly disks: readonly UserDisk[];
}

interface UserDisk extends DiskUse {
  /** Set by another host that could identify the disk. The path may then mean a different disk on this host. */
  readonly identity?: DiskIdentity | undefined;
}

export interface DiskConflict {
  readonly user: DiskUser;
  readonly disk: UserDisk;
  readonly other: DiskUser;
  readonly otherDisk: UserDisk;
}

const BY_CERTAINTY = ['running', 'assumed', 'configured', 'claiming'];

/** The paths that `findConflicts` identifies on this host. */
export function sourcesOf(users: readonly DiskUser[]): readonly string[] {
  return users.flatMap(({ disks }) => disks.flatMap(({ source, identity }) => (identity ? [] : source)));
}

/** Returns one conflict for each pair, the most certain first. A conflict between two unmanaged guests is ignored. */
export function findConflicts(
  users: readonly DiskUser[],
  others: readonly DiskUser[],
  identify: (source: string) => DiskIdentity,
): readonly DiskConflict[] {
  const usesOf = (all: readonly DiskUser[]) =>
    all.flatMap((user) =>
      user.disks.map((disk) => ({ user, disk, ...(disk.identity ?? identify(disk.source)) })),
    );
  const index = Map.groupBy(
    usesOf(others).flatMap((use) =>
      [...use.keys, ...use.underlying.map(onTopOf)].map((key) => ({ key, use })),
    ),
    ({ key }) => key,
  );
  const doubt = ({ user, other }: DiskConflict): number =>
    BY_CERTAINTY.indexOf(user.stage) + BY_CERTAINTY.indexOf(other.stage);
  const found = usesOf(users)
    .flatMap(({ user, disk, keys, underlying }) =>
      [...keys, ...underlying, ...keys.map(onTopOf)]
        .flatMap((key) => index.get(key) ?? [])
        .map(({ use }) => ({ user, disk, other: use.user, otherDisk: use.disk })),
    )
    .filter(isForbidden)
    .toSorted((a, b) => doubt(a) - doubt(b) || a.user.id.localeCompare(b.user.id));
  return [...Map.groupBy(found, pairOf).values()].flatMap((same) => same.slice(0, 1));
}

export function pairOf({ user, other }: DiskConflict): string {
  return [user.id, other.id].toSorted().join('\n');
}

function onTopOf(key: string): string {
  return `on ${key}`;
}

/** Whether the two users could share the disk if they ran on the same node. */
export function isBetweenMounts({ user, other, disk, otherDisk }: DiskConflict): boolean {
  const hasGuest = (guestOf(user) ?? guestOf(other)) !== undefined;
  return !hasGuest && disk.access !== 'exclusive' && otherDisk.access !== 'exclusive';
}

function isForbidden(conflict: DiskConflict): boolean {
  const { user, disk, other, otherDisk } = conflict;
  // Each instance of a service normally mounts a local disk, so an equal path is no evidence.
  const isIdentified = (disk.identity ?? otherDisk.identity) !== undefined;
  const areInstances = user.service !== other.service && guestOf(user) === undefined && isIdentified;
  if ((user.id === other.id && !areInstances) || (user.service ?? other.service) === undefined) return false;
  if (disk.access === 'shared' && otherDisk.access === 'shared') return false;
  const areApart = user.node !== undefined && other.node !== undefined && user.node !== other.node;
  return areApart || !isBetweenMounts(conflict);
}

export function guestOf({ id }: Pick<DiskUser, 'id'>): string | undefined {
  return id.startsWith('vm:') ? id.slice('vm:'.length) : undefined;
}

export function describeUser(user: DiskUser): string {
  const name = user.service === undefined ? `the unmanaged guest ${guestOf(user)}` : user.id;
  return user.node === undefined ? name : `${name} on ${user.node}`;
}

/** Describes the conflict from the side of `user`. */
export function describeConflict({ disk, other, otherDisk }: DiskConflict): string {
  const verb = other.stage === 'configured' ? 'belongs to' : 'is in use by';
  const alias = otherDisk.source === disk.source ? '' : ` (as ${otherDisk.source})`;
  return `disk ${disk.source} ${verb} ${describeUser(other)}${alias}`;
}

export function conflictRemedy(conflict: DiskConflict): string {
  if (isBetweenMounts(conflict)) return 'give each its own disk, or put both in one service';
  const unmanaged = [conflict.user, conflict.other].find(({ service }) => service === undefined);
  if (unmanaged?.stage === 'running')
    return `shut down ${guestOf(unmanaged)} on ${unmanaged.node}, or give it its own disk`;
  const areGuests = [conflict.user, conflict.other].every((one) => guestOf(one) !== undefined);
  return areGuests
    ? 'give each guest its own disk, or mark it <shareable/> in both if it holds a cluster file system'
    : 'give each its own disk';
}

export function refusalText(conflict: DiskConflict): string {
  return `${describeConflict(conflict)}; ${conflictRemedy(conflict)}`;
}
