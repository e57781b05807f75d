/** The port to DRBD, exported through ports.ts. */
import type { Cancel } from './port-types.ts';

/** DRBD on this host. No call rejects, and all except the promotions return within seconds, even if the kernel hangs. */
export interface Drbd {
  /** Runs `drbdsetup status`. In the daemon, only DrbdModel calls this. */
  query(): Promise<DrbdStatus>;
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

/** All resources in the kernel, or why they cannot be listed (DRBD is missing or does not respond). */
export type DrbdStatus = readonly DrbdResource[] | DrbdProblem;
/** Undefined if the resource is not up. */
export type DrbdState = DrbdResource | DrbdProblem | undefined;

/** What the daemon knows about DRBD on this host. No state predates a known change, and concurrent callers share a reading. */
export interface DrbdModel extends Omit<Drbd, 'query'> {
  /** The state for an observer. While events arrive, an idle resource needs no command. */
  current(name: string): Promise<DrbdState>;
  /** The state for a repeated decision. It is less than a second old, because a hung disk delays DRBD's events. */
  recent(name: string): Promise<DrbdState>;
  /** These two return a reading that began after the request. */
  fresh(name: string): Promise<DrbdState>;
  freshStatus(): Promise<DrbdStatus>;
  /**
   * Like `freshStatus`, for a host with a hung disk. In DRBD 8.4, a command that waits for the disk blocks all other
   * commands. The result then has only the named resources, provided that all of them wait for their disks.
   */
  freshOrClosing(names: readonly string[]): Promise<DrbdStatus>;
  /** Whether the last reading timed out. */
  isBlocked(): boolean;
  /** Must be called after a command or a call of a handler, because DRBD's event can arrive later. */
  invalidate(name: string): void;
  /** Discards all states, and notifies the listeners. */
  refresh(): void;
  /** Undefined without a resync. */
  pace(name: string): ResyncPace | undefined;
  /** How often the local copy may have become Outdated or Consistent. A stalled daemon sees only the events of such a state. */
  timesStale(name: string): number;
  /** `changed` is called after each change, and when some may have been missed. Events are followed while there is a listener. */
  listen(name: string, changed: () => void): Cancel;
}

export interface ResyncPace {
  /** Estimated minutes remaining at the average rate; undefined if unknown. */
  readonly minutes: number | undefined;
  /** Seconds since the resync last made progress. While it waits for its turn, the progress of the others counts. */
  readonly standsStill: number;
  readonly waits?: boolean;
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
