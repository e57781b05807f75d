/** The port to DRBD, exported through ports.ts. */

/** DRBD on this host. No call rejects, and all except the promotions return within seconds, even if the kernel hangs. */
export interface Drbd {
  /** Returns all resources in the kernel, or why they cannot be listed (DRBD is missing or does not respond). */
  query(): Promise<readonly DrbdResource[] | DrbdProblem>;
  /** Resumes I/O that is suspended for fencing. Resolves with the failure, if any. */
  resumeIo(resource: string): Promise<DrbdFailure | undefined>;
  /** Makes this node Primary. Without its peer, DRBD first calls the fence-peer handler, which can take minutes. */
  promote(resource: string, timeoutMs: number): Promise<DrbdFailure | undefined>;
  /** Promotes an Outdated copy. DRBD does not wait for any proof that the peer is off. */
  forcePromote(resource: string, timeoutMs: number): Promise<DrbdFailure | undefined>;
  /** Marks the copy of a disconnected Secondary as Outdated in its metadata. A connected copy stays UpToDate. */
  outdate(resource: string): Promise<DrbdFailure | undefined>;
  /** Minor numbers of the resource's devices, such as 0 for /dev/drbd0. Empty if unknown. */
  minors(resource: string): Promise<readonly string[]>;
  /** Detaches the backing disk once its requests have completed. DRBD refuses to leave a Primary without current data. */
  detach(resource: string): Promise<DrbdFailure | undefined>;
  /** Drops the connection without the peer's consent, as a timeout does, and waits for a new one in the background. */
  resetConnection(resource: string): Promise<DrbdFailure | undefined>;
  /** Makes this node Secondary. */
  demote(resource: string): Promise<DrbdFailure | undefined>;
  /** The resource's host names in DRBD's configuration, including diskless hosts. Empty if they cannot be determined. */
  hosts(resource: string): Promise<readonly string[]>;
}

/** Why a DRBD command failed. Callers decide by the fields, and only display `reason`. */
export interface DrbdFailure {
  readonly reason: string;
  /** The kernel's code for a refused state change, such as -7. */
  readonly refusal?: number;
  /** DRBD's configuration does not define the resource for this host. */
  readonly notDefined?: true;
  /** The kernel module could not be loaded. */
  readonly noModule?: true;
  /** A backing disk cannot be opened. With `held`, `reason` names its holders and the remedy. */
  readonly disk?: 'busy' | 'held';
  /** The command was interrupted, so the kernel may still execute it. */
  readonly unfinished?: true;
}

export interface DrbdProblem {
  readonly problem: string;
  /** The DRBD tools are not installed on this host, so DRBD cannot be in use. */
  readonly missing?: true;
  /** The query timed out. */
  readonly silent?: true;
}

/** A resource as shown by `drbdsetup status`. States use DRBD's names, such as `UpToDate` and `Connected`. */
export interface DrbdResource {
  readonly name: string;
  readonly role: string;
  /** Why I/O is suspended: `fencing`, `no-data`, `quorum` or `user`. Empty if it is not suspended. */
  readonly suspended: readonly string[];
  /** State of this node's disk, one for each volume. */
  readonly disks: readonly string[];
  /** This node is configured without a disk, for example as a tiebreaker (DRBD 9). */
  readonly isClient?: true;
  readonly connections: readonly DrbdConnection[];
}

export interface DrbdConnection {
  /** The peer's host name with DRBD 9, always `peer` with DRBD 8.4. */
  readonly name: string;
  /** DRBD's node ID for the peer, which is unrelated to cluster.xml. Undefined if DRBD did not report it. */
  readonly peerId: number | undefined;
  /** `Connected` only after the handshake of every volume has completed. */
  readonly state: string;
  readonly peerRole: string;
  readonly peerDisks: readonly string[];
  /** The peer is configured without a disk. */
  readonly isClient?: true;
  /** An online verification of a volume is in progress. */
  readonly isVerifying?: true;
  /** Volumes that are not in sync with the peer. Absent if all are in sync. */
  readonly resyncs?: readonly DrbdResync[];
}

export interface DrbdResync {
  /** DRBD's replication state, such as `SyncTarget`, `SyncSource` or `PausedSyncT`. */
  readonly state: string;
  /** Progress in percent. Undefined if DRBD did not report it. */
  readonly done: number | undefined;
}
