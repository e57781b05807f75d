/** The port to the kernel's lock manager; ports.ts hands it out with the others. */

/** Shell script that succeeds where dlm_controld leads the lock manager, on top of corosync, or will once it is started. */
export const LED_BY_OTHERS =
  'pgrep -x dlm_controld >/dev/null || systemctl --quiet is-enabled dlm.service 2>/dev/null';

/**
 * The kernel's distributed lock manager (DLM) on this host. GFS2 and lvmlockd have a lockspace there for each file system or volume group,
 * and wait until somebody has told the kernels of all nodes the same members. All calls may reject with HostError.
 */
export interface LockManager {
  /** Whether dlm_controld leads it: then nothing here may be changed. */
  isLedByOthers(): Promise<boolean>;
  /** Readies the kernel for lockspaces of that cluster. May be repeated. */
  begin(cluster: string): Promise<void>;
  /**
   * Holds the kernel's lockspaces, which otherwise stand still when the daemon ends, by a program that outlives it. That also keeps
   * what the kernel says in `folder`: `told` gets all of it since the boot, in order. `ended`: the program has, with the reason.
   */
  follow(
    folder: string,
    told: (event: LockspaceEvent) => void,
    ended: (how: string) => void,
  ): Promise<Followed>;
  /** Lockspaces that the kernel has, each with the members that it was told last; none before it was told any. */
  lockspaces(): Promise<ReadonlyMap<string, readonly number[]>>;
  /** Nodes to which the kernel may connect. */
  peers(): Promise<readonly number[]>;
  addPeer(peer: LockPeer): Promise<void>;
  /** Forgets a node. In each lockspace that it was in, the kernel takes it for dead at the next start, and has its journal replayed. */
  removePeer(id: number): Promise<void>;
  /** From now on nobody here gets a lock in it. Resolves when that is so. */
  stop(lockspace: string): Promise<void>;
  /**
   * Starts it with these members. `fresh`: those that have joined since its last start. `clean`: those that unmounted normally.
   * A kernel that `replaysOnLeave` replays the journal of every other member that is removed.
   */
  start(
    lockspace: string,
    members: readonly number[],
    fresh: readonly number[],
    clean: readonly number[],
  ): Promise<void>;
  /**
   * Whether this kernel can replay the journal of a node that leaves the lockspace and stays up (`release_recover`, Linux 6.18 and later).
   * False before the first start of the lockspace.
   */
  replaysOnLeave(lockspace: string): Promise<boolean>;
  /** Ends the wait of who joins or leaves here; `refused`: that fails. Where nobody waits, it ends the next wait. */
  settle(lockspace: string, how: 'joined' | 'left' | 'refused'): Promise<void>;
}

export interface Followed {
  /** Whether that program had outlived an earlier daemon. Where none had, the kernel has stopped all lockspaces. */
  readonly held: boolean;
  /** Ends what `told` gets, not the program. */
  readonly end: () => void;
}

export interface LockPeer {
  readonly id: number;
  /** IP address. */
  readonly address: string;
  /** The peer is this host. */
  readonly own: boolean;
}

/** Somebody here joins a lockspace or leaves it, and waits for `settle`. */
export interface LockspaceEvent {
  readonly lockspace: string;
  readonly joins: boolean;
  /** It leaves with a journal that the other nodes must replay (`RELEASE_RECOVER`): GFS2 has withdrawn, on Linux 6.19 or later. */
  readonly withdrawn?: true;
  /** Grows with each event since the boot. */
  readonly number: number;
}
