/**
 * Everything that passes between the core and the reporting parts (src/reporting). On a host, the parts run in another
 * process, so all arguments and results must be plain data.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ConfigNodeCheck, ConfigPreview } from '#src/api/types/config-results.ts';
import type { StrayCopy } from '#src/api/types/doctor.ts';
import type { FitQuestion, GuestFinding, HostFits, PeerReach } from '#src/api/types/guest-checks.ts';
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { Readiness } from '#src/api/types/readiness.ts';
import type { BackupsStatus, ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import type { DrbdModel, Millis } from '#src/base/ports.ts';
import type { CallError } from '#src/cluster/base/call-error.ts';
import type { MemberPreview, MigrationFault } from '#src/cluster/base/call-schemas.ts';
import type { ArgumentOf, CallHandlers, CallName, CallTo } from '#src/cluster/base/calls.ts';
import type { TextToCheck } from '#src/cluster/base/configuration.ts';
import type { EventLog } from '#src/cluster/base/event-log.ts';
import type { ProbeFinding } from '#src/cluster/base/probe-report.ts';
import type { DiskManager } from '#src/cluster/disks/manager.ts';
import type { DeviceWatch } from '#src/cluster/fence-devices/device-watch.ts';
import { CLUSTER_ID, DIFFERENCES, isBackupKey, isWebKey } from '#src/cluster/ledger/reporting-keys.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import type { MoveObstacle } from '#src/cluster/services/device-obstacles.ts';
import type { EventScope } from '#src/conditions/events/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, ConfigProblem, NodeConfig } from '#src/config/model.ts';
import type { PeerKeys } from '#src/membership/key-rotation.ts';
import type { Epoch, Member, NodeId, View } from '#src/membership/types.ts';
import type { ExtraChecks, RequirementsResult } from '#src/preflight/service-fitness.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { NewGuest, ObstaclesByService, RebalancePlan } from './predictions.ts';
import type { StandbyInput, StandbyReport } from './standby.ts';
import type { CoreState, Observations } from './view.ts';

export interface PartRules {
  /** The name of the feature in messages. */
  readonly feature: string;
  /** The calls between nodes that the part answers, and may send. */
  readonly calls: readonly CallName[];
  /** The calls of the core or of another part that the part may send too. */
  readonly sends?: readonly CallName[];
  /** Selects the ledger records that the part may write. */
  readonly owns?: (key: string) => boolean;
}

export const PARTS = {
  status: { feature: 'detailed status', calls: [] },
  why: { feature: 'picket why', calls: ['explain'] },
  metrics: { feature: 'the metrics export', calls: [] },
  notifications: { feature: 'event notification', calls: [] },
  host: { feature: 'the host check', calls: [] },
  hardware: { feature: 'the hardware check', calls: [] },
  links: { feature: 'the check of the ports and clocks', calls: [] },
  trials: { feature: 'the guest check (trial starts)', calls: [] },
  migrations: {
    feature: 'the migration check',
    calls: ['check-migration', 'missing-paths', 'migration-port'],
  },
  guests: {
    feature: 'picket guest',
    calls: ['guests-here', 'guest-devices', 'guest-check-definition'],
    sends: ['guests-fit-here', 'check-migration', 'guest-sync'],
  },
  io: { feature: "the monitoring of the guests' I/O", calls: [] },
  verify: {
    feature: 'the periodic verification of DRBD copies',
    calls: ['drbd-differences', 'drbd-verify'],
    owns: (key) => key.startsWith(DIFFERENCES),
  },
  resyncs: { feature: 'the queue of DRBD resyncs', calls: [] },
  networks: { feature: "the check of the guests' networks", calls: ['network-probes'] },
  readiness: { feature: 'the readiness check', calls: [] },
  alerts: { feature: 'alerting', calls: ['alerts'] },
  diagnostics: {
    feature: 'diagnostics (doctor and report)',
    calls: ['doctor', 'doctor-publish', 'host-summary', 'check-devices', 'ports', 'notify-test', 'report'],
    sends: ['check-migration'],
  },
  backups: {
    feature: 'backup tracking',
    calls: ['backup', 'backup-running'],
    owns: (key) => isBackupKey(key) || key === CLUSTER_ID,
  },
  web: {
    feature: 'web link management',
    calls: ['web-issue', 'web-revoke', 'web-supported', 'web-activity'],
    owns: isWebKey,
  },
} as const satisfies Record<string, PartRules>;

export type PartName = keyof typeof PARTS;
export const PART_NAMES = Object.keys(PARTS) as readonly PartName[];
/** The parts that still run after repeated crashes of the daemon, because an operator must learn of those and repair cluster.xml. */
export const ESSENTIAL_PARTS: readonly PartName[] = ['alerts', 'notifications', 'host'];
export type CallsOf<Name extends PartName> = (typeof PARTS)[Name]['calls'][number];
/** `reporter` is the process of the parts. It is blamed for a fault that no part has caused. */
export type Culprit = PartName | 'reporter';

interface OwnMethods {
  readonly status: {
    document(): StatusDocument;
    /** The codes of the core's own errors. This is much cheaper than the document. */
    localErrors(): readonly string[];
    /** See reporting/status/recent.ts. */
    recent(): StatusDocument;
  };
  readonly why: { readonly why: HandlersOf<'why'>; readonly explainService: HandlersOf<'explain'> };
  readonly metrics: { readonly render: HandlersOf<'metrics'> };
  readonly notifications: object;
  readonly host: {
    /** Checks a cluster.xml against this host, within HOST_CHECK_MS. */
    problems(what: TextToCheck): Promise<readonly ConfigProblem[]>;
    /** Finds what this host lacks in order to start the services, by default those of the active configuration. */
    unmet(extra: ExtraChecks, config?: ClusterConfig): Promise<RequirementsResult>;
  };
  readonly hardware: object;
  readonly links: {
    /** Probes the peers' ports now, as often as a fault requires. */
    refresh(): Promise<void>;
  };
  readonly trials: {
    /** Checks the guests for doctor or `picket guest add`, and publishes the results of the managed ones. */
    fits(question: FitQuestion): Promise<HostFits>;
  };
  readonly migrations: {
    /** Tests the connections after a change on a peer. A fault causes a warning once a second test confirms it. */
    retest(): void;
    /** Finds the firewall that has blocked the stream of a failed migration, as a cause with its remedy. */
    blockedPort(to: NodeId, data: string): Promise<string | undefined>;
    /** Tests the routes that are new in that configuration, without changing the warnings. */
    predict(next: ClusterConfig): Promise<readonly MigrationFault[]>;
    /** Tests the routes of each guest that is not managed yet, without changing the warnings. */
    reach(
      guests: readonly FitQuestion['guests'][number]['peers'][],
    ): Promise<readonly (readonly PeerReach[])[]>;
  };
  readonly guests: Pick<HandlersOf<'guests'>, 'look' | 'devices' | 'add' | 'addSeveral' | 'edit'> & {
    /** The errors that `picket guest add` would report for the guests that `next` adds or changes, one line each. */
    errorsOfChanged(next: ClusterConfig): Promise<readonly string[]>;
  };
  readonly readiness: {
    /** Undefined without a view, and in a cluster of one node. */
    current(): Readiness | undefined;
    /** The readiness after a change of cluster.xml. */
    predict(
      next: ClusterConfig,
      answers: readonly (MemberPreview & { readonly from: NodeConfig })[],
      fencing: ConfigPreview['fencing'],
    ): Readiness | undefined;
    /** The caller must have checked that services may start. */
    suggestion(): StatusDocument['rebalance'];
    planRebalance(view: View, obstacles: ObstaclesByService): RebalancePlan;
    /** A warning for each node whose failure would cause a lack of memory once the guest is added. */
    memoryWarnings(view: View, guest: NewGuest): readonly GuestFinding[];
  };
  readonly io: object;
  readonly verify: object;
  readonly resyncs: object;
  readonly networks: object;
  readonly alerts: object;
  readonly diagnostics: HandlersOf<'doctor'> &
    HandlersOf<'report'> & {
      readonly notifyTest: HandlersOf<'notifyTest'>;
      refreshStrays(): Promise<void>;
      /** Repeats the host checks if they have a fault now, or had one before. */
      refreshChecks(hasFault: boolean): Promise<void>;
    };
  readonly backups: HandlersOf<'backups'> & {
    /** `backups` is undefined if the cluster has no record of any backup. */
    shown(): { readonly backups: BackupsStatus | undefined; readonly warnings: readonly Condition[] };
  };
  readonly web: HandlersOf<'webLinks'>;
}

/** What the core and the other parts can request from a part. */
export type Methods<Name extends PartName> = OwnMethods[Name] & CallHandlers<CallsOf<Name>>;

export interface Fault {
  readonly cause: string;
  readonly stack?: string | undefined;
  /** The fault ended the process, which interrupted the other parts too. */
  readonly isFatal?: boolean;
}

/** What the guest commands and the migration checks need. A request covers many guests, because their rate is limited. */
export interface GuestActions extends Pick<HandlersOf<'guests'>, 'definition'> {
  /** Omits the guests without a stored definition. */
  storedDefinitions(guests: readonly string[]): Promise<ReadonlyMap<string, string>>;
  /** See guests/stored-state.ts. */
  synchronize(guest: string): Promise<string | undefined>;
  /** Passes a checked definition to the coordinator; see guests/edit-commit.ts. */
  commitEdit(request: ArgumentOf<'guest-edit'>): Promise<CommandResult>;
}

/**
 * What a part can request from the core. None of these starts, stops or fences anything, except that `applyConfig` and
 * `commitEdit` execute an operator's command. Only the guest commands may use those two.
 */
export interface Actions extends GuestActions {
  readonly emit: EventLog['emit'];
  /** See CoreState.memos. */
  remember(key: string, json: string): void;
  /** As the coordinator of that view, stores the part's own records. */
  write(epoch: Epoch | undefined, values: ReadonlyMap<string, unknown>): Promise<boolean>;
  ask(
    to: Member | NodeId,
    name: CallTo<'member'>,
    argument: unknown,
    timeout?: Millis,
  ): Promise<{ readonly reply: unknown } | Pick<CallError, 'kind' | 'detail'>>;
  forward(name: CallTo<'coordinator'>, argument: unknown): Promise<unknown>;
  /** Adds the coordinator's warning about absent nodes to the message of a successful command. */
  annotate(message: string): string;
  /** Undefined except on the coordinator. */
  placement(service: string):
    | {
        readonly entry: ServiceEntry | undefined;
        readonly ranks: ReturnType<ServiceController['ranks']>;
        readonly waits: string | undefined;
      }
    | undefined;
  readonly drbdStatus: DrbdModel['freshStatus'];
  /** The texts that must not appear in any output. */
  secrets(): readonly string[];
  peerKeys(): readonly PeerKeys[];
  slowestWrite(): HostFacts['slowest'];
  /** See FitnessWatch.refresh. */
  refreshFitness(): Promise<void>;
  /** See OwnWarnings.publish. */
  publishWarnings(): Promise<void>;
  /** See guests/standby-inputs.ts. */
  standbyInputs(guests: readonly string[]): Promise<readonly StandbyInput[]>;
  publishStandby(report: StandbyReport): void;
  /** See UplinkWatch.probed. */
  publishProbes(findings: readonly ProbeFinding[]): void;
  findStrays(limit: Millis): Promise<{ readonly strays: readonly StrayCopy[]; readonly isComplete: boolean }>;
  readonly refreshDevices: DeviceWatch['refresh'];
  /** Sets these fields in this node's heartbeats, until the part fails. */
  announceBlocked(fields: Pick<Heartbeat, 'blocked' | 'firewall'>): void;
  deviceObstacles(moves: readonly Pick<MoveObstacle, 'service' | 'to'>[]): Promise<readonly MoveObstacle[]>;
  readonly diskConflicts: DiskManager['conflictsOf'];
  /** Whether this node's cluster.xml differs from the active version. */
  hasEditedFile(): Promise<boolean>;
  diffConfig(text: string): ReturnType<HandlersOf<'config'>['diff']>;
  checkHosts(what: TextToCheck): Promise<readonly ConfigNodeCheck[]>;
  /** See ConfigManager.apply. */
  readonly applyConfig: HandlersOf<'config'>['push'];
}

/** A notice may arrive together with a later state, so it includes the facts that applied when it was sent. */
export type Notice =
  /** See Monitor. */
  | { readonly kind: 'start' | 'reloaded' | 'follow' | 'viewEnded' }
  /** A peer's daemon has restarted without an announcement or a reboot. */
  | { readonly kind: 'peerCrashed'; readonly node: NodeId }
  | {
      readonly kind: 'event';
      readonly event: ClusterEvent;
      readonly scope: EventScope;
      readonly isCoordinator: boolean;
    };

/** The core, as the reporter sees it. */
export interface Core {
  readonly state: CoreState;
  observe(): Observations;
  events(): readonly ClusterEvent[];
  act(part: PartName, action: string, args: readonly unknown[]): Promise<unknown>;
  /** The culprit stays stopped until the core enables it again. */
  failed(culprit: Culprit, fault: Fault): void;
}

/** The core, within its own process. */
export interface LocalCore extends Core {
  /** Like `observe`, but the heartbeats continue in the meantime. */
  observeInSlices(): Promise<Observations>;
}

/** The reporter, as the core sees it. No method throws or blocks. */
export interface Reporter {
  /** Only the essential parts may run, and they get no observations. */
  readonly isCoreOnly?: boolean;
  enable(culprit: Culprit): void;
  notify(notice: Notice): void;
  /** Rejects if the part fails or is stopped. */
  call(part: PartName, method: string, args: readonly unknown[]): Promise<unknown>;
  /** The parts' warnings that the other members must show too. */
  warnings(): readonly Condition[];
  stop(): void | Promise<void>;
}

export type Remote<T> = {
  readonly [Name in keyof T]: T[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Awaited<Result>>
    : never;
};

/** Returns an object that passes each call of a method to `send`. */
export function remote<T>(send: (method: string, args: readonly unknown[]) => Promise<unknown>): Remote<T> {
  return new Proxy({} as Remote<T>, {
    get:
      (_, method) =>
      (...args: readonly unknown[]) =>
        send(String(method), args),
  });
}
