/** The ledger entry of a service: the snapshot of its state machine, with everything that a new coordinator needs. */
import type { Millis } from '#src/base/ports.ts';
import type { Cause } from '#src/conditions/types.ts';

/** The states of a service, with rgmanager's names. */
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

/** The action after a successful stop. In a running service, `disable` and `look` are actions deferred by a freeze. */
export type AfterStop = 'stop' | 'disable' | 'relocate' | 'restart' | 'next-node' | 'look';

export interface ServiceEntry {
  readonly state: ServiceState;
  /** A state that only a newer version supports. Never stored. If set, `state` is `error` until a `disable`. */
  readonly foreignState?: string;
  /** The node that may run the service, or 0 if it is proven stopped. `mayRunOn` adds the target of a migration. */
  readonly owner: number;
  /** A live migration from the owner. Either node may run the service until one is proven not to. */
  readonly migration?: Migration | undefined;
  readonly lastOwner: number;
  /** The action after the next stop, if any. */
  readonly after: AfterStop | undefined;
  /** The node that an operator requested or failback chose, or 0. */
  readonly target: number;
  /** The origin of `target`. It is kept while the service runs where an operator placed it, to prevent failback. */
  readonly targetBy?: 'operator' | 'picket' | undefined;
  /** `picket shutdown` stopped the service, and it has not run since. */
  readonly resumes?: true | undefined;
  /** An operator stopped the service (clusvcadm -s). It stays stopped until a node joins or fails, for example. */
  readonly held: boolean;
  readonly frozen: boolean;
  /** Wall-clock ms of restarts in place that still count against max_restarts. */
  readonly restarts: readonly Millis[];
  /** The nodes on which the service failed during the current placement. */
  readonly failedOn: readonly Failure[];
  /** The failures that outlast `failedOn` and `notTo` for the failover readiness. Read them with `unrefutedFailures`. */
  readonly clearedFailures?: readonly Failure[] | undefined;
  /** Failed migrations from the current node, if any. They do not prevent a start on their target. */
  readonly notTo?: readonly Failure[] | undefined;
  /** The stop in progress, or the one after a failed migration, is canceled if a guest does not shut down. */
  readonly graceful?: true | undefined;
  /** A stop or a move off the current node was canceled. Read it with `canceledMove`. */
  readonly canceled?: (Cancellation & { readonly node: number }) | undefined;
  /** Set from the moment that a standby moves the service until it runs on another node and the drain is complete. */
  readonly evacuation?: Evacuation | undefined;
  /** Set from the moment that a standby moves a guest until it has returned. Read it with `awayFrom`. */
  readonly home?: Home | undefined;
  /** Failures of the running service since an operator last enabled it, if any. */
  readonly unsteady?: Flapping | undefined;
  /** Independent resources that the owner reports as down while the service runs, if any. */
  readonly partial?: readonly ServicePart[] | undefined;
  /** Nodes whose copy Picket has paused in the `error` that began at `since`. Read it with `pausedOn`. */
  readonly paused?: { readonly since: Millis; readonly nodes: readonly number[] } | undefined;
  /** The state that preceded the `checking` that began at `since`. Read it with `establishedState`. */
  readonly checked?: { readonly since: Millis; readonly from: 'starting' | 'started' } | undefined;
  /** How long the guest was paused by the migration that ended at `since`. Read it with `migrationPause`. */
  readonly arrival?: { readonly since: Millis; readonly pause: Millis } | undefined;
  /** Why the service was started on its current owner, `choice.node`. */
  readonly choice?: Choice | undefined;
  /** The structure of `why`, if events rephrase it. */
  readonly whyParts?: WhyParts | undefined;
  /** Why the service was stopped on its last node. It is set only without an owner, when `why` describes the stop. */
  readonly stoppedFor?: string | undefined;
  /**
   * Structured details of the text in `stoppedFor ?? why`, while the service stops or has no node, or after an outage.
   * Read it with `causeOf`, because it applies only while `of` equals the text.
   */
  readonly cause?: (Cause & { readonly of: string }) | undefined;
  /** The operator who froze the service, if known. It only applies while the service is frozen. */
  readonly frozenBy?: Attribution | undefined;
  /** The last operator command that set the desired state, if known. */
  readonly told?: (Attribution & { readonly verb: string }) | undefined;
  /** The last stop that destroyed a guest of the service. */
  readonly forcedOff?: ForcedOff | undefined;
  /** Wall-clock ms of the last change of state. */
  readonly since: Millis;
  /** A one-line reason for the current state. */
  readonly why: string;
}

/** `at` is in wall-clock ms, and `reason` includes the remedy. */
export interface ForcedOff {
  readonly node: number;
  readonly at: Millis;
  readonly reason: string;
}

/** `who` is the operator's name, or empty if unknown. `at` is in wall-clock ms. */
export interface Attribution {
  readonly who: string;
  readonly at: Millis;
}

export interface Cancellation extends Attribution {
  /** Set if no operator canceled the operation, but the guest of `service` did not shut down. */
  readonly shutdown?: {
    readonly service: string;
    readonly reason: string;
    /** The service was to stay down after the stop. */
    readonly isFinal?: true;
  };
}

/** A record of the coordinator's placement decision, for later diagnosis. */
export interface Choice {
  readonly node: number;
  /** Wall-clock ms. */
  readonly at: Millis;
  /** The previous node, or 0. */
  readonly from: number;
  /** Why the service needed a node. */
  readonly cause: string;
  /** Structured details of `cause`. */
  readonly facts?: Cause;
  /** The deciding rule, such as "least loaded node". */
  readonly rule: string;
  /** The other nodes. `able` means that the node was also eligible. */
  readonly others: readonly { readonly node: number; readonly able: boolean; readonly why: string }[];
}

/** The move of a service off a node in standby. */
export interface Evacuation {
  readonly from: number;
  /** Why the move failed. The service may then run on `from` despite the standby. */
  readonly failed?: string;
}

export interface WhyParts {
  /** The text that these parts describe. A coordinator that runs 0.3.0 replaces the text, but keeps this field. */
  readonly of: string;
  readonly kind?: 'migrated' | 'failed' | 'start-failed' | 'stop-failed' | 'stopped' | 'found-stopped';
  /** The name of the node on which the service has failed, or from which it has migrated. */
  readonly node?: string;
  /** The text after that name, which starts with its separator. */
  readonly detail?: string;
  /** Set if the text announces the next start, to the text without that announcement. */
  readonly beforeStart?: string;
}

/** The node that a service left because of a standby. */
export interface Home {
  readonly node: number;
  /** An operator had placed the service there, which prevents failback after the return too. */
  readonly pinned?: true;
}

/** `at`: wall-clock ms. */
export interface Failure {
  readonly node: number;
  readonly at: Millis;
  readonly why: string;
  /** The failure happened during a start. */
  readonly atStart?: true;
  /** A start found a disk locked or in use on this node, and none has succeeded since. See `diskConflict`. */
  readonly diskInUse?: true;
  /** Other nodes are preferred, but this one can be retried immediately, because conditions may have changed. */
  readonly worthATry?: true;
}

/** A series of failures less than a minute apart. Times are in wall-clock ms. */
export interface Flapping {
  /** Time of the first failure of the series. */
  readonly since: Millis;
  readonly count: number;
  /** The number of consecutive recent failures on `node`. */
  readonly here: number;
  /** The number of all failures, including those before this series. */
  readonly total: number;
  readonly node: number;
  /** Time of the last failure. */
  readonly last: Millis;
  /** Earliest time of the next start on `node`. */
  readonly next: Millis;
  /** The reason for the last failure. */
  readonly why: string;
}

/** A live migration from the owner to another node. */
export interface Migration {
  /** The target node, which may already be running the service. */
  readonly to: number;
  readonly by: 'operator' | 'picket';
  /** Wall-clock ms. */
  readonly since: Millis;
  /** A one-line reason for the migration. */
  readonly why: string;
  /** The service is not restarted on the target if the migration fails. */
  readonly liveOnly?: true;
  /** An operator has canceled the migration, so the source aborts it. It may still complete. */
  readonly canceled?: Cancellation;
}

/** An independent resource of a running service that is down, including all resources nested in it. */
export interface ServicePart {
  /** `type:name`, or the path if the service uses the resource more than once. */
  readonly resource: string;
  /** `stopped` until an operator starts it, `retried` after a failed start, or `may-run` after a failed stop. */
  readonly state: 'stopped' | 'retried' | 'may-run';
  /** A one-line reason why the resource is down. */
  readonly why: string;
}

/** The state of a service on one member, as that member reports it. Only `stopped` is proof. */
export type LocalState = 'stopped' | 'running' | 'may-run';
