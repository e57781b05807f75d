/**
 * The agent interface. An agent starts, stops and monitors one resource type, using only host ports and the resource's
 * attributes. Most types are tables in mapped/; `registry.ts` lists all of them.
 */
import type { Clock, Commands, DrbdModel, Files, Log, Millis, ProcessId } from '#src/base/ports.ts';
import type { Fault } from '#src/conditions/fault.ts';
import type { DiskUse } from '#src/libvirt/disk-uses.ts';
import type { LockKind } from '#src/libvirt/image-locks.ts';

export interface Agent {
  readonly type: string;
  readonly attributes: readonly AttributeSpec[];
  /** True when attributes beyond `attributes` are passed on (ocf). */
  readonly openAttributes: boolean;
  /** The attribute that identifies a resource of this type. Its value may be any text. Defaults to `name`. */
  readonly primary?: string;
  /** Validates the attributes as a set, after inherited values and the name have been filled in. */
  readonly review?: (attributes: Readonly<Record<string, string>>) => readonly AttributeFinding[];
  readonly timing: AgentTiming;
  /** Starts the resource. Succeeds if it is already running. */
  start(operation: Operation): Promise<OperationResult>;
  /** Stops the resource. Succeeds if it is already stopped. After a failure, it may still be running (S7). */
  stop(operation: Operation): Promise<OperationResult>;
  /**
   * Checks the resource without changing it. Only a probe may abort an unsupervised migration, which would invalidate
   * its result, or complete one that has finished on this host (`leftFor`). Only a `periodic` monitor may resume a
   * guest that is waiting for disk space, or restore an NFS export. `depth` 0 is the cheapest check.
   */
  monitor(operation: Operation, depth: number): Promise<MonitorResult>;
  /**
   * Whether a resource that has just been started is not usable yet. The start of its service completes once this returns
   * false, which it must do after a timeout.
   */
  isBooting?(operation: Operation): Promise<boolean>;
  /**
   * The path of a disk on NFSv4, if there is one. If the server has delegated that file to a host that has failed, a start
   * blocks until the lease of that host expires. Called while the start is in progress.
   */
  leasedDisk?(operation: Operation): Promise<string | undefined>;
  /** Calls `changed` as soon as the resource may have died. Returns a function that cancels the watch. */
  watch?(operation: Operation, changed: () => void): () => void;
  /**
   * Returns the reason why this host can never run the resource as configured, or undefined. Called before a
   * configuration is applied. Has no side effects.
   */
  objection?(operation: Operation): Promise<string | undefined>;
  /** Absent for types that do not support live migration. */
  readonly migration?: Migration;
  /**
   * Activates the resource on a migration's target while the source still uses it, for a guest that depends on it.
   * The node that the guest leaves then stops it. Absent for types that cannot be active on two nodes.
   */
  share?(operation: Operation): Promise<OperationResult>;
  /** Releases any lock on the migration's source that would block `share` on the target. */
  lend?(operation: Operation): Promise<OperationResult>;
  /**
   * The disks that the resource opens. It starts only if they have no conflicting user (S1). If its attributes do not
   * name them, the agent returns none, and calls `claimDisks` during the start.
   */
  readonly disks?: (resource: Operation['resource']) => readonly DiskUse[];
  /** Whether the stop of a guest writes its memory to disk, which loads the host much more than a shutdown. */
  readonly savesMemory?: (attributes: Readonly<Record<string, string>>) => boolean;
  /** Whether the resource has a DLM lockspace, which requires a controlling daemon. */
  readonly hasLockspace?: (attributes: Readonly<Record<string, string>>) => boolean;
  /** The systemd unit that runs the resource, if there is one. systemd then refuses to start it without Picket. */
  readonly unitOf?: (resource: Operation['resource']) => string | undefined;
  /** Prerequisites that must be maintained on every node that may run the resource. */
  readonly prerequisites?: Prerequisites;
  /**
   * Timing that depends on the resource or on the installed agent (OCF metadata). Falls back to `timing`. `op` is set if
   * that operation is about to run.
   */
  timingOf?(operation: Operation, op?: 'start' | 'stop'): Promise<AgentTiming>;
}

/**
 * Who may start a unit on this node. With `none`, only Picket may. With `owner`, this node owns the service, so systemd
 * may restart the unit too. With `operator`, the service is frozen, and an operator may start it manually.
 */
export type UnitAccess = 'none' | 'owner' | 'operator';
export type ManagedUnits = ReadonlyMap<string, UnitAccess>;

/** Maintains the prerequisites of a start, such as a connected replica, even where the resource is stopped. */
export interface Prerequisites {
  /** Restores the prerequisites without starting the resource. Called at daemon startup and after a suspected fault. */
  restore(operation: Operation): Promise<OperationResult>;
  /** Checks the prerequisites without changing them. Must be cheap, because it is called every few seconds. */
  check(operation: Operation): Promise<PrerequisiteState>;
  /** Undoes `restore`. Called only while the resource is stopped here. */
  takeDown(operation: Operation): Promise<OperationResult>;
}

/** What prevents an action on this node. It is worded only for the ledger or a message. */
export interface PrerequisiteFault extends Pick<Fault, 'code' | 'stops' | 'cause'> {
  /** `unknown`: the check has failed. `client`: the node is configured without a disk. `disconnected` also stops a leave. */
  readonly code:
    | 'unknown'
    | 'down'
    | 'client'
    | 'diskless'
    | 'consistent'
    | 'stale'
    | 'disconnected'
    | 'only-copy';
  readonly stops: 'start' | 'move' | 'leave';
  /** DRBD's state of the local disk. */
  readonly disk?: string | undefined;
  readonly resync?: { readonly percent: number | undefined } | 'waiting' | undefined;
}

export interface PrerequisiteState {
  readonly fault?: PrerequisiteFault | undefined;
  /** After a failed check, the fault that the last successful one has found. */
  readonly earlier?: PrerequisiteFault | undefined;
  /** An operator must fix the problem, because repeated calls to `restore` could do harm. */
  readonly needsOperator?: boolean;
  /** Both nodes of a migration still use the resource, so `restore` must wait. */
  readonly handover?: boolean;
  /** None of the prerequisites is up on this node. */
  readonly down?: boolean;
  /** The state of a replicated disk; absent for other types, and while the disk is not attached. */
  readonly replica?: ReplicaState | undefined;
  /** The kind of repair that a replicated disk needs. */
  readonly copy?: 'diskless' | 'disconnected' | 'resyncing' | undefined;
}

/** This node's copy of a replicated disk. */
export interface ReplicaState {
  /** The replication layer considers the copy usable. */
  readonly upToDate: boolean;
  /** The copy is incomplete until a resync has overwritten it. */
  readonly inconsistent: boolean;
  /** The copy accepts writes on this node. */
  readonly writable: boolean;
  /** All peers that have a copy are connected. */
  readonly connected: boolean;
  /** The copy is up to date compared with the disk of a connected peer. */
  readonly synchronized: boolean;
  /** The copy is complete, but is known to lack writes. */
  readonly outdated?: true;
  /** The copy may have become `upToDate` without a comparison, while this daemon was stalled or not running. */
  readonly unproven?: true;
  /** The role of a connected peer that should have a copy, but whose disk is not attached. */
  readonly disklessPeer?: 'Primary' | 'Secondary';
  /** The number of other copies. */
  readonly peers: number;
  /** Writes on this node are suspended until a lost peer is fenced. */
  readonly frozen?: true;
  /** The names of the connected peers. Present only if there are several peers. */
  readonly connectedTo?: readonly string[];
}

/**
 * Live migration of a resource. The cluster calls `prepare` on the target and `migrate` on the source. Regardless of
 * their results, it then calls `monitor` on both to locate the resource. The resource arrives paused. Its state on the
 * target is `unknown`, and a stop destroys it, until the source has reported a `handover` and the cluster has called
 * `control` on the target.
 */
export interface Migration {
  /** Verifies that the target can receive the resource. Does not affect anything that is running. */
  prepare(operation: Operation): Promise<OperationResult>;
  /** Runs on the source. Aborts the migration when canceled or before the timeout, so the resource keeps running. */
  migrate(
    operation: Operation,
    target: MigrationTarget,
    progress: (progress: MigrationProgress) => void,
  ): Promise<OperationResult>;
  /** Pauses or resumes the resource on this host. Runs concurrently with other operations. */
  control(operation: Operation, action: GuestAction): Promise<OperationResult>;
  /** Deadline of one `migrate`. */
  readonly timeout: (attributes: Readonly<Record<string, string>>) => Millis;
}

/**
 * `resume` and `keep-paused` accept a guest that has arrived by migration. `pause` halts a duplicate of a guest.
 * `check-cancel` changes nothing, and fails if the guest's migration from this host cannot be canceled.
 * `check-discard` changes nothing either, and fails unless this host has at most an incoming copy that has never run.
 */
export type GuestAction = 'resume' | 'keep-paused' | 'pause' | 'check-cancel' | 'check-discard';

/** The state that a guest had before its migration, and must have on the target. */
export type Handover = 'running' | 'paused';

/** The last steps of a migration on its source. An agent reports those that it can detect. */
export interface Switchover {
  /** The guest has just stopped executing on this host. */
  paused(): void;
  /**
   * Proof that the guest, which was running, has not run here since the target received it, and never will. The target
   * may resume it before `migrate` returns.
   */
  handedOver(): void;
}

export interface MigrationTarget {
  readonly nodeName: string;
  /** Addresses of the node in cluster.xml, in order of preference. */
  readonly addresses: readonly string[];
  /** The node is not a member, so it cannot be probed. */
  readonly isAbsent?: true;
  /** Whether other machines may use the network to that address or host name. Never rejects. */
  readonly isShared?: (host: string) => Promise<boolean>;
  /** Tests the ports at the destination of the memory stream, and describes a blocked one. Never rejects. */
  readonly blockedPort?: (data: string) => Promise<string | undefined>;
}

export interface MigrationProgress {
  /** From 0 to 100; undefined if unknown. */
  readonly percent: number | undefined;
  /** Human-readable progress, such as the remaining data and the transfer rate. */
  readonly words: string;
  /** When the migration will be canceled, wall-clock ms. Absent if it has no time limit. */
  readonly until?: Millis;
}

/** docs/agents.md has the meaning of each attribute. */
export interface AttributeSpec {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'duration' | 'boolean' | 'path';
  readonly required: boolean;
  readonly default: string | undefined;
  /** No two resources of the type may have the same value. */
  readonly unique: boolean;
  /** The value is never shown or logged. */
  readonly secret: boolean;
  /**
   * Source of the value if the configuration omits it. `mountpoint` refers to that attribute of the parent resource,
   * and `service%nfslock` to that attribute of the nearest enclosing `service`. `required` is checked afterward.
   */
  readonly inherit?: string;
  /** With `unique`: name of a group of types that share the set of values, e.g. every mount point. */
  readonly uniqueAmong?: string;
  /** With `unique`: values with the same key are treated as equal. */
  readonly uniqueKey?: (value: string) => string;
  /** Allowed values. Matching is case-insensitive, and the agent receives the spelling listed here. */
  readonly choices?: readonly string[];
  /** Maps legacy values, in lowercase, to choices. */
  readonly formerly?: Readonly<Record<string, string>>;
  /** The value is case-insensitive, and the agent receives it in lowercase. */
  readonly anyCase?: true;
  /** Whether a change takes effect while the resource runs; otherwise it needs a stop and a start. */
  readonly reconfigurable?: boolean;
  /** Why the attribute has no effect. Enabling it produces a warning. */
  readonly ignored?: string;
  /** Why a legacy attribute is no longer supported. Enabling it is an error. */
  readonly refused?: { readonly reason: string; readonly hint: string };
}

/** A problem with a resource's attributes, reported at the position of `attribute`. */
export interface AttributeFinding {
  readonly severity: 'error' | 'warning';
  readonly attribute: string;
  readonly message: string;
  readonly hint: string | undefined;
}

export interface AgentTiming {
  readonly startTimeout: Millis;
  readonly stopTimeout: Millis;
  readonly monitors: readonly {
    readonly depth: number;
    readonly interval: Millis;
    readonly timeout: Millis;
  }[];
}

export interface Operation {
  readonly resource: {
    readonly type: string;
    readonly name: string;
    readonly attributes: Readonly<Record<string, string>>;
  };
  readonly service: string;
  readonly nodeName: string;
  readonly clusterName: string;
  /** Directory for files that must not survive a reboot (PID files, agent state), such as /run/picket. */
  readonly runDirectory: string;
  /** Only a daemon has a model of DRBD. */
  readonly ports: {
    readonly clock: Clock;
    readonly commands: Commands;
    readonly files: Files;
    readonly drbd?: DrbdModel;
  };
  readonly log: Log;
  /** Deadline of the whole operation from now. */
  readonly timeout: Millis;
  /** Aborted when the result is no longer needed, for example when a stop interrupts a start. */
  readonly cancel: AbortSignal;
  /** Aborted at the deadline of a cluster shutdown. A stop must then destroy its guest after a short grace period. */
  readonly force?: AbortSignal;
  /** Whether a guest's memory may no longer match its disks. A stop must then destroy it without a shutdown or a save. */
  readonly isOutdated?: () => boolean;
  /** Whether a stop must leave a guest running if it does not shut down. The answer can change during the stop. */
  readonly isGraceful?: () => boolean;
  /** The guest was too slow for a disable, so it stays off if it completes its shutdown. */
  readonly awaitsShutdown?: boolean;
  /** Called by a stop that has powered off a guest without a shutdown. `reason` includes the remedy. */
  readonly forcedOff?: (reason: string) => void;
  /** Called for each process group that the operation starts, so that a later daemon can kill it or wait for it. */
  readonly started: (process: ProcessId) => void;
  /** True for the one-time monitor that detects what is running on this host before anything is started. */
  readonly probe?: boolean;
  /** True for the recurring monitor of a resource that should be running on this host. */
  readonly periodic?: boolean;
  /** With `probe`: an earlier daemon started the resource here, and it has not been monitored since. */
  readonly unseen?: boolean;
  /** The resource was last known to be running on this host, and the cluster still records it here. */
  readonly expected?: boolean;
  /** With `probe`: the resource is not expected here. The monitor must not change anything or wait for a transition. */
  readonly passive?: boolean;
  /** The cluster records no migration of the service, so no other node is sending it to this host. */
  readonly migrationEnded?: boolean;
  /** With a start in a cluster: fails if one of the disks has a conflicting user. See `Agent.disks`. */
  readonly claimDisks?: (disks: readonly DiskUse[]) => Promise<OperationResult>;
  /** With a start: the systemd units of all resources that start together with this one. */
  readonly units?: readonly string[];
  /** With a migration from this host. */
  readonly switchover?: Switchover;
  /** With `prepare`: the source of the migration. */
  readonly arrivesFrom?: MigrationTarget;
  /** With `probe`: the target of a migration from this host that was in progress. */
  readonly leftFor?: MigrationTarget;
}

export type OperationResult =
  | { readonly ok: true }
  /** `reason` is a one-line message for the operator. After `timedOut`, the state of the resource is unknown. */
  | {
      readonly ok: false;
      readonly reason: string;
      readonly timedOut: boolean;
      /**
       * The OCF exit code with which the agent refused to act, because of missing requirements or invalid attributes.
       * If a stop is refused in the same way as the start, there is nothing to stop.
       */
      readonly unable?: Unable | undefined;
      /** The kernel has abandoned the resource and cannot stop it, so the host must be reset. */
      readonly needsReset?: true;
      /** The resource was moved without Picket, possibly out of the cluster, so fencing this host would not stop it. */
      readonly movedAway?: true;
      /** A graceful stop has left the guest as it was, so the resources that it uses must keep running. */
      readonly leftRunning?: true;
      /** A stop has found the resource in use in a way that its monitor cannot detect. */
      readonly stillActive?: true;
      /** A disk is locked or has another user. A start on another node could bypass that, so none is tried. */
      readonly diskInUse?: true;
      /** With `diskInUse`: the kind of lock that has prevented the start. See lock-wait.ts. */
      readonly lock?: LockKind;
      /** DRBD refused a promotion because its fence-peer handler did not report a missing peer as off. */
      readonly peerNotFenced?: true;
    };

/** Exit codes of OCF RA API 1.1 and LSB 5.0: invalid arguments, no permission, not installed, not configured. */
export type Unable = 2 | 4 | 5 | 6;

export interface MonitorResult {
  /**
   * `unknown`: the check timed out or was inconclusive, so the resource may be running. A periodic monitor is then
   * repeated. `failed` and `not-running` cause a recovery, so they require evidence.
   */
  readonly status: 'running' | 'not-running' | 'failed' | 'degraded' | 'unknown';
  /** May be empty for `running` and `not-running`. */
  readonly reason: string;
  /** With `degraded`: recovery progress. It is displayed, but a change does not cause an event. */
  readonly progress?: MigrationProgress;
  /** With `degraded`: the guest's liveness check fails. */
  readonly silent?: true;
  /** With `degraded`: the guest is paused because its storage is full. Lists those of the affected disks that are files. */
  readonly fullImages?: readonly string[];
  /** With `unknown`: a required program is not installed, so the resource cannot have been started here. */
  readonly notInstalled?: boolean;
  /** With `failed`: see OperationResult. */
  readonly needsReset?: true;
  /** With `unknown`: a migration may be in progress and cannot be canceled. The caller should retry. */
  readonly migrating?: true;
  /** With `unknown`: a process of the resource exists on this host, although its state cannot be determined. */
  readonly alive?: true;
  /** With `unknown`: the check got no response, as opposed to finding an ambiguous state. */
  readonly unresponsive?: true;
  /** With `not-running`: the guest has powered itself off, and must stay off. */
  readonly poweredOff?: true;
  /** The resource left this host by a migration. With `unknown`, its destination is not verified. */
  readonly migrated?: true;
  /** With `not-running`: proof that the resource has not run here since the target of its migration received it. */
  readonly handover?: Handover;
}

export interface AgentRegistry {
  /** Returns the agent for a type, or undefined if this release has none. */
  find(type: string): Agent | undefined;
  readonly types: readonly string[];
}
