/** The interface of the storage designs. */
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Scope } from '#src/config/services/may-run.ts';
import type { Cluster, Node } from '../node.ts';
import type { Report, Step } from '../plan.ts';
import type { DrbdState } from '../tools/drbd.ts';
import type { Guest } from '../tools/libvirt.ts';
import type { LvmState } from '../tools/lvm.ts';

export type DesignName = 'drbd' | 'clvm' | 'gfs2' | 'directory';

/** The tag of everything that Picket has created. Nothing else is ever overwritten or removed. */
export const OWNED = 'picket';
/**
 * The tag of a disk that is being created or removed. It has no data to keep while any of its parts has this tag.
 * agents/mapped/lvmlockd.ts reads it too.
 */
export const INCOMPLETE = 'picket_incomplete';
/** The prefix of the tag of a disk whose guest is not defined yet. The rest identifies the disk's size and image. */
export const RESERVED = 'picket_reserved_';
/** The prefix of the tag that replaces the reservation of an imported or restored disk until its guest has started. */
export const STARTING = 'picket_starting_';
/** The prefix of the tag of a disk that belongs to a snapshot. The rest identifies the guest. */
export const SNAPSHOT = 'picket_snapshot_';

export type SurveyedNode = Node & LvmState & DrbdState;

export interface Survey extends Cluster {
  readonly nodes: readonly SurveyedNode[];
  readonly local: SurveyedNode;
  /** One entry for each guest and node. */
  readonly guests: readonly Guest[];
}

/** A disk that exists or is planned. */
export interface DiskHandle {
  /** The device or file that a guest uses. */
  readonly path: string;
  /** How a guest's service in cluster.xml refers to the disk. */
  readonly service: Partial<Pick<GuestAddCommand, 'drbd' | 'volumes' | 'attributes'>>;
  setTag(tag: string, isSet: boolean): Promise<unknown>;
}

export interface Disk extends DiskHandle {
  readonly name: string;
  readonly design: DesignName;
  readonly pool: string;
  readonly size: number;
  /** The tags of each volume or file. */
  readonly tags: readonly (readonly string[])[];
  /** Why the disk is not redundant. */
  readonly problem?: string | undefined;
  /** The file was deleted, and only its tags remain. */
  readonly isMissing?: boolean;
  /** A node on which the disk is open or writable. */
  readonly openOn?: string | undefined;
  /** Steps that make the disk available after a reboot or without its peer, if it is not in cluster.xml. */
  readonly activation: readonly Step[];
  pathsOn(node: Node): readonly string[];
  isUsedBy(resource: ResourceConfig): boolean;
  /** The size as a guest on that node would see it now. */
  currentSize(node: Node): Promise<number>;
  /**
   * Opens or closes a disk that is not in cluster.xml for writes on the local node. A file needs neither. With `report`,
   * closing waits until all copies have the data.
   */
  setWritable?(isWritable: boolean, report?: Report): Promise<unknown>;
  /** These methods throw if the operation is unsafe or impossible. */
  growth(size: number): Promise<readonly Step[]>;
  removal(): Promise<readonly Step[]>;
}

export interface NewDisk {
  readonly name: string;
  readonly size: number;
  readonly tags: readonly string[];
  /** The nodes that need the disk. */
  readonly nodes: readonly SurveyedNode[];
  /** It selects these nodes, and possibly absent ones. */
  readonly scope?: Scope;
  /** The heartbeat link that DRBD replicates over. */
  readonly link?: string | undefined;
  /** Whether DRBD allows two permanent Primaries. */
  readonly isShared?: boolean;
  /** The caller overwrites this many bytes later, so they are not zeroed. The disk stays incomplete until the caller is done. */
  readonly overwritten?: number | undefined;
  /** Returns the steps that write the initial content, during which the disk is writable on the local node. */
  readonly fill?: ((path: string) => readonly Step[]) | undefined;
}

export interface Pool {
  /** A volume group or a directory. */
  readonly name: string;
  readonly design: DesignName;
  readonly free: number;
  readonly isOwned: boolean;
  /** An incomplete disk of the same name is removed before these steps run, so its space is treated as free. */
  create(disk: NewDisk): Promise<DiskHandle & { readonly steps: readonly Step[] }>;
}

export interface Storage {
  readonly pools: readonly Pool[];
  readonly disks: readonly Disk[];
  /** The cause and the remedy for each pool that is missing from `pools`. */
  readonly unavailable?: ReadonlyMap<string, string>;
}

export function hasTag({ tags }: Pick<Disk, 'tags'>, tag: string): boolean {
  return tags.length > 0 && tags.every((part) => part.includes(tag));
}

/** The distinct tags with that prefix on any part of the disk. */
export function tagsWith({ tags }: Pick<Disk, 'tags'>, prefix: string): readonly string[] {
  return [...new Set(tags.flat().filter((tag) => tag.startsWith(prefix)))];
}

/** Whether the disk is left over from an interrupted creation or removal. */
export function isIncomplete(disk: Pick<Disk, 'tags'>): boolean {
  return hasTag(disk, OWNED) && disk.tags.flat().includes(INCOMPLETE);
}

export function awaitsCopy(disk: Pick<Disk, 'tags'>): boolean {
  return isIncomplete(disk) && tagsWith(disk, SNAPSHOT).length > 0;
}

export function servicesWith(
  { services }: ClusterConfig,
  matches: (resource: ResourceConfig) => boolean,
): readonly ServiceConfig[] {
  return services.filter((service) => startOrder(service).some(matches));
}

/** The resources that run on all nodes at the same time, each with the ID of its service. */
export function sharedResources({
  config,
  local,
}: Cluster): readonly (ResourceConfig & { readonly depend: string })[] {
  return config.services
    .filter(({ only }) => only === local.id)
    .flatMap((service) =>
      startOrder(service).map((resource) => ({ ...resource, depend: service.instanceOf ?? service.id })),
    );
}
