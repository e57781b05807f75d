/** The storage commands with the arguments that most tests use. */
import type { DesignName } from '#src/admin/storage/designs/design.ts';
import { planDiskAttach } from '#src/admin/storage/disk-attach.ts';
import { planDiskCreate } from '#src/admin/storage/disk-create.ts';
import { planDiskGrow } from '#src/admin/storage/disk-grow.ts';
import { planDiskInit } from '#src/admin/storage/disk-init.ts';
import { planDiskRemove } from '#src/admin/storage/disk-remove.ts';
import { planDiskVerify } from '#src/admin/storage/disk-verify.ts';
import { type CdromRequest, planGuestCdrom } from '#src/admin/storage/guest-cdrom.ts';
import { type GuestRequest, planGuestCreate } from '#src/admin/storage/guest-create.ts';
import { planGuestRemove } from '#src/admin/storage/guest-remove.ts';
import { planNodeRebuild } from '#src/admin/storage/node-rebuild.ts';
import { success } from '#src/admin/storage/plan.ts';
import { planSetLink } from '#src/admin/storage/set-link.ts';
import { inspectSplitBrain } from '#src/admin/storage/split-brain.ts';
import { parseSize } from '#src/admin/storage/values.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { GIB } from './model/state.ts';

export const IMAGE = '/root/debian.qcow2';
export const CDROMS = { cdrom: '/root/installer.iso', userData: '/root/user-data' } as const;

export function diskInit(design: DesignName, device = '/dev/sdb'): Planner {
  return (cluster) => planDiskInit(cluster, [device], { design, vg: 'vg0', sshKeys: true });
}

export function diskCreate(name: string, size = '2G', link?: string): Planner {
  return (cluster) =>
    planDiskCreate(cluster, name, { size: parseSize(size), ...(link !== undefined && { link }) });
}

/** With `size`, this is `disk create --attach`. */
export function diskAttach(name: string, guest: string, size?: string, pool?: string): Planner {
  const creation =
    size === undefined ? undefined : { size: parseSize(size), ...(pool !== undefined && { pool }) };
  return (cluster) => planDiskAttach(cluster, name, guest, creation);
}

/** Without `image`, the CD is ejected. */
export function guestCdrom(name: string, image?: string, request: CdromRequest = {}): Planner {
  return (cluster) => planGuestCdrom(cluster, name, image, request);
}

export function diskGrow(name: string, size: string): Planner {
  return (cluster) =>
    planDiskGrow(cluster, name, {
      bytes: parseSize(size.replace('+', '')),
      isRelative: size.startsWith('+'),
    });
}

export function diskRemove(name: string): Planner {
  return (cluster) => planDiskRemove(cluster, name);
}

export function diskVerify(...names: string[]): Planner {
  return (cluster) => planDiskVerify(cluster, names);
}

export function guestCreate(name: string, request: Partial<GuestRequest> = {}): Planner {
  const image = typeof request.disk === 'string' ? {} : { image: IMAGE };
  return (cluster) => planGuestCreate(cluster, name, { memory: GIB, disk: 2 * GIB, ...image, ...request });
}

export function guestRemove(name: string, ...disks: string[]): Planner {
  return (cluster) => planGuestRemove(cluster, name, disks);
}

export function nodeRebuild(
  node = 'node2',
  device: readonly string[] = ['/dev/sdb'],
  acceptOutdated: readonly string[] = [],
): Planner {
  return (cluster) => planNodeRebuild(cluster, node, { device, acceptOutdated, sshKeys: true });
}

/** The command of the unit that replicates new disks when the node has rejoined. */
export function pendingRebuild(node = 'node2'): Planner {
  return (cluster) => planNodeRebuild(cluster, node, { pending: true, sshKeys: true });
}

export function drbdSetLink(link: string): Planner {
  return (cluster) => planSetLink(cluster, link);
}

export function drbdResolve(name: string, discard: string, snapshot = true): Planner {
  return async (cluster) =>
    (await inspectSplitBrain(cluster, name))?.plan(discard, snapshot) ?? {
      steps: [],
      result: success('connected'),
    };
}
