/**
 * The validated form of cluster.xml, with defaults filled in, references resolved and units converted.
 * It is plain data, and is identical on every node that read the same file.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Area } from '#src/conditions/types.ts';

export interface ClusterConfig {
  readonly name: string;
  /** config_version, which only increases. */
  readonly version: number;
  readonly heartbeat: HeartbeatConfig;
  /**
   * The name of the link with `role="replication"`, which carries new DRBD resources and migrations. It is not part of
   * `heartbeat`, because changing it needs no restart.
   */
  readonly replicationLink?: string;
  readonly quorum: QuorumConfig;
  /** Sorted by id. */
  readonly nodes: readonly NodeConfig[];
  readonly fencing: FencingConfig;
  /** Absent without a `<watchdog>`. */
  readonly watchdog?: WatchdogConfig;
  /** Absent without a `<bmc_timer>`. */
  readonly bmcTimer?: BmcTimerConfig;
  readonly domains: readonly FailoverDomain[];
  /** Services and guests in file order. A service with `instances="all"` has one entry per node. */
  readonly services: readonly ServiceConfig[];
  /** Node health checks in file order. */
  readonly health: readonly HealthCheck[];
  /** Programs and URLs that receive events, in file order. Absent if there are none. */
  readonly notify?: readonly NotifyConfig[];
  /** The recipients of alerts, in file order. Absent if there are none. */
  readonly alerts?: readonly AlertTarget[];
  /** The dead man's switches, in file order. Absent if there are none. */
  readonly pings?: readonly PingTarget[];
  /** Absent without a `<backup>`. */
  readonly backup?: BackupConfig;
  /** `status_poll_interval` from existing files. It has no effect, because every resource has its own timer. */
  readonly statusPollInterval: Millis;
  /** The maximum number of concurrent operations on one node. */
  readonly maxParallel: number;
  /** The guests on a node may need this multiple of its memory. If absent, placement ignores memory. */
  readonly overcommit?: number;
  /** The response when a guest's network loses its uplink. If absent, Picket only warns. */
  readonly onNetworkLoss?: 'migrate' | 'ignore';
  /** Whether probes are sent through the guests' networks. */
  readonly networkProbes?: true;
  /** The bridges through which no probes are sent. Absent if there are none. */
  readonly skipNetworkProbes?: readonly string[];
  /** How often each guest's trial start is repeated. If absent, trials run only after a change. */
  readonly trialInterval?: Millis;
  /** The time between two comparisons of a DRBD resource's copies. If absent, only an operator compares them. */
  readonly verifyInterval?: Millis;
  /** See implied.ts. Absent if there are none. */
  readonly implied?: readonly ImpliedSetting[];
}

/** The schedule of the guests' backups. The settings have the syntax of their options, and an empty one is not set. */
export interface BackupConfig {
  readonly to: string;
  readonly enabled: boolean;
  readonly at: string;
  readonly timezone: string;
  readonly keep: string;
  readonly incremental: string;
  readonly rate: string;
  readonly scratch: string;
  readonly mountpoint: string;
  readonly after: string;
  /** The environment of restic and of `after`. */
  readonly variables: readonly BackupVariable[];
}

export interface BackupVariable {
  readonly name: string;
  /** The attribute that has the text. */
  readonly kind: 'value' | 'secret' | 'secret_content';
  readonly text: string;
}

export type ImpliedSetting = 'keepalive' | 'fast_failover' | 'optional' | 'lease' | 'network_probes';

/** A program or URL that is called for each matching event. */
export interface NotifyConfig {
  readonly kind: 'program' | 'url';
  /** An absolute path, or an http or https URL. The URL may be a secret. */
  readonly target: string;
  /** Event names or patterns, such as `fence.*` and `*`. */
  readonly events: readonly string[];
  /** The timeout for one notification. */
  readonly timeout: Millis;
}

export interface AlertTarget {
  /** Unique among the alert and ping targets. */
  readonly name: string;
  readonly kind: 'mail' | 'slack' | 'ntfy' | 'json' | 'program';
  /** Email addresses separated by spaces, an absolute path, or an http or https URL. The URL is a secret. */
  readonly target: string;
  /** The sender of mail. */
  readonly from?: string;
  /** The bearer token of a webhook, which is a secret. */
  readonly token?: string;
  /** The lowest severity that is sent. */
  readonly severity: 'warning' | 'critical';
  /** The interval of reminders; 0 if there are none. */
  readonly remind: Millis;
  /** The timeout for one delivery. */
  readonly timeout: Millis;
}

/** A dead man's switch: a URL that raises an alarm when the requests stop. */
export interface PingTarget extends Pick<AlertTarget, 'name' | 'target' | 'timeout'> {
  readonly kind: 'ping';
  readonly interval: Millis;
}

/** A check of each node. A node that fails it is unhealthy for the services that need it. */
export interface HealthCheck {
  readonly name: string;
  /** Checks that an interface has carrier, that an address responds to ping, or that a program exits with 0. */
  readonly kind: 'carrier' | 'ping' | 'script';
  /** The interface, the IP address, or the absolute path of the program. */
  readonly target: string;
  readonly interval: Millis;
  /** The timeout for one check. */
  readonly timeout: Millis;
  /** cluster.xml sets no timeout for this program, so exceeding it is not evidence of a failure. */
  readonly hasDefaultTimeout?: true;
}

export interface HeartbeatConfig {
  readonly keepalive: Millis;
  readonly warntime: Millis;
  readonly deadtime: Millis;
  readonly initdead: Millis;
  /** How long to wait for a node whose daemon is restarting before declaring it dead. With 0, deadtime applies. */
  readonly restartHold: Millis;
  /** Declare a peer dead after warntime if its kernel reports that the port is closed. */
  readonly fastDeath: boolean;
  /** Declare a silent peer dead before deadtime if its BMC shows that it is off or has crashed. */
  readonly fastFailover?: true;
  /** UDP for heartbeats, TCP for sessions. */
  readonly port: number;
  /** Path of the key file. */
  readonly auth: string;
  /** Link names in file order. There is at least one. */
  readonly links: readonly string[];
  /** External addresses that a node in a two-node cluster pings to detect whether it is isolated. */
  readonly ping: readonly string[];
}

export interface QuorumConfig {
  readonly twoNode: boolean;
  /** Defaults to the sum of the votes of the nodes and the witness. */
  readonly expectedVotes: number;
  readonly waitForAll: boolean;
  readonly startupFencing: boolean;
  /** How long a member without quorum leaves its services unchanged. */
  readonly noQuorumGrace: Millis;
  /** After noQuorumGrace: stop the services, leave them running, or let the watchdog reset the node. */
  readonly noQuorumPolicy: 'stop' | 'freeze' | 'self-fence';
  /** A program on a third host that gives its votes to one partition. */
  readonly witness: WitnessConfig | undefined;
}

export interface WitnessConfig {
  /** IP address. */
  readonly host: string;
  readonly port: number;
  /** Counted in expectedVotes. */
  readonly votes: number;
  /** Two nodes continue without the witness's vote where that is safe. See cluster/ledger/witness-role.ts. */
  readonly optional?: true;
}

export interface NodeConfig {
  /** 1 .. 255 */
  readonly id: number;
  readonly name: string;
  readonly votes: number;
  /** One address for each link of heartbeat.links, in that order. */
  readonly addresses: readonly NodeAddress[];
  /** Tried in this order. Empty only with allowNone. */
  readonly fence: readonly FenceMethod[];
  /**
   * The `<unfence>` devices in order, or absent if there are none. After each boot, the node turns them on to regain
   * its storage or network access before it accepts services.
   */
  readonly unfence?: readonly FenceDevice[];
  /** The RAID arrays, bond members and sensors whose faults are not reported. Absent if there are none. */
  readonly ignoreHardware?: readonly string[];
}

export interface NodeAddress {
  readonly link: string;
  readonly ip: string;
  /** Differs from heartbeat.port only if set explicitly, for example when several nodes share an address. */
  readonly port: number;
}

export interface FenceMethod {
  readonly name: string;
  /** Set for watchdog self-fencing. Such a method has no devices, and succeeds once the watchdog must have fired. */
  readonly self?: true;
  /** All devices must succeed, in this order. */
  readonly devices: readonly FenceDevice[];
}

export interface FenceDevice {
  /** The fencedevice's name. */
  readonly name: string;
  /** Program name (looked up in PATH and /usr/sbin) or absolute path. */
  readonly agent: string;
  /** `action` of the file: `reboot`, `off` or `on`; `reboot` by default. */
  readonly action: string;
  /** All other agent attributes. Those of <device> override those of <fencedevice>. May contain passwords. */
  readonly attributes: Readonly<Record<string, string>>;
  /** The timeout for one call to the agent. */
  readonly timeout: Millis;
}

export interface FencingConfig {
  readonly postFailDelay: Millis;
  /**
   * The delay before fencing a node that has not been seen since the cluster started. Absent if 0, so that the digests
   * of existing configurations do not change.
   */
  readonly postJoinDelay?: Millis;
  /** How long the node with the lower fencing priority waits in a two-node fence race. `auto` calculates the delay. */
  readonly fenceDelay: Millis | 'auto';
  readonly allowNone: boolean;
  readonly checkInterval: Millis;
  /**
   * The number of fences allowed between two nodes within an hour. Beyond that, the returning node is excluded. 0 means
   * no limit. Absent if it equals FENCE_LOOP_LIMIT, so that the digests of existing configurations do not change.
   */
  readonly loopLimit?: number;
}

/** The device that resets a node when the node stops feeding it. */
export interface WatchdogConfig {
  readonly device: string;
  /** Whole seconds. */
  readonly timeout: Millis;
  /** How long the feeder process continues after the last acknowledgment. If absent, the daemon feeds the device. */
  readonly lease?: Millis;
}

/** The BMC timer, which a node feeds only so that its peer can detect a crash. It never resets the host. */
export interface BmcTimerConfig {
  /** The kernel's IPMI device. */
  readonly device: string;
}

export interface FailoverDomain {
  readonly name: string;
  readonly ordered: boolean;
  readonly restricted: boolean;
  readonly nofailback: boolean;
  readonly members: readonly {
    readonly node: number;
    /** 1 (best) .. 100; 0 in an unordered domain. */
    readonly priority: number;
  }[];
}

export type Recovery = 'restart' | 'relocate' | 'disable' | 'restart-disable';

export interface ServiceConfig {
  /** The ID used throughout Picket: `service:web` or `vm:web1`. */
  readonly id: string;
  readonly kind: 'service' | 'vm';
  readonly name: string;
  readonly domain: string | undefined;
  /** If set, only these nodes may run the service, usually because they have its DRBD copies. */
  readonly nodes: readonly string[] | undefined;
  readonly autostart: boolean;
  readonly recovery: Recovery;
  /** Undefined if a failed stop waits for an operator. */
  readonly onStopFailure: 'fence' | undefined;
  /** 0: no limit. */
  readonly maxRestarts: number;
  readonly restartExpireTime: Millis;
  /** A higher priority starts first and has more weight in a two-node fence race. Default 0. */
  readonly priority: number;
  readonly autoFailback: 'on' | 'off' | 'live';
  readonly failbackDelay: Millis;
  /** With 1, the service runs alone on its node. With 2, it only prefers an empty node. */
  readonly exclusive: 0 | 1 | 2;
  /** IDs of the services that must be up first. For `instances="all"`, this refers to the instance on the same node. */
  readonly depend: readonly string[];
  /** `hard`: runs on the same node and stops with the dependency. `soft`: the dependency must be up on any node. */
  readonly dependMode: 'hard' | 'soft';
  /** The only node that may run the service: set for an instance, whose id is `service:storage@node1`. */
  readonly only: number | undefined;
  /** The ID of the service that this is an instance of: `service:storage`. */
  readonly instanceOf: string | undefined;
  /** Space-separated groups; see keep-apart.ts. It is a string because releases compare checksums of this model. */
  readonly keepApart: string | undefined;
  /** IDs of the services to which it gives up its node. Undefined instead of empty, to keep that checksum. */
  readonly yieldsTo: readonly string[] | undefined;
  /** Name of a group of services that are always on one node. */
  readonly keepTogether: string | undefined;
  /** Names of health checks that its node must pass. */
  readonly needs: readonly string[];
  /** The load that the service puts on a node. Default 1. */
  readonly weight: number;
  /** Top-level resources in file order. For kind `vm`, a single resource of type vm. */
  readonly resources: readonly ResourceConfig[];
}

export interface ResourceConfig {
  readonly type: string;
  readonly name: string;
  /** `type:name`. */
  readonly id: string;
  /** Agent attributes as written, with references resolved. Excludes name, ref and structural attributes. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly actions: readonly ActionOverride[];
  /** `restart`: a failure restarts only this subtree. `non-critical`: the subtree stays stopped instead. */
  readonly independent: 'no' | 'restart' | 'non-critical';
  /** Restarts of an independent resource allowed within `restartExpireTime`. No limit unless both are above 0. */
  readonly maxRestarts: number;
  readonly restartExpireTime: Millis;
  /** Monitor failures tolerated within `failureExpireTime`. None are tolerated unless both are above 0. */
  readonly maxFailures: number;
  readonly failureExpireTime: Millis;
  readonly children: readonly ResourceConfig[];
}

/** `<action name="status" depth="*" interval="30" timeout="10"/>`: overrides the agent's default timing. */
export interface ActionOverride {
  /** start, stop, monitor (rgmanager's `status` is read as monitor) ... */
  readonly name: string;
  readonly depth: number | '*';
  readonly interval: Millis | undefined;
  readonly timeout: Millis | undefined;
}

/** A problem in the file, with its location and remedy. */
export interface ConfigProblem {
  readonly severity: 'error' | 'warning';
  readonly file: string;
  /** 1-based. */
  readonly line: number;
  readonly column: number;
  /** Path of the element, e.g. `/cluster/rm/service[web]`. */
  readonly path: string;
  readonly message: string;
  /** The allowed values, or what to do. */
  readonly hint: string | undefined;
  /** For an XML syntax error: the masked line, and a line with a caret. */
  readonly excerpt?: readonly string[];
  /** Set for a structural error, which the schema also detects. */
  readonly structural?: true;
  /** Set by every host check. */
  readonly area?: Area;
  /** Identifies the few problems that another check also covers. */
  readonly code?: 'unit-enabled' | 'libvirt-guests-enabled';
  /** The code of the host check. */
  readonly check?: string;
  /** The check did not finish, so it has not passed. */
  readonly timedOut?: true;
  /** With `timedOut`, the codes of all such checks, because several of them can share one problem. */
  readonly unfinished?: readonly string[];
  /** The services run, so `picket check` only warns, but they cannot fail over. */
  readonly preventsFailover?: true;
  /** ID of the resource that is certain to fail on the host. */
  readonly prevents?: string;
  /** The commands to run on the host. Set only if the hint consists entirely of commands. */
  readonly steps?: readonly Step[];
}
