/** A service as the ledger keeps it: the snapshot of its state machine, and all a new coordinator needs to go on. */
import type { Cause } from '#src/conditions/types.ts';
import type { Millis } from '#src/host/ports.ts';

/** States of a service, under rgmanager's names. */
export type ServiceState =
  | 'uninitialized'
  | 'stopped'
  | 'starting'
  | 'started'
  | 'migrating'
  | 'checking'
  | 'stopping'
  | 'recovering'
  | 'failed'
  | 'disabled'
  | 'error';

/** Action that follows a successful stop. In a running service, `disable` and `look` are held back by a freeze. */
export type AfterStop = 'stop' | 'disable' | 'relocate' | 'restart' | 'next-node' | 'look';

export interface ServiceEntry {
  readonly state: ServiceState;
  /** State that only a later version knows; never stored. `state` is `error` then, and only `disable` changes it. */
  readonly foreignState?: string;
  /** Node on which the service may run (with a migration's target: `mayRunOn`); 0 when it is proven to run nowhere. */
  readonly owner: number;
  /** Live migration from the owner to another node: either may run the service, until one is proven not to. */
  readonly migration?: Migration | undefined;
  readonly lastOwner: number;
  /** Action that follows a stop; undefined when nothing does. */
  readonly after: AfterStop | undefined;
  /** A node asked for by an operator or chosen by failback; 0 none. */
  readonly target: number;
  /** Origin of `target`; kept while the service runs where an operator wanted it, so that failback leaves it there. */
  readonly targetBy?: 'operator' | 'picket' | undefined;
  /** `stopped` by an operator (clusvcadm -s): stays stopped until something changes (a node joins or dies). */
  readonly held: boolean;
  readonly frozen: boolean;
  /** Wall-clock ms of restarts in place that still count against max_restarts. */
  readonly restarts: readonly Millis[];
  /** Nodes where the service did not start or stay up in this attempt to place it, and when (wall-clock ms). */
  readonly failedOn: readonly Failure[];
  /**
   * Nodes to which the service could not migrate from where it runs, and when (wall-clock ms); absent when that never
   * failed. Nothing speaks against starting it there.
   */
  readonly notTo?: readonly Failure[] | undefined;
  /** Failures of the running service since an operator last asked for it; absent without any. */
  readonly unsteady?: Unsteady | undefined;
  /** Resources that are down on their own while the service runs, as its owner says; absent when everything runs. */
  readonly partial?: readonly ServicePart[] | undefined;
  /** Nodes whose copy Picket has paused in the `error` that began at `since`. Read it with `pausedOn`. */
  readonly paused?: { readonly since: Millis; readonly nodes: readonly number[] } | undefined;
  /** Why the service was started on `choice.node`; only about the owner. Absent from older versions. */
  readonly choice?: Choice | undefined;
  /** Why the service was stopped on its last node; only while it has none. `why` speaks of the stop itself by then. */
  readonly stoppedFor?: string | undefined;
  /**
   * Describes `stoppedFor ?? why` while the service stops or has no node. Read it with `causeOf`: eb1dfd59 keeps unknown fields
   * when it replaces the text, so this field applies only while `of` equals the text.
   */
  readonly cause?: (Cause & { readonly of: string }) | undefined;
  /** Who froze the service; absent when that is not known. Counts only while it is frozen. */
  readonly frozenBy?: Said | undefined;
  /** Last command of an operator about what the service is to do; absent when none is known. */
  readonly told?: (Said & { readonly verb: string }) | undefined;
  /** Wall-clock ms of the last change of state. */
  readonly since: Millis;
  /** Why the service is in this state, one line for an administrator. */
  readonly why: string;
}

/** `who`: an operator's name, empty when not known; `at`: wall-clock ms. */
export interface Said {
  readonly who: string;
  readonly at: Millis;
}

/** What was known when the coordinator chose a node for the service, for whoever asks later. */
export interface Choice {
  readonly node: number;
  /** Wall-clock ms. */
  readonly at: Millis;
  /** Node on which it was before; 0 without one. */
  readonly from: number;
  /** Why the service needed a node. */
  readonly cause: string;
  /** Describes `cause`. Absent if a released version made the choice. */
  readonly facts?: Cause;
  /** What decided between the nodes, in words: "the fewest services". */
  readonly rule: string;
  /** The other nodes; `able`: they could have taken it as well. */
  readonly others: readonly { readonly node: number; readonly able: boolean; readonly why: string }[];
}

/** `at`: wall-clock ms. */
export interface Failure {
  readonly node: number;
  readonly at: Millis;
  readonly why: string;
  /** The start failed. Released versions prefix `why` instead. */
  readonly atStart?: true;
  /** Other nodes go first, but without one this node is tried at once: much may have changed since the failure. */
  readonly worthATry?: true;
}

/** Failures that followed each other within a minute; times are wall-clock ms. */
export interface Unsteady {
  /** Time of the first failure of the series. */
  readonly since: Millis;
  readonly count: number;
  /** Number of the last failures that were all on `node`. */
  readonly here: number;
  /** All failures, also those before this series. */
  readonly total: number;
  readonly node: number;
  /** Time of the last failure. */
  readonly last: Millis;
  /** Earliest time of the next start on `node`. */
  readonly next: Millis;
  /** Reason of the last failure. */
  readonly why: string;
}

/** A live migration from the owner to another node. */
export interface Migration {
  /** Target node of the migration: the service may already run there. */
  readonly to: number;
  readonly by: 'operator' | 'picket';
  /** Wall-clock ms. */
  readonly since: Millis;
  /** Purpose of the migration, one line for an administrator. */
  readonly why: string;
}

/** An independent resource of a running service that is down, with all that is inside it. */
export interface ServicePart {
  /** `type:name`; its path where the service uses the resource more than once. */
  readonly resource: string;
  /** `stopped` until an operator asks for it, `retried` after a failed start, `may-run` after a failed stop. */
  readonly state: 'stopped' | 'retried' | 'may-run';
  /** Why the resource is down, one line for an administrator. */
  readonly why: string;
}

/** State of a service as a member knows it on itself, for its report. Only `stopped` is proof. */
export type LocalState = 'stopped' | 'running' | 'may-run';
