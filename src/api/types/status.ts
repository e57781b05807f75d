/** Document of `picket status`: the whole cluster as one node sees it. Served as JSON; fields are only ever added. */

import type { Advice } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Millis } from '#src/host/ports.ts';
import type { FailoverStatus, FenceStatus, NodeFencing, WatchdogStatus } from './fencing-status.ts';

export interface StatusDocument {
  readonly version: string;
  readonly cluster: string;
  readonly configVersion: number;
  /** SHA-256 of the text of that version, in hex. */
  readonly configDigest?: string;
  /** Name and id of the node that answers. */
  readonly node: string;
  readonly nodeId: number;
  /** Wall-clock ms of this answer. */
  readonly at: Millis;
  /** `joining`: no view yet; `member`; `leaving`. */
  readonly state: 'joining' | 'member' | 'leaving';
  readonly view: {
    readonly epoch: number;
    readonly members: readonly string[];
    readonly coordinator: string;
    /** `quorate`: this view may fence. `mayStart`: it may start services. `reason`: why not. */
    readonly quorate: boolean;
    readonly mayStart: boolean;
    readonly reason: string;
  } | null;
  /** Without a view: when the last one ended, wall-clock ms. Absent where this daemon has had none. */
  readonly viewEnded?: Millis;
  readonly nodes: readonly NodeStatus[];
  readonly services: readonly ServiceStatus[];
  /** Last fences, newest first. */
  readonly fences: readonly FenceStatus[];
  /** The last loss of a node; absent when none is remembered. */
  readonly lastFailover?: FailoverStatus | undefined;
  /** Events of this run of the daemon have a higher sequence than that; those of earlier runs are kept as well. */
  readonly eventsAfter?: number;
  /** All waits and warnings as data. `waits`, `warnings` and `advice` are rendered from it. Absent from older daemons. */
  readonly conditions?: readonly Condition[];
  /** Everything Picket waits for right now. */
  readonly waits: readonly Wait[];
  /** Lockspaces that Picket keeps; absent where there are none, and while this node has not heard of them. */
  readonly lockspaces?: readonly LockspaceStatus[];
  /** The witness of cluster.xml; absent without one. */
  readonly witness?: WitnessStatus;
  /** An operator's lock: nothing is started. Absent without one. */
  readonly locked?: Said;
  /** Maintenance by an operator: all services are left alone. Absent without it. */
  readonly maintenance?: Said;
  /** Standing warnings (no fence method, ledger was corrupt, disk full, fence device failing ...). */
  readonly warnings: readonly string[];
  /** Resources that run on this node, but not well; `warnings` has them as text. Absent when all run well. */
  readonly degraded?: readonly DegradedStatus[];
  /** More about some of the warnings: their commands as data, and since when they stand; absent where there is nothing. */
  readonly advice?: readonly AdvisedWarning[];
  /** Heartbeats as measured by the node that answers. */
  readonly timing?: TimingStatus;
}

export interface DegradedStatus {
  readonly service: string;
  readonly resource: string;
  readonly why: string;
  /** How far the resync of a DRBD device is, 0 to 100; null without one. */
  readonly percent: number | null;
}

export interface AdvisedWarning {
  /** The same text as in `warnings`. */
  readonly warning: string;
  readonly steps: readonly Step[];
  /** The node that it is about: one that can't be understood, or that a faulty device would have to fence. */
  readonly node?: string;
  /** Why the fence device does not work; absent where the warning is not about one. A wait may tell the same. */
  readonly deviceFault?: string;
  /** Since when it is so, wall-clock ms; absent where that is not known. */
  readonly since?: Millis;
}

/** A standing warning as the parts of a node give it. */
export interface Warning extends Advice, Omit<AdvisedWarning, 'warning' | 'steps'> {
  /** What it is about, where a node and its peers may both find it: its own word counts then. */
  readonly subject?: string;
}

/** An operator's directive in effect. */
export interface Said {
  /** Name of the operator; empty when not known. */
  readonly who: string;
  /** Wall-clock ms. */
  readonly since: Millis;
}

export interface TimingStatus {
  /** Configured times, ms. */
  readonly keepalive: Millis;
  readonly warntime: Millis;
  readonly deadtime: Millis;
  /** Longest time that this daemon stood still, ms. */
  readonly longestPause: Millis;
  /** Datagrams that the kernel did not send. */
  readonly failedSends: number;
  readonly links: readonly {
    readonly node: string;
    readonly link: string;
    readonly roundTrip: Percentiles;
    /** How much later than a keepalive after the previous one heartbeats came. */
    readonly late: Percentiles;
  }[];
  /** Times that would fit the measurements; null before there are enough of them. */
  readonly proposal: { readonly warntime: Millis; readonly deadtime: Millis } | null;
}

/** Times in ms. */
export interface Percentiles {
  readonly count: number;
  readonly p50: Millis;
  readonly p99: Millis;
  readonly max: Millis;
}

export interface NodeStatus {
  readonly id: number;
  readonly name: string;
  readonly local: boolean;
  /** Standing in the ledger: member, left, lost, held, fenced, never. */
  readonly standing: string;
  /** State by this node's failure detector. `self` for the local node. */
  readonly peer: 'self' | 'unknown' | 'up' | 'late' | 'dead' | 'left';
  /** Picket version as last reported; absent for 0.1.0, which does not report it, and for a node that was not heard. */
  readonly version?: string;
  readonly since: Millis;
  readonly why: string;
  /** Commands that `why` proposes, as data; absent where there are none. */
  readonly steps?: readonly Step[];
  /** Health checks; absent without `<health>` and `<unfence>` in cluster.xml, and for a node that is no member. */
  readonly health?: readonly NodeHealth[];
  /** Watchdog of the node; absent without one in cluster.xml, and while the node has not reported it. */
  readonly watchdog?: WatchdogStatus;
  /** Standby: the node takes no services, and gives its own away. Absent without it. */
  readonly standby?: Said;
  /** Reboot by an operator: the node is in standby until it is done, or the reboot failed. Absent without one. */
  readonly reboot?: RebootStatus;
  /** Whether the node could be fenced now. */
  readonly fencing?: NodeFencing;
  readonly links: readonly {
    readonly name: string;
    readonly address: string;
    readonly up: boolean;
    /** ms since the last heartbeat on this link; null when none was heard. */
    readonly silentFor: Millis | null;
    /** Why the link is not up: "hears us, we don't hear it" ... */
    readonly reason: string;
  }[];
}

/** A reboot by `picket reboot`, or a reset that alone mends the host, until the node is back in a new boot, or `picket online`. */
export interface RebootStatus extends Said {
  /** Why the node was not rebooted; null while the reboot is in progress. */
  readonly failed: string | null;
  /** Why only a reset mends the host; absent for a reboot. */
  readonly reset?: string;
}

export interface ServiceStatus {
  readonly id: string;
  /** rgmanager's names; `unknown` from a node that has no view of the cluster. */
  readonly state: string;
  /** With `unknown`: state and owner in this node's own ledger, and the time of its last change (wall-clock ms). */
  readonly lastKnown?: { readonly state: string; readonly owner: string | null; readonly at: Millis };
  readonly owner: string | null;
  readonly lastOwner: string | null;
  readonly frozen: boolean;
  /** Who froze it and when; absent unless it is frozen, and where that is not known. */
  readonly frozenBy?: Said;
  /** Who disabled it and when; absent unless it is disabled, and where that is not known. */
  readonly disabledBy?: Said;
  /** The only node for the service: an instance of a service with instances="all". Absent otherwise. */
  readonly only?: string;
  /** Independent resources that are down while the service runs; absent when all run. */
  readonly partial?: readonly ServicePartStatus[];
  /** Live migration in progress; absent without one. */
  readonly migration?: MigrationStatus;
  /** Recent failed migrations: the last failure for each target node; absent without any. */
  readonly notTo?: readonly { readonly node: string; readonly at: Millis; readonly why: string }[];
  readonly restarts: number;
  /** The service starts and does not stay up; absent once it has run for a minute. */
  readonly unsteady?: {
    readonly node: string;
    /** Times of the first and the last failure of the series, wall-clock ms. */
    readonly since: Millis;
    readonly last: Millis;
    readonly count: number;
    /** The last reason. */
    readonly why: string;
  };
  readonly since: Millis;
  readonly why: string;
  /** Commands that `why` proposes, as data; absent where there are none. */
  readonly steps?: readonly Step[];
}

export interface MigrationProgressStatus {
  /** 0 to 100; null while unknown. */
  readonly percent: number | null;
  /** Remaining data and speed, as text; empty while unknown. */
  readonly words: string;
}

/** A live migration, as the owner reports it. */
export interface MigrationStatus extends MigrationProgressStatus {
  readonly to: string;
  readonly by: 'operator' | 'picket';
  /** Wall-clock ms. */
  readonly since: Millis;
}

/** A `<health>` entry of cluster.xml on one node. */
export interface NodeHealth {
  readonly name: string;
  /** `unknown`: not checked since the node booted. */
  readonly state: 'ok' | 'failing' | 'unknown';
  /** Wall-clock ms; null while the state is unknown. */
  readonly since: Millis | null;
  readonly why: string;
}

/** An independent resource that is down, with all resources inside it. */
export interface ServicePartStatus {
  readonly resource: string;
  /** `stopped`: until `picket convalesce`. `retried`: did not start, is tried again. `may-run`: its stop failed. */
  readonly state: 'stopped' | 'retried' | 'may-run';
  readonly why: string;
}

/** Where a service could run and why, as the coordinator sees it. */
export interface Explanation {
  readonly service: string;
  readonly state: string;
  readonly owner: string | null;
  readonly why: string;
  /** The commands that `why` proposes, as data; absent where there are none. */
  readonly steps?: readonly Step[];
  /** Why the service is not started, or not stopped yet; null when it waits for nothing. */
  readonly waits: string | null;
  /** Rules of cluster.xml about where the service may run, one line each. */
  readonly rules: readonly string[];
  /** Nodes, the best first; those that can't take the service last. */
  readonly nodes: readonly {
    readonly node: string;
    readonly eligible: boolean;
    readonly owner: boolean;
    /** Reasons for and against the node; why not, when it is not eligible. */
    readonly reasons: readonly string[];
  }[];
}

/** The program on a third host that gives its votes to one side. */
export interface WitnessStatus {
  readonly address: string;
  readonly port: number;
  readonly votes: number;
  /** The witness has answered this node within a deadtime. */
  readonly reachable: boolean;
  /** ms since the last answer of the witness; null when it never answered. */
  readonly silentFor: Millis | null;
  /** Nodes of the view that has the vote of the witness, as it said last; empty when none has it. */
  readonly holders: readonly string[];
  /** `ours`: this node may count the vote of the witness now. `since`: from when on (wall-clock ms). */
  readonly ours: boolean;
  readonly since: Millis | null;
  /** Why the vote was asked for and is not ours. */
  readonly why: string;
}

/** What the lock manager (DLM) keeps for one file system or volume group that several nodes use. */
export interface LockspaceStatus {
  readonly name: string;
  /** `blocked`: whoever needs a lock in it waits, and so does whoever mounts or unmounts. */
  readonly state: 'running' | 'blocked';
  /** Nodes that have it, or wait to join it. */
  readonly nodes: readonly string[];
  /** Nodes that may still have it, and have to be proven off or to answer before it goes on. */
  readonly waitsFor: readonly string[];
  /** Wall-clock ms. */
  readonly since: Millis;
  /** Why it is blocked; empty while it runs. */
  readonly why: string;
}

/** Something Picket waits for: what, since when, and what ends the wait. */
export interface Wait {
  readonly what: string;
  /** The service that waits; absent where it is not one alone. */
  readonly service?: string;
  readonly since: Millis;
  /** Wall-clock ms when it ends by itself; null if it does not. */
  readonly until: Millis | null;
  /** At `until` something that has failed is tried again, which may fail as well. */
  readonly retries?: true;
  /** Event that ends the wait, with the command where there is one. */
  readonly ends: string;
  /** The commands that `ends` names, as data; absent where there are none. */
  readonly steps?: readonly Step[];
}

/** The end of a wait, from one source for text and data. */
export function endsWhen({ text, steps }: Advice): Pick<Wait, 'ends' | 'steps'> {
  return { ends: text, ...(steps.length > 0 && { steps }) };
}

/** Events: stable names and fields. */
export interface ClusterEvent {
  /** Grows, by one while the daemon runs; unique on this node. */
  readonly sequence: number;
  /** Wall-clock ms. */
  readonly at: Millis;
  /** peer.up peer.late peer.dead view.active node.lost node.fenced fence.started fence.failed service.starting ... */
  readonly name: string;
  readonly node?: string;
  readonly service?: string;
  /** Id shared by all events that follow from one loss. */
  readonly failover?: string;
  /** One line for people. */
  readonly message: string;
  /** More fields, by event. */
  readonly data?: Readonly<Record<string, unknown>>;
  /** ms by which the host's clock was set since the event before; absent when it was not. */
  readonly clockStep?: Millis;
}

/** `picket why`: how a service or node is, the causes, and what to type now. From records that every node has. */
export interface Why {
  readonly about: 'service' | 'node';
  /** `service:web`, `node2`. */
  readonly name: string;
  /** Its state in words that follow the name: "runs on node1", "is down", "is lost". */
  readonly is: string;
  /** Wall-clock ms; null when not known. */
  readonly since: Millis | null;
  /** Causes, the first one first; each a part of a sentence. */
  readonly because: readonly string[];
  /** What a person can do now, best first; empty when nothing is needed. */
  readonly next: readonly { readonly text: string; readonly steps: readonly Step[] }[];
  /** What was known and done before, oldest first; `at` in wall-clock ms. */
  readonly known: readonly { readonly at: Millis; readonly text: string }[];
}
