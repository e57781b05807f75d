/** The interface to the services on this node, and the events that they report. Implemented by local-services.ts. */
import type { Log, Millis } from '#src/base/ports.ts';
import type { Condition } from '#src/conditions/types.ts';
import type {
  AgentRegistry,
  GuestAction,
  Handover,
  MigrationTarget,
  MonitorResult,
  Operation,
  PrerequisiteState,
} from '#src/config/agent.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import type { LocalState, ServicePart, ServiceState } from '#src/resources/service-entry.ts';

export interface Degraded extends Pick<MonitorResult, 'progress' | 'silent' | 'fullImages'> {
  readonly service: string;
  readonly resource: string;
  readonly reason: string;
}

export interface LocalServices {
  /**
   * Starts the resources sequentially in startOrder, up to the first failure. If the start is refused before any agent
   * has run, the service does not have to be stopped afterwards. Never rejects.
   */
  start(serviceId: string): Promise<TreeResult>;
  /**
   * Stops all resources in stopOrder, continuing after failures, and interrupts a start in progress. Success means that
   * every stop succeeded, which proves that the service is stopped. If `graceful` is set, the stop can also end with
   * `leftRunning`, as long as LocalDeps.isGraceful allows that. Never rejects.
   */
  stop(serviceId: string, graceful?: boolean): Promise<TreeResult>;
  /** Waits for operations in progress, then probes every resource without changing it. Never rejects. */
  probe(serviceId: string): Promise<ProbeResult>;
  /**
   * Returns the ids of the active resources of a service that should not run here. Changes nothing, and returns none if
   * a command for the service is pending or arrives during the probe. Never rejects.
   */
  findStrays(serviceId: string): Promise<readonly string[]>;
  /** Interrupts a migration in progress. Afterwards, only a probe can determine where the service runs. */
  breakOff(serviceId: string): void;
  /** Waits for the service's running and queued operations, then probes it. */
  probeAsOrdered(serviceId: string): Promise<ProbeResult>;
  /**
   * Like `probeAsOrdered`, for a migrating service. Only the guest is probed, because its disks are in use on both
   * nodes. On the source, `target` is the destination of the migration.
   */
  locate(serviceId: string, target?: MigrationTarget): Promise<ProbeResult>;
  readonly prerequisites: ServicePrerequisites;
  /**
   * Monitors a service without starting it, when the ledger shows it running here after a daemon restart. `partial`
   * lists the resources that the ledger records as down. Any other resource that was found down is recovered.
   */
  adopt(serviceId: string, partial?: readonly ServicePart[]): void;
  /** Returns the independent resources that are down while the rest of the service runs here. */
  parts(serviceId: string): readonly ServicePart[];
  /** Starts the independent resources that are down. Succeeds if none remains down. Never rejects. */
  convalesce(serviceId: string): Promise<TreeResult>;
  /** On the source of a migration, grants the target access to the service's storage. Never rejects. */
  lend(serviceId: string): Promise<TreeResult>;
  /** Prepares an incoming live migration. The service is `may-run` until the next stop or probe. Never rejects. */
  prepare(serviceId: string, source?: MigrationTarget): Promise<TreeResult>;
  /**
   * Migrates the running service to a prepared node. Regardless of the result, only probes of both nodes determine
   * where it runs. A stop interrupts the migration. A result with `handover` precedes its end. Never rejects.
   */
  migrate(serviceId: string, target: MigrationTarget): Promise<TreeResult>;
  /** Pauses or resumes the guests of the service immediately, without waiting for other operations. Never rejects. */
  control(serviceId: string, action: GuestAction): Promise<TreeResult>;
  /** Stops monitoring. A running service becomes `may-run`, and the configuration it started with is discarded. */
  release(serviceId: string): void;
  /** The services that `release`, `breakOff` or `setFrozen` with this value may affect. */
  inUse(frozen: boolean): readonly string[];
  localState(serviceId: string): LocalState;
  /** Whether the running service has failed its check, and has not been stopped or found running since. */
  hasFailed(serviceId: string): boolean;
  /** Whether a start has begun in this boot, and no stop has succeeded since. This survives a daemon restart. */
  hasBegun(serviceId: string): boolean;
  /** When this daemon last began to start or receive the service, in monotonic ms; -Infinity if it never has. */
  startedAt(serviceId: string): Millis;
  /** Must be called when `hasDeadline` becomes true, so that the queued operations begin. */
  deadlineSet(): void;
  /** Discards the starts and stops that have not begun. They resolve with `dropped`. */
  dropQueued(): void;
  /** A frozen service is not monitored. It is checked immediately when it is thawed. */
  setFrozen(serviceId: string, frozen: boolean): void;
  /**
   * Sets the configuration for future operations. A running service is monitored and stopped with the configuration
   * it was started with, until `change` applies the new one. `configId` is recorded with each start.
   */
  reconfigure(services: readonly ServiceConfig[], configId?: string): void;
  /**
   * Applies the current configuration to a running service in two steps (config-change.ts). `stop-changed` stops the
   * removed and changed resources, and `start-changed` starts the new and changed ones. Succeeds without doing
   * anything if the service is not running. Never rejects.
   */
  change(serviceId: string, step: 'stop-changed' | 'start-changed'): Promise<TreeResult>;
  /** Keeps the last configuration of a service that was removed from cluster.xml, so it can be probed and stopped. */
  remember(service: ServiceConfig): void;
  /**
   * Terminates the processes left by an earlier daemon in this boot, so that no orphaned start completes later. Must
   * be called once, before any other method. Never rejects.
   */
  recover(): Promise<void>;
  idle(): boolean;
  warnings(): readonly Condition[];
  /** Returns the degraded resources on this node, which also appear in `warnings`. */
  degraded(): readonly Degraded[];
  /** Stops monitoring and drops queued operations. Operations in progress finish, and services keep running. */
  close(): Promise<void>;
}

/** The start prerequisites of all services on this node, whether or not they run here. See Agent.prerequisites. */
export interface ServicePrerequisites {
  /** Returns the resources of a type and whether each is fully ready. */
  known(type: string): readonly KnownPrerequisite[];
  /** Call this when a migration may have begun or ended, so that shared resources are restored immediately. */
  check(): void;
  mayBeUp(): boolean;
  /** Takes down all idle prerequisites while `forbidsPrerequisites` applies. Those that fail stay up. Never rejects. */
  takeDown(): Promise<void>;
}

export interface KnownPrerequisite {
  readonly service: string;
  readonly resource: ResourceConfig;
  /** The name in the replication layer. */
  readonly name: string;
  /** Undefined before the first check. */
  readonly state: PrerequisiteState | undefined;
  readonly replica: PrerequisiteState['replica'];
  /** Whether a service may start on the resource, and move to it. */
  readonly ready: boolean;
  readonly mayBeUp: boolean;
  /** When the resource last became ready, in monotonic ms; undefined if this daemon has never found it ready. */
  readonly since: Millis | undefined;
}

export type TreeResult =
  | {
      readonly ok: true;
      /** With a migration: see Switchover.handedOver. */
      readonly handover?: Handover;
      /** With a migration: how long the guest has been paused so far, if known. */
      readonly pausedFor?: Millis;
    }
  | {
      readonly ok: false;
      /** A one-line reason that names the resource. */
      readonly reason: string;
      /** The command was dropped or superseded before it began. */
      readonly dropped: boolean;
      /** See OperationResult. */
      readonly movedAway?: true;
      readonly leftRunning?: true;
      readonly diskInUse?: true;
    };

export interface ProbeResult {
  readonly state: LocalState;
  /** Why the service may be running, with the names of the resources; otherwise empty. */
  readonly reason: string;
  /** With `may-run`: see MonitorResult.migrating. */
  readonly migrating?: true;
  /** With `may-run`: the service runs, and its last stop failed. */
  readonly stillRuns?: true;
  /** With `stopped`: see MonitorResult.handover. */
  readonly handover?: Handover;
  /** With `may-run`: some of its resources run, and its last stop failed. */
  readonly partlyRuns?: true;
  /** With `may-run`: at least one resource, or a process of it, is known to exist. */
  readonly active?: true;
  /** With `may-run`: see MonitorResult.unresponsive. */
  readonly unresponsive?: true;
}

export type LocalEvent =
  | {
      readonly type: 'resource';
      readonly service: string;
      /** `type:name` */
      readonly resource: string;
      readonly op: 'start' | 'stop';
      readonly phase: 'begin' | 'done' | 'failed';
      /** Duration; 0 for begin. */
      readonly ms: Millis;
      readonly reason: string;
    }
  | {
      readonly type: 'failed';
      readonly service: string;
      readonly resource: string;
      readonly reason: string;
      /** See MonitorResult. */
      readonly poweredOff?: true;
    }
  /** The start waits for the image lock of a fenced node. */
  | { readonly type: 'locked'; readonly service: string; readonly resource: string; readonly reason: string }
  /** The recovery of an independent resource. See ServicePart for `stopped`, `retried` and `may-run`. */
  | {
      readonly type: 'part';
      readonly service: string;
      readonly resource: string;
      readonly state: 'restarting' | 'leaving' | 'restored' | ServicePart['state'];
      readonly reason: string;
    }
  | {
      readonly type: 'migrating';
      readonly service: string;
      readonly target: string;
      readonly percent: number | undefined;
      readonly words: string;
      readonly until?: Millis;
    }
  /** A resource is degraded. An empty reason means that it is healthy again. */
  | {
      readonly type: 'degraded';
      readonly service: string;
      readonly resource: string;
      readonly reason: string;
    };

export type LocalPorts = Operation['ports'];

/** The callbacks into the other parts of the node. */
export interface LocalHooks {
  readonly reported: (event: LocalEvent) => void;
  /** Whether this node certainly still owns the service and may restart its resources (S3). */
  readonly mayRestartResources: (service: string) => boolean;
  /** Whether this node is certainly still the one that must start the service (S3). */
  readonly mayRepeatStart: (service: string) => boolean;
  /** Returns the reason why no prerequisite may be brought up now. */
  readonly forbidsPrerequisites: () => string | undefined;
  /** Called when the obstacles to running a service on this node change. See LocalServices.prerequisites. */
  readonly prerequisitesChanged: () => void;
  /** Called each time an agent reports that the host needs a reset. */
  readonly needsReset: (why: string) => void;
  /** Whether this node is leaving or in standby, so that no start waits for a boot. */
  readonly isEvacuating: () => boolean;
  /** See Operation.force. */
  readonly force: () => AbortSignal;
  /** Whether a cluster shutdown with a time limit is in progress, which suspends `maxParallel`. */
  readonly hasDeadline: () => boolean;
  /** See Operation.forcedOff. */
  readonly forcedOff: (service: string, reason: string) => void;
  /** See Operation.isOutdated. */
  readonly isOutdated: (service: string) => boolean;
}

export interface LocalDeps extends LocalHooks {
  readonly registry: AgentRegistry;
  readonly ports: LocalPorts;
  readonly log: Log;
  readonly services: readonly ServiceConfig[];
  readonly configId?: string;
  /** Returns a service from an earlier configuration, or undefined if that version is no longer available. */
  readonly earlier: (configId: string, service: string) => Promise<ServiceConfig | undefined>;
  readonly nodeName: string;
  readonly clusterName: string;
  /** A directory that does not survive a reboot, such as /run/picket. */
  readonly runDirectory: string;
  /** The directory of the operation journal. It must outlive the daemon but not a reboot, like /run/picket. */
  readonly journalDirectory: string;
  /** The kernel's boot ID. An operation from an earlier boot has certainly ended. */
  readonly bootId: string;
  /** The node that had the service before its current start, if any. */
  readonly previousOwner: (
    service: string,
  ) => { readonly node: string; readonly isFenced: boolean } | undefined;
  /** Both nodes use the storage of a migrating service, so it must not be changed. */
  readonly migrates: (service: string) => boolean;
  /** An operator's manual changes to an unmanaged service are not reverted. */
  readonly isUnmanaged: (service: string) => boolean;
  /** Whether the cluster can wait for a guest of the service that does not shut down. */
  readonly isGraceful: (service: string) => boolean;
  /** See Operation.awaitsShutdown. */
  readonly awaitsShutdown: (service: string) => boolean;
  /** Whether the ledger assigns the service to another node. */
  readonly runsElsewhere: (service: string) => boolean;
  /** The state of the service in the ledger, if it belongs to this node in this boot. See `establishedState`. */
  readonly recordedHere: (service: string) => ServiceState | undefined;
  /** See Operation.migrationEnded. */
  readonly migrationEnded: (service: string) => boolean;
  /** The maximum number of services with an operation in progress. */
  readonly maxParallel: () => number;
  /** The number of CPUs, which limits the concurrent starts of guests. */
  readonly cpus?: number | undefined;
}
