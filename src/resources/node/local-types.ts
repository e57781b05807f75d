/** Interface to the services on this node, and the events they report. Implemented by local-services.ts. */

import type {
  AgentRegistry,
  GuestAction,
  Handover,
  MigrationProgress,
  MigrationTarget,
  Unready,
} from '#src/agents/agent.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import type { Host, Log, Millis } from '#src/host/ports.ts';
import type { LocalState, ServicePart } from '#src/resources/service-entry.ts';

export interface Degraded {
  readonly service: string;
  readonly resource: string;
  readonly reason: string;
  /** See MonitorResult. */
  readonly progress: MigrationProgress | undefined;
}

export interface LocalServices {
  /**
   * Starts the resources in startOrder, one after another; the first failure ends it. A start that was refused before
   * anything was done needs no stop. Never rejects.
   */
  start(serviceId: string): Promise<TreeResult>;
  /**
   * Stops all resources in stopOrder, whatever fails on the way; interrupts a start in progress. Success means proven
   * stopped: every single stop succeeded. Never rejects.
   */
  stop(serviceId: string): Promise<TreeResult>;
  /** Looks at every resource and changes nothing. Waits for operations in progress. Never rejects. */
  probe(serviceId: string): Promise<ProbeResult>;
  /**
   * Returns the ids of the active resources of a service that should not run here. Changes nothing, and returns none if
   * an order for the service is pending or arrives during the probe. Never rejects.
   */
  findStrays(serviceId: string): Promise<readonly string[]>;
  /** Interrupts a migration of the service that is in progress. Only a look then tells where the service runs. */
  breakOff(serviceId: string): void;
  /** Waits for the operations of this service that are in progress or queued, then looks. */
  probeAsOrdered(serviceId: string): Promise<ProbeResult>;
  /**
   * The same for a service that migrates: its guest alone says where it runs, as its disks are in use on both nodes.
   * `target`: where it was to go, at its source.
   */
  locate(serviceId: string, target?: MigrationTarget): Promise<ProbeResult>;
  readonly groundwork: Groundworks;
  /**
   * Monitors a service without starting it: it runs here according to the ledger (the daemon came back). `partial`: its
   * resources that are down according to the ledger; others that were found down are recovered.
   */
  adopt(serviceId: string, partial?: readonly ServicePart[]): void;
  /** Resources of the service that are down on their own while the rest runs here. */
  parts(serviceId: string): readonly ServicePart[];
  /** Starts the resources that are down on their own. Succeeds when none is left. Never rejects. */
  convalesce(serviceId: string): Promise<TreeResult>;
  /** At the source of a migration: lets the target use, too, what the service stands on. Never rejects. */
  lend(serviceId: string): Promise<TreeResult>;
  /** Prepares a live migration to here: the service may run here until a stop or look says otherwise. Never rejects. */
  prepare(serviceId: string): Promise<TreeResult>;
  /**
   * Moves the running service to another node, which has prepared for it. Whatever the result, only looks at both nodes
   * tell where it runs. A stop interrupts it. Never rejects.
   */
  migrate(serviceId: string, target: MigrationTarget): Promise<TreeResult>;
  /** Pauses or resumes the guests of the service immediately, without waiting for other operations. Never rejects. */
  control(serviceId: string, action: GuestAction): Promise<TreeResult>;
  /** Only ends the monitoring. A running service is `may-run` then, and the configuration of its start is forgotten. */
  release(serviceId: string): void;
  localState(serviceId: string): LocalState;
  /** Forgets the starts and stops that have not begun; they resolve with `dropped`. */
  dropQueued(): void;
  /** A frozen service is not monitored. Thawed, it is looked at at once. */
  setFrozen(serviceId: string, frozen: boolean): void;
  /**
   * Sets the configuration for operations from now on. A running service is monitored and stopped with the
   * configuration it was started with, until `change` brings it to this one. `configId` is noted with each start.
   */
  reconfigure(services: readonly ServiceConfig[], configId?: string): void;
  /**
   * Brings a running service to the current configuration, in two steps (config-change.ts): `stop-changed` stops the
   * resources that go or change, `start-changed` starts those that are new or have changed. Success without doing
   * anything for a service that does not run. Never rejects.
   */
  change(serviceId: string, step: 'stop-changed' | 'start-changed'): Promise<TreeResult>;
  /** Keeps the last configuration of a service that cluster.xml no longer has, to look for the service and stop it. */
  remember(service: ServiceConfig): void;
  /**
   * Ends what operations of an earlier daemon of this boot left behind, so that no forgotten start completes later. To
   * be called once, before anything else. Never rejects.
   */
  recover(): Promise<void>;
  idle(): boolean;
  warnings(): readonly Condition[];
  /** Resources that run here, but not well; `warnings` has them, too. */
  degraded(): readonly Degraded[];
  /** Ends the monitoring, drops queued operations, lets those in progress go on. Services keep running. */
  close(): Promise<void>;
}

/** What services need here for a start, whether they run here or not: see Agent.groundwork. */
export interface Groundworks {
  /** What speaks against each service here; empty until all were looked at. Those that need no groundwork are missing. */
  unready(): ReadonlyMap<string, Unready>;
  /** The resources of a type, each with whether it is ready for anything now. */
  known(type: string): readonly KnownGround[];
  /** Call it when a migration may have begun or ended: what was shared for it is put right at once. */
  check(): void;
  mayBeUp(): boolean;
  /** Takes all of it down while `forbidsGroundwork` holds and nothing runs on it. What fails stays up. Never rejects. */
  takeDown(): Promise<void>;
}

export interface KnownGround {
  readonly service: string;
  readonly replica: Unready['replica'];
  readonly resource: ResourceConfig;
  readonly ready: boolean;
  /** When it last became ready, monotonic ms; undefined when this daemon has not seen it ready. */
  readonly since: Millis | undefined;
}

export type TreeResult =
  | { readonly ok: true }
  | {
      readonly ok: false;
      /** Reason in one line, with the name of the resource. */
      readonly reason: string;
      /** The order was dropped or overtaken before it began. */
      readonly dropped: boolean;
      /** See OperationResult. */
      readonly movedAway?: true;
    };

export interface ProbeResult {
  readonly state: LocalState;
  /** Why the service may run, naming the resources; empty otherwise. */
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
  | { readonly type: 'failed'; readonly service: string; readonly resource: string; readonly reason: string }
  /** An independent resource is recovered on its own; after `stopped`, `retried` and `may-run` see ServicePart. */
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
    }
  /** A resource runs, but not as it should; an empty reason means that it is well again. */
  | {
      readonly type: 'degraded';
      readonly service: string;
      readonly resource: string;
      readonly reason: string;
    };

export type LocalPorts = Pick<Host, 'clock' | 'commands' | 'files'>;

export interface LocalDeps {
  readonly registry: AgentRegistry;
  readonly ports: LocalPorts;
  readonly log: Log;
  readonly services: readonly ServiceConfig[];
  readonly configId?: string;
  /** A service in the earlier configuration of that name; undefined when nobody knows it any more. */
  readonly earlier?: (configId: string, service: string) => Promise<ServiceConfig | undefined>;
  readonly nodeName: string;
  readonly clusterName: string;
  /** Folder that does not survive a boot, e.g. /run/picket. */
  readonly runFolder: string;
  /** Folder for the journal of operations in progress. It must outlive the daemon, but not a boot: /run/picket. */
  readonly journalFolder: string;
  /** Boot id of the kernel: tells an operation of this boot from one of an earlier boot, which has ended for sure. */
  readonly bootId: string;
  /** Whether this node surely still owns that service, and so may restart its resources (S3). Always, unless given. */
  readonly mayMend?: (service: string) => boolean;
  /** Whether the service migrates, and whether an operator sees to it, by the ledger. Never, unless given. */
  readonly migrates?: (service: string) => boolean;
  readonly isUnmanaged?: (service: string) => boolean;
  /** The node on which the ledger has the service running: this node in this boot, another node, or none. */
  readonly runsOn?: (service: string) => 'this-node' | 'another-node' | undefined;
  /** Why no groundwork is brought up now. Never, unless given. */
  readonly forbidsGroundwork?: () => string | undefined;
  /** Called when something else speaks against a service here than before: see LocalServices.groundwork. */
  readonly groundworkChanged?: () => void;
  /** See Operation.coordinatorResumes. Always, unless given. */
  readonly coordinatorResumes?: () => boolean;
  /** Limit of services with an operation in progress; 8 by default. */
  readonly maxParallel?: () => number;
  /** Called each time an agent finds that only a reset mends this host, with the reason. */
  readonly needsReset?: (why: string) => void;
  readonly reported: (event: LocalEvent) => void;
}

export function treeFailure(reason: string): TreeResult {
  return { ok: false, reason, dropped: false };
}
