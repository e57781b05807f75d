/**
 * The interfaces of the places that hold backups. A store is accessed from the node that runs the command, and all paths
 * and sockets are on that node. Failures are thrown as HostError, with the location, the cause and a remedy.
 */
import { HostError } from '#src/base/ports.ts';
import type { Description, FileRole, Manifest, StoredDisk, StoredFile } from './manifest.ts';

export interface Transfer {
  /** Receives the bytes of the disk that remain, as `progressMeter` expects them. */
  readonly onProgress?: (remaining: number) => void;
  /** Aborting terminates the copy. The call rejects with the signal's reason, after its programs have exited. */
  readonly signal?: AbortSignal;
}

/** A read-only NBD export on a Unix socket. */
export interface NbdDisk extends Pick<StoredDisk, 'target' | 'virtualSize'> {
  readonly socket: string;
  readonly exportName: string;
  /** The name of a dirty bitmap that the export provides. */
  readonly bitmap?: string;
}

export interface BackupStore {
  /** For messages and records. It contains no password. */
  readonly location: string;
  /** Verifies that this node can write to the store, and leaves nothing behind. */
  check(): Promise<void>;
  /** Verifies that the store is usable, so call it before touching the guest. Must be followed by `commit` or `discard`. */
  begin(guest: string, cluster: string, clusterId?: string): Promise<BackupWriter>;
  /** Lists the backups that any cluster has made of guests with these names, or of all guests. Each guest's oldest is first. */
  list(guests?: readonly string[]): Promise<readonly ListedBackup[]>;
  /** Omits the backups that the remaining ones depend on, and orders the rest for `remove`. Absent if all are independent. */
  removable?(backups: readonly ListedBackup[]): Promise<readonly ListedBackup[]>;
  /** `onKept` receives each backup that stays, because it was pinned or may have become a parent in the meantime. */
  remove(
    backups: readonly ListedBackup[],
    signal: AbortSignal,
    onKept?: (backup: ListedBackup) => void,
  ): Promise<void>;
}

export interface ListedBackup {
  readonly source: string;
  /** Empty for damage that may affect any guest, which is listed only together with all guests. */
  readonly guest: string;
  /** Its directory, or the IDs of its snapshots. */
  readonly parts: readonly string[];
  /** Undefined if the backup is incomplete, or if damage is evident without reading its disks. */
  readonly origin: Origin | undefined;
  /** Why `origin` is undefined. */
  readonly problem?: string | undefined;
  /** What is known about the origin, even of a damaged backup. */
  readonly label: Partial<Origin>;
  /** The source of the backup that an incremental backup is based on. */
  readonly parent?: string | undefined;
  /** An operator has excluded it from the retention. */
  readonly isPinned: boolean;
  /** The bytes of its files, before any deduplication. */
  readonly size: number | undefined;
  open(): Promise<Backup>;
}

export interface Origin extends Pick<Description, 'cluster' | 'time' | 'tracking'> {
  readonly clusterId?: string | undefined;
  readonly uuid?: string | undefined;
}

export interface BackupSummary {
  /** The argument for `openBackup` and `picket guest restore`. */
  readonly source: string;
  readonly manifest: Manifest;
}

/**
 * The sequence number of the next backup, and either its possible parent or the reason for a full backup.
 * `comparisonObstacle` is the reason why the chain can continue only with bitmaps.
 */
export type Basis = { readonly sequence: number } & (
  | { readonly parent: BackupSummary; readonly comparisonObstacle?: string | undefined }
  | { readonly parent?: undefined; readonly reason: string }
);

export interface Amounts {
  /** The bytes that were read from the guest's disk. */
  readonly bytesRead: number;
  readonly bytesChanged: number;
}

/** The chain is damaged or cannot be read, so only a full backup is possible. */
export class UnusableParent extends HostError {
  constructor(message: string) {
    super('EINVAL', message);
  }
}

interface IncrementWriter {
  /** `count` is the largest number of incremental backups after a full one. */
  findBasis(origin: Pick<Description, 'cluster' | 'clusterId'>, count: number): Promise<Basis>;
  /**
   * Replaces `addDisk` for all disks of the backup. A disk without a bitmap is compared with the parent. If that rejects
   * with UnusableParent, all disks have been removed from the backup, and can be added with `addDisk`.
   */
  addChanges(disk: NbdDisk, parent: BackupSummary, transfer?: Transfer): Promise<Amounts>;
}

/** Only one call may be in progress at a time. */
export interface BackupWriter {
  /** `name` has only letters, digits, dots, hyphens and underscores. The definition is named DEFINITION_FILE. */
  addFile(role: FileRole, name: string, data: Uint8Array): Promise<void>;
  /** Saves CONFIG_FILE. */
  addConfig(data: Uint8Array): Promise<void>;
  addDisk(disk: NbdDisk, transfer?: Transfer): Promise<void>;
  /** Absent if the store has only full backups. */
  readonly increments?: IncrementWriter;
  /**
   * Writes the manifest. The backup is complete and durable when this resolves. A store may first read all disks back
   * for their checksums, so end the guest's backup job before this call. The progress is that of all disks together.
   */
  commit(description: Description, transfer?: Transfer): Promise<BackupSummary>;
  /** Removes what was written, as far as possible. It never rejects, and has no effect after a successful `commit`. */
  discard(): Promise<void>;
}

/** A backup whose manifest is valid, and whose files exist. The checksums are verified as the files are read. */
export interface Backup extends BackupSummary {
  /**
   * Set if SOURCE selects the latest of several backups, and may therefore select another one later. It has the digits of
   * the period to which SOURCE is limited, such as 202601, or is empty.
   */
  readonly latestOf?: string | undefined;
  /** The source of a newer backup that was not selected, because it is from another cluster. */
  readonly skipped?: string | undefined;
  /** The saved cluster.xml is checked only here and by `verify`, because the guest can be restored without it. */
  readFile(file: StoredFile): Promise<Uint8Array>;
  /**
   * Reads all files and compares their checksums, including the images of its parents.
   * The progress is that of all disks together.
   * A store may record intact files in `verified`, and skip them for other backups that share them.
   */
  verify(transfer?: Transfer, verified?: Set<string>): Promise<void>;
  /**
   * Writes the disk in raw format to an existing block device or file, which reads as zeros and has at least
   * `virtualSize` bytes. The data is durable when this resolves. After a rejection, the target may hold damaged data.
   */
  copyDisk(disk: StoredDisk, path: string, transfer?: Transfer): Promise<void>;
}
