/**
 * Interface of the agents: each starts, stops and monitors one type of resource. Most types are
 * tables in mapped/, the others files beside this one; `registry.ts` lists all. An agent knows host ports and its attributes, nothing of the cluster.
 */
import type { Clock, Commands, Files, Log, Millis, ProcessId } from '#src/host/ports.ts';

export interface Agent {
  readonly type: string;
  /** Other names of the type in existing files. */
  readonly aliases: readonly string[];
  /** Summary for the reference, one line. */
  readonly summary: string;
  readonly attributes: readonly AttributeSpec[];
  /** True when attributes beyond `attributes` are passed on (ocf). */
  readonly openAttributes: boolean;
  /** The attribute that names a resource of this type, as existing files write it (any text). Without it: `name`. */
  readonly primary?: string;
  /** Checks the attributes together. Called with inherited ones and the name filled in; pure. */
  readonly review?: (attributes: Readonly<Record<string, string>>) => readonly AttributeFinding[];
  readonly timing: AgentTiming;
  /** Starts the resource. Succeeds when it already runs. */
  start(operation: Operation): Promise<OperationResult>;
  /** Stops the resource. Succeeds when it is stopped already. Anything but success means: it may still run (S7). */
  stop(operation: Operation): Promise<OperationResult>;
  /**
   * Looks at the resource and changes nothing. Only a probe may end a migration that goes on by itself, which would
   * make its answer void, or complete one that is over here (`leftFor`). `depth` 0 is the cheapest look.
   */
  monitor(operation: Operation, depth: number): Promise<MonitorResult>;
  /** Calls `changed` as soon as the resource may have died, before the next monitor. The result ends the watch. */
  watch?(operation: Operation, changed: () => void): () => void;
  /**
   * Why this host can't run the resource as it is configured, whatever is started; undefined when nothing speaks
   * against it. Asked before a configuration comes in force. Changes nothing.
   */
  objection?(operation: Operation): Promise<string | undefined>;
  /** Live migration; absent for types that can't migrate. */
  readonly migration?: Migration;
  /**
   * Makes the resource usable here, too, while it is in use at the source of a migration: a guest that stands on it is
   * about to come. A stop ends that on the side that the guest has left. Absent for types that can't be on two nodes.
   */
  share?(operation: Operation): Promise<OperationResult>;
  /** Gives up, at the source of a migration, what keeps the target from a `share`. Absent for types that keep nothing. */
  lend?(operation: Operation): Promise<OperationResult>;
  /** Whether the resource has a lockspace in the kernel's lock manager, which somebody has to lead; absent for types that have none. */
  readonly hasLockspace?: (attributes: Readonly<Record<string, string>>) => boolean;
  /** The systemd unit that runs the resource, if there is one. systemd then refuses to start it without Picket. */
  readonly unitOf?: (resource: Operation['resource']) => string | undefined;
  /** What a start needs on each node that may run the resource, all the time; absent for types that need nothing. */
  readonly groundwork?: Groundwork;
  /** Timing that only the installed agent can tell (OCF metadata). Falls back to `timing`. */
  timingOf?(operation: Operation): Promise<AgentTiming>;
}

/** Who may start a unit on this node: only Picket, also systemd on the `owner`, or an `operator` during a freeze. */
export type UnitAccess = 'none' | 'owner' | 'operator';
export type ManagedUnits = ReadonlyMap<string, UnitAccess>;

/** Keeps ready what a start needs, whether the resource runs on this node or not: a replicated disk, connected. */
export interface Groundwork {
  /** Puts it right, and starts nothing. Called at the daemon's start, and again whenever something may be wrong. */
  restore(operation: Operation): Promise<OperationResult>;
  /** Looks at it, and changes nothing. Cheap: it is asked every few seconds. */
  look(operation: Operation): Promise<Unready>;
  /** Undoes `restore`. Called only while the resource is stopped here. */
  takeDown(operation: Operation): Promise<OperationResult>;
}

/** What speaks against a service on this node because of its groundwork, each in one line; absent when nothing does. */
export interface Unready {
  /** Against a start here, when it runs nowhere. */
  readonly start?: string;
  /** Against taking it over from a node on which it runs. */
  readonly move?: string;
  /** Against this node's going: others need what only it has. */
  readonly leave?: string;
  /** Only a person can mend it: putting it right again and again could do harm. */
  readonly byHand?: boolean;
  /** Nothing of it is up on this node. */
  readonly down?: boolean;
  /** The state of a replicated disk; absent for other types, and while the disk is not attached. */
  readonly replica?: ReplicaState;
}

/** This node's copy of a replicated disk. */
export interface ReplicaState {
  /** The replication layer considers the copy usable. */
  readonly upToDate: boolean;
  /** The copy is incomplete until a resync has overwritten it. */
  readonly inconsistent: boolean;
  /** The copy accepts writes on this node. */
  readonly writable: boolean;
  /** All peers are connected. */
  readonly connected: boolean;
  /** The copy is up to date compared with the disk of a connected peer. */
  readonly synchronized: boolean;
  readonly peers: number;
}

/**
 * Live migration of a resource. The cluster calls `prepare` on the target, then `migrate` on the source, and then
 * `monitor` on both to find out which runs it, whatever the first two answered. The resource arrives paused. Until the source
 * reports a `handover` and the cluster calls `control` on the target, that copy is `unknown` to `monitor`, and a stop destroys it.
 */
export interface Migration {
  /** Checks, on the target, that it can take the resource and has what it needs for that. Touches nothing that runs. */
  prepare(operation: Operation): Promise<OperationResult>;
  /** Migrates, on the source. Aborts that at a cancel or before the timeout, so that the resource goes on here. */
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

/** `resume` and `keep-paused` accept a copy that has arrived. `pause` halts a second copy. */
export type GuestAction = 'resume' | 'keep-paused' | 'pause';

/** The state that a guest had before its migration, and must have on the target. */
export type Handover = 'running' | 'paused';

export interface MigrationTarget {
  readonly nodeName: string;
  /** Addresses of the node in cluster.xml, in the order of the links. */
  readonly addresses: readonly string[];
}

export interface MigrationProgress {
  /** Progress from 0 to 100; undefined while nobody can tell. */
  readonly percent: number | undefined;
  /** Progress for people: what is left, how fast. */
  readonly words: string;
}

export interface AttributeSpec {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'duration' | 'boolean' | 'path';
  readonly required: boolean;
  readonly default: string | undefined;
  /** Two resources of the type may not have the same value. */
  readonly unique: boolean;
  /** Whether the value is never shown or logged. */
  readonly secret: boolean;
  readonly doc: string;
  /**
   * Source of the value when the file gives none: `mountpoint` is that attribute of the resource around this one,
   * `service%nfslock` that attribute of the nearest `service` around it. `required` is checked after that.
   */
  readonly inherit?: string;
  /** With `unique`: name of a group of types that share the set of values, e.g. every mount point. */
  readonly uniqueAmong?: string;
  /** With `unique`: values with the same key count as the same. */
  readonly uniqueKey?: (value: string) => string;
  /** Allowed values, in any case; the agent gets them as they are written here. */
  readonly choices?: readonly string[];
  /** Values of existing files, in small letters, each with the choice that it means. */
  readonly formerly?: Readonly<Record<string, string>>;
  /** Whether case does not matter: the agent gets small letters. */
  readonly anyCase?: true;
  /** Whether a change takes effect while the resource runs; otherwise it needs a stop and a start. */
  readonly reconfigurable?: boolean;
  /** Why the attribute is accepted without effect, in words; a warning when it asks for something. */
  readonly ignored?: string;
  /** Why an attribute of existing files is refused: no agent of today does it. An error when it asks for something. */
  readonly refused?: { readonly reason: string; readonly hint: string };
}

/** Problem with a resource's attributes: `attribute` is the one to point at. */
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
  /** Folder for files that must not survive a boot (pid files, agents' state), e.g. /run/picket. */
  readonly runFolder: string;
  readonly ports: { readonly clock: Clock; readonly commands: Commands; readonly files: Files };
  readonly log: Log;
  /** Deadline of the whole operation from now. */
  readonly timeout: Millis;
  /** Aborted when nobody wants the result any more (a stop interrupts a start). */
  readonly cancel: AbortSignal;
  /** Called with each process group that the operation starts, so that a later daemon can end or await it. */
  readonly started: (process: ProcessId) => void;
  /** Whether the service may run since an earlier version started it, which left fewer notes in the run folder. */
  readonly unnoted?: boolean;
  /** True for a monitor by which a daemon finds out what runs here at all, before anything was started. */
  readonly probe?: boolean;
  /** With `probe`: the resource was started here, by an earlier daemon, and nobody has looked since. */
  readonly unseen?: boolean;
  /** With `probe`: the resource is not expected here. The monitor must not change anything or wait for a transition. */
  readonly passive?: boolean;
  /** With a start: the systemd units of all resources that start together with this one. */
  readonly units?: readonly string[];
  /** With `probe`: where the resource was to migrate from here. */
  readonly leftFor?: MigrationTarget;
  /** False while a member runs a release without `Migration.control`. The source then resumes a migrated guest itself. */
  readonly coordinatorResumes?: boolean;
}

export type OperationResult =
  | { readonly ok: true }
  /** `reason`: words for an administrator, one line. `timedOut`: the state is unknown now. */
  | {
      readonly ok: false;
      readonly reason: string;
      readonly timedOut: boolean;
      /**
       * The agent refused before it did anything, as this host lacks what the resource needs or its attributes are
       * wrong; by OCF's exit code. A stop that is refused as the start was has nothing to stop.
       */
      readonly unable?: Unable | undefined;
      /** Only a reset of this host mends it: its kernel has given something up that can't be stopped any more. */
      readonly needsReset?: true;
      /** The resource was moved without Picket, possibly out of the cluster, so fencing this host would not stop it. */
      readonly movedAway?: true;
    };

/** Wrong arguments, no permission, not installed, not configured: the numbers of OCF RA API 1.1 and LSB 5.0. */
export type Unable = 2 | 4 | 5 | 6;

export interface MonitorResult {
  /** `unknown`: the probe failed or timed out, so it may run. */
  readonly status: 'running' | 'not-running' | 'failed' | 'degraded' | 'unknown';
  /** Empty for running and not-running when there is nothing to say. */
  readonly reason: string;
  /** With `degraded`: how far it has come by now. Shown, but no event each time. */
  readonly progress?: MigrationProgress;
  /** With `unknown`: this node lacks the program that the resource needs, so nothing here can have started it. */
  readonly notInstalled?: boolean;
  /** With `failed`: see OperationResult. */
  readonly needsReset?: true;
  /** With `unknown`: a migration of it may be under way, and can't be cancelled. Whoever has to know asks again. */
  readonly migrating?: true;
  /** With `unknown`: a process of the resource exists on this host, although its state cannot be determined. */
  readonly alive?: true;
  /** With `not-running`: the resource left this host by a migration. */
  readonly migrated?: true;
  /** With `not-running`: proof that the resource has not run here since the target of its migration received it. */
  readonly handover?: Handover;
}

export interface AgentRegistry {
  /** Agent for a type or alias; undefined when this version has none. */
  find(type: string): Agent | undefined;
  readonly types: readonly string[];
}
