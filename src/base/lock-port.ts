/** The port to the kernel's lock manager, exported through ports.ts. */

/**
 * The kernel's distributed lock manager (DLM) on this host. GFS2 and lvmlockd use one lockspace per file system or
 * volume group, and block until the kernels of all nodes are given the same members. All calls may reject with
 * HostError.
 */
export interface LockManager {
  /** Whether dlm_controld manages the lock manager. If it does, Picket must not change anything. */
  isDlmControldInUse(): Promise<boolean>;
  /** Prepares the kernel for the lockspaces of that cluster. Safe to call repeatedly. */
  begin(cluster: string): Promise<void>;
  /**
   * Starts a program that outlives the daemon and holds the lockspaces, which would otherwise block when the daemon
   * exits. The program also records kernel events in `directory`. `onEvent` receives all events since boot, in order.
   * `ended` is called with the reason if the program exits.
   */
  follow(
    directory: string,
    onEvent: (event: LockspaceEvent) => void,
    ended: (how: string) => void,
  ): Promise<Followed>;
  /** The kernel's lockspaces, each with its last configured members, which are empty before the first start. */
  lockspaces(): Promise<ReadonlyMap<string, readonly number[]>>;
  /** Nodes to which the kernel may connect. */
  peers(): Promise<readonly number[]>;
  addPeer(peer: LockPeer): Promise<void>;
  /** Removes a node. At the next start of each lockspace, the kernel treats it as dead and has its journal replayed. */
  removePeer(id: number): Promise<void>;
  /** Stops granting locks in the lockspace on this host. Resolves when that has taken effect. */
  stop(lockspace: string): Promise<void>;
  /**
   * Starts the lockspace with these members. `fresh` lists the nodes that have joined since its last start, and `clean`
   * those that unmounted normally. If the kernel supports it (`replaysOnLeave`), it replays the journal of each removed
   * member that is not in `clean`.
   */
  start(
    lockspace: string,
    members: readonly number[],
    fresh: readonly number[],
    clean: readonly number[],
  ): Promise<void>;
  /**
   * Whether this kernel can replay the journal of a node that leaves the lockspace and stays up (`release_recover`,
   * Linux 6.18 and later). False before the first start of the lockspace.
   */
  replaysOnLeave(lockspace: string): Promise<boolean>;
  /**
   * Completes a pending local join or leave, or fails it if `how` is `refused`. If none is pending, the result applies
   * to the next one.
   */
  settle(lockspace: string, how: 'joined' | 'left' | 'refused'): Promise<void>;
}

export interface Followed {
  /** Whether the holder survived from an earlier daemon. If not, the kernel has stopped all lockspaces. */
  readonly held: boolean;
  /** Stops delivering events. The holder keeps running. */
  readonly end: () => void;
}

export interface LockPeer {
  readonly id: number;
  /** IP address. */
  readonly address: string;
  /** The peer is this host. */
  readonly own: boolean;
}

/** A local process is joining or leaving a lockspace, and is waiting for `settle`. */
export interface LockspaceEvent {
  readonly lockspace: string;
  readonly joins: boolean;
  /**
   * GFS2 has withdrawn and left a journal that the other nodes must replay (`RELEASE_RECOVER`, Linux 6.19 or later).
   */
  readonly withdrawn?: true;
  /** A sequence number that increases with each event since boot. */
  readonly number: number;
}
