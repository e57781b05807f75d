/** The port to DRBD, exported through ports.ts. */

/** DRBD on this host. No call rejects, and all but `promote` end within seconds, also when the kernel does not answer. */
export interface Drbd {
  /** All resources that the kernel knows; or why they can't be told, in words (no DRBD here, no answer ...). */
  look(): Promise<readonly DrbdResource[] | DrbdProblem>;
  /** Lets the I/O that waits for a fence go on; resolves with the reason when that failed. */
  resumeIo(resource: string): Promise<DrbdFailure | undefined>;
  /** Makes this node Primary, or why not. Without its peer, DRBD asks the fence-peer handler first, for up to minutes. */
  promote(resource: string, timeoutMs: number): Promise<DrbdFailure | undefined>;
  /** Makes this node Secondary, or why not. */
  demote(resource: string): Promise<DrbdFailure | undefined>;
  /** Names of the hosts that have the resource, as DRBD's configuration calls them; empty when they can't be told. */
  hosts(resource: string): Promise<readonly string[]>;
}

/** Why a DRBD command failed. Callers decide by the fields, and only display `reason`. */
export interface DrbdFailure {
  readonly reason: string;
  /** The kernel's code for a refused state change, such as -7. */
  readonly refusal?: number;
  /** DRBD's configuration does not define the resource for this host. */
  readonly notDefined?: true;
  /** The command was interrupted, so the kernel may still execute it. */
  readonly unfinished?: true;
}

export interface DrbdProblem {
  readonly problem: string;
  /** This host has no tools for DRBD, so nothing of it can be in use. */
  readonly missing?: true;
  /** There was no answer in time. */
  readonly silent?: true;
}

/** A resource as `drbdsetup status` shows it. States are DRBD's own words (`UpToDate`, `Connected` ...). */
export interface DrbdResource {
  readonly name: string;
  readonly role: string;
  /** Why its I/O is frozen: `fencing`, `no-data`, `quorum`, `user`; empty when it is not. */
  readonly suspended: readonly string[];
  /** State of this node's disk, one for each volume. */
  readonly disks: readonly string[];
  readonly connections: readonly DrbdConnection[];
}

export interface DrbdConnection {
  /** The peer's host name with DRBD 9, always `peer` with DRBD 8.4. */
  readonly name: string;
  /** DRBD's own number for the peer, which has nothing to do with cluster.xml; undefined when it was not told. */
  readonly peerId: number | undefined;
  /** `Connected` only after the handshake of every volume has completed. */
  readonly state: string;
  readonly peerRole: string;
  readonly peerDisks: readonly string[];
  /** Volumes that are not in step with the peer's; absent when all are. */
  readonly resyncs?: readonly DrbdResync[];
}

export interface DrbdResync {
  /** DRBD's word: `SyncTarget`, `SyncSource`, `PausedSyncT`, `VerifyS` ... */
  readonly state: string;
  /** Percent; undefined when DRBD did not say. */
  readonly done: number | undefined;
}
