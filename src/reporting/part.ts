/** What a reporting part is, and everything that it can access. */
import type { HostFacts, NeededPort } from '#src/api/types/host-facts.ts';
import type { GatherReport } from '#src/api/types/report.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Host, Log, Millis, Taps, Webhooks } from '#src/base/ports.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { HostCheck } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { Actions, Core, Methods, Notice, PartName, Remote } from '#src/cluster/reporter/contract.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { KeyProblem } from '#src/config/key-file.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { ExtraChecks, RequirementsResult } from '#src/preflight/service-fitness.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';

/** A timer of a part waits for a copy of the core's state. The timers that end at a multiple of this share one. */
export const STEP_MS: Millis = 5_000;
export const POLL_MS: Millis = 10_000;

/** The parts' own access to the host. A simulated host lacks most of the optional entries. */
export interface ReportingHost {
  readonly ports: Pick<Host, 'clock' | 'random' | 'commands' | 'files'> &
    Partial<Pick<Host, 'probes'>> & { readonly webhooks?: Webhooks };
  readonly log: Log;
  readonly agents: AgentRegistry;
  readonly runDirectory: string;
  /** A simulated host has no libvirt, so it runs no standby checks. */
  readonly hasLibvirt?: boolean;
  /** The file that records which alerts were delivered. */
  readonly alertsPath: string;
  /** The file that records the progress of the periodic DRBD verification. */
  readonly verifyPath?: string;
  /** Simulated DRBD devices have no `resync-after`. */
  readonly queuesResyncs?: boolean;
  /** The resource type of the guests, for the records of their backups. Defaults to `vm`. */
  readonly guestType?: string;
  /** `provenPath` is the file that records which paths through the guests' networks have worked. */
  readonly networkProbes?: { readonly taps: Taps; readonly provenPath: string };
  /** Inspects this host for `picket doctor`. Never rejects or hangs. */
  readonly inspectHost?: (services: readonly ServiceConfig[]) => Promise<HostFacts>;
  readonly checkHost?: HostCheck;
  /** Finds what this host lacks in order to start the services. Never rejects or hangs. */
  readonly checkRequirements?: (config: ClusterConfig, extra: ExtraChecks) => Promise<RequirementsResult>;
  /** Lists the TCP ports that the resources need on this host. Never rejects. */
  readonly neededPorts?: (
    config: ClusterConfig,
    drbd: Actions['drbdStatus'],
  ) => Promise<readonly NeededPort[]>;
  readonly gatherReport?: GatherReport;
  readonly rereadKeys?: () => Promise<ClusterKeys | KeyProblem>;
}

export interface OtherParts {
  /** Calls another part. Returns undefined if that part is stopped or fails. */
  use<Name extends PartName, T>(name: Name, call: (methods: Methods<Name>) => T): T | undefined;
  /** The warnings of all parts. */
  warnings(): readonly Condition[];
}

/** A JSON value that survives a restart of the part or its process, but not of the daemon. */
export interface Memo<T> {
  get(): T | undefined;
  set(value: T): void;
}

export interface PartContext
  extends ReportingHost,
    OtherParts,
    Pick<Core, 'state' | 'observe' | 'events'>,
    Pick<NodeContext, 'self' | 'boot' | 'clock' | 'config' | 'ledger' | 'nodeName'> {
  readonly core: Remote<Actions>;
  readonly rpc: () => Pick<ClusterRpc, 'ask' | 'forward'>;
  readonly emit: Actions['emit'];
  memo<T>(key: string): Memo<T>;
  peer(id: NodeId): PeerView | undefined;
  /** The status document, or the core's summary while the status part is stopped. */
  status(): StatusDocument;
  /** Like `status`, for a periodic check. The measurements of the heartbeats may be half an hour old. */
  recentStatus(): StatusDocument;
  /** As the coordinator, stores the part's own records. Resolves with false if the view has ended. */
  write(values: ReadonlyMap<string, unknown>): Promise<boolean>;
  /** The ledger as it will be once the part's pending writes are stored. */
  intendedLedger(): Ledger;
}

/** A part is created again after a fault, so it can start at any time in the life of the daemon. */
export interface Part<Name extends PartName> extends Omit<Monitor, 'peerChanged' | 'heard' | 'waits'> {
  readonly methods: Methods<Name>;
  /** Unlike `warnings`, these are not published to the other members. */
  localWarnings?(): readonly Condition[];
  /** Reads what has no events. All parts share one round every POLL_MS, which skips a part that is still reading. */
  poll?(): void | Promise<void>;
  peerCrashed?(node: NodeId): void;
  event?(notice: Omit<Extract<Notice, { kind: 'event' }>, 'kind'>): void;
}
