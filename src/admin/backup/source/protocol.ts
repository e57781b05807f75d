/**
 * The messages between `picket guest backup` and `picket backup-helper`, which exports one guest on the node that has
 * its disks. Each message is a line of JSON, and an empty line is a keepalive. The nodes may run different releases.
 */
import type { StoredState } from '#src/api/types/guest-results.ts';
import { checksum } from '#src/base/checksum.ts';
import { backupPaths } from '#src/libvirt/backup-record.ts';
import type { Consistency, FileRole } from '../manifest.ts';

export const RUN_DIRECTORY = '/run/picket';

export interface ExportRequest {
  readonly guest: string;
  readonly scratch: string;
  /** The operator has not chosen `scratch`, so it is used only if the guest's pool cannot provide the space. */
  readonly preferPool?: boolean;
  /** The largest scratch volume, if several guests must share the pool's free space. */
  readonly allowance?: number | undefined;
  /** The limit for reading the disks, in bytes per second. */
  readonly rate?: number | undefined;
  /** Only for a stopped guest. */
  readonly stopped?: StoppedGuest;
  /** The services that provide shared storage to a stopped guest on this node. */
  readonly storage?: readonly string[];
  /** A failed check does not restart the guest during the export, because an upgrade that hangs it is the reason for a snapshot. */
  readonly isSnapshot?: boolean | undefined;
  readonly dryRun: boolean;
  /** Without this, the helper does not touch the guest's bitmaps. */
  readonly tracking?: TrackingRequest | undefined;
}

/** Requests a record of the changes after the backup `id`, and an export of those after the backup `since`. */
export interface TrackingRequest {
  readonly id: string;
  readonly since?: string | undefined;
}

/** `started` means that later changes are recorded. `continued` means that each disk also has a `changesExport`. */
export type Tracking =
  { readonly state: 'continued' } | { readonly state: 'started' | 'off'; readonly reason: string };

export const CHANGES_BITMAP = 'picket-changes';

/** The name of the NBD export that has the disk together with CHANGES_BITMAP. */
export function changesExport(target: string): string {
  return `picket-changes-${target}`;
}

export interface StoppedGuest extends Pick<StoredState, 'definition' | 'firmware'> {
  /** The directories on which the guest's service and its dependencies mount file systems. */
  readonly mountPoints: readonly string[];
}

export interface ExportedFile {
  readonly role: FileRole;
  readonly name: string;
  readonly base64: string;
}

/** The target of each disk is also the name of its NBD export. */
export interface Export {
  readonly uuid: string;
  readonly time: string;
  readonly consistency: Consistency;
  readonly files: readonly ExportedFile[];
  readonly disks: readonly { readonly target: string; readonly virtualSize: number }[];
  readonly warnings: readonly string[];
  /** Absent for a stopped guest. */
  readonly tracking?: Tracking;
}

/** `finish` ends the export. The data that was read is valid only if the reply is `finished`. */
export type Request =
  { readonly type: 'export'; readonly request: ExportRequest } | { readonly type: 'finish' };

/** `failed` can arrive at any time. The helper sends it, like `finished`, after it has released the guest. */
export type Reply =
  | { readonly type: 'ready' | 'finished' }
  | { readonly type: 'exported'; readonly export: Export }
  | { readonly type: 'failed'; readonly message: string };

/** The path of a further file of the guest's backup. The name is hashed, because the length of a socket's path is limited. */
export function runFile(guest: string, suffix: string): string {
  return `${backupPaths(RUN_DIRECTORY, guest).directory}/${checksum(guest).slice(0, 16)}.${suffix}`;
}
