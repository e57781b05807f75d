/** The data that the server sends to the page. All text is already formatted, and the page only lays it out. */

/** Healthy, needs attention, or failed. `dim` and `plain` are neutral. */
export type Tone = 'good' | 'careful' | 'bad' | 'dim' | 'plain';

/** A command that a text suggests. */
export interface Command {
  /** The command line. */
  readonly line: string;
  /** The program and its arguments. */
  readonly words: readonly string[];
  /** The node on which to run the command; absent if any node will do. */
  readonly on?: string;
  /** What the operator must verify first: `when you have verified that node2 is powered off`. */
  readonly condition?: string;
  /** Whether the page can run the command, with any confirmation it needs. Other commands require a terminal. */
  readonly given: boolean;
  /** The command can power off a host or destroy data, so the page must not make it prominent. */
  readonly dangerous?: true;
}

/** A text that is split into plain parts and commands. */
export type RichText = readonly (string | Command)[];

export interface Cell {
  readonly text: string;
  readonly tone: Tone;
}

/** As in `picket status --all`. */
export interface Table {
  readonly head: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

/** A problem or a wait, with its cause and remedies. */
export interface Trouble {
  /** Stable for as long as the problem lasts. */
  readonly key: string;
  readonly tone: Tone;
  /** False for mere information, and for anything that planned work explains. */
  readonly isProblem: boolean;
  /** The summary. */
  readonly what: RichText;
  /** The labeled lines of `picket status`, such as `Cause:`, `Impact:` and `Fix:`. */
  readonly details: readonly {
    readonly title: string;
    readonly text: RichText;
    readonly isFolded: boolean;
  }[];
  /** The button that cancels the operation in progress, or follows the suggestion. */
  readonly action?: ChoiceView;
  /** The node or service whose page has the details. */
  readonly subject?: { readonly kind: 'nodes' | 'services'; readonly name: string };
}

export interface NodeView {
  readonly name: string;
  /** Whether this node serves the page. */
  readonly local: boolean;
  readonly isMember: boolean;
  readonly tone: Tone;
  readonly state: string;
  readonly since: string;
  readonly why: string;
  readonly links: readonly { readonly name: string; readonly up: boolean; readonly text: string }[];
  /** Whether the node can be fenced now; empty if that is irrelevant, as for a node that is off. */
  readonly fencing: Cell;
  /** The node's fence methods in order. A device is shown with its address: `ipmi-n1 (10.0.9.11)`. */
  readonly methods: readonly { readonly name: string; readonly devices: readonly string[] }[];
  readonly version: string;
  /** Absent in a cluster without guests, and until the node has reported its memory. */
  readonly memory?: MemoryView;
  /** The state of all DRBD copies on this node; absent if it has none. */
  readonly copies?: Cell;
}

/** Sizes are in MiB. */
export interface MemoryView {
  readonly capacity: number;
  readonly used: number;
  /** What the node's guests would need after the worst single failure of another node. */
  readonly afterFailover: number;
  /** `12 GiB of 60 GiB`. */
  readonly text: string;
  /** `28 GiB if node2 fails`; empty if no failure would add guests. */
  readonly afterText: string;
}

export interface ServiceView {
  readonly id: string;
  readonly name: string;
  readonly kind: 'Guest' | 'Service';
  readonly tone: Tone;
  readonly state: string;
  /** This node has no view or no quorum, so `state` is only the last known state. */
  readonly unknown?: true;
  /** The service is stopped because of `yields_to`. */
  readonly yielded?: true;
  /** The service's owner or last known owner; empty if it has none. */
  readonly node: string;
  /** `node1 > node2` while it migrates. */
  readonly owner: string;
  /** When the state last changed, in ms since 1970, and as an age such as `3 min`. */
  readonly since: { readonly at: number; readonly text: string };
  readonly why: string;
  readonly addresses: readonly string[];
  readonly memory: { readonly mib: number; readonly text: string };
  /** The worst state among the service's DRBD resources; absent if it has none. */
  readonly disks?: SyncState;
  /** Absent for a service without a guest, and in a cluster without backups. */
  readonly backup?: BackupView;
  /** Migration progress, 0 to 100; null while unknown, and absent if the service is not migrating. */
  readonly percent?: number | null;
}

/** The text is the age of the last good backup. */
export interface BackupView extends Cell {
  /** The time of that backup in ms since 1970; 0 if there is none. */
  readonly at: number;
  /** Progress, 0 to 100; null while unknown, and absent if no backup is running. */
  readonly percent?: number | null;
}

export interface SyncState extends Cell {
  /** Resync progress, 0 to 100; null while unknown, and absent without a resync. */
  readonly percent?: number | null;
}

/** A DRBD resource. */
export interface ReplicaView {
  readonly name: string;
  readonly services: readonly string[];
  readonly state: SyncState;
  /** The role and disk state on each node that may run one of the services. */
  readonly copies: readonly (Cell & { readonly node: string })[];
}

/** A file system or volume group that a service manages. */
export interface VolumeView {
  readonly service: string;
  readonly type: string;
  readonly source: string;
  readonly mountpoint: string;
}

/** What would happen if a node failed now. */
export interface ReadinessView {
  readonly tone: Tone;
  readonly title: string;
  readonly text: string;
  readonly nodes: readonly {
    readonly node: string;
    readonly state: Cell;
    /** The services that would start on each other node; null if picketd is too old to report them. */
    readonly moves: readonly { readonly node: string; readonly services: readonly string[] }[] | null;
    readonly down: readonly string[];
    /** The services that cluster.xml allows only on this node. */
    readonly bound: readonly string[];
    readonly causes: readonly string[];
  }[];
}

/** A phase of a failover. The names are in chronological order. */
export interface Span {
  readonly name: 'notice' | 'delay' | 'fence' | 'start';
  readonly ms: number;
  /** `5.0 s detection` */
  readonly text: string;
}

export interface FailoverView {
  readonly id: string;
  /** The time of the failure, in ms since 1970. */
  readonly at: number;
  /** `2026-11-20`; empty for a failover in the last 24 hours. */
  readonly day: string;
  /** `node2 stopped responding at 02:13:05. 5.0 s detection, ... web → node1`. */
  readonly text: string;
  readonly spans: readonly Span[];
  /** Whether the fence is still in progress. */
  readonly open: boolean;
}

export interface EventView {
  readonly sequence: number;
  /** The time of day or, in a failover timeline, the time since the failure. */
  readonly time: string;
  readonly name: string;
  readonly message: string;
  readonly warning: boolean;
}

/** Empty fields match every event. */
export interface EventFilter {
  /** Words that must all occur in the name or the message. */
  readonly text?: string;
  /** The first part of the name, such as `fence`. */
  readonly category?: string;
  readonly node?: string;
  readonly service?: string;
  readonly level?: string;
  readonly limit?: string;
}

export interface EventList {
  /** Newest first. */
  readonly events: readonly EventView[];
  /** The number of matches, of which `events` may hold only a part. */
  readonly total: number;
  readonly categories: readonly string[];
}

/** The events of one failover, and when each service was started. Times are in ms since the failure. */
export interface FailoverDetails {
  readonly events: readonly EventView[];
  readonly starts: readonly { readonly service: string; readonly from: number; readonly to: number }[];
}

/** A command that was issued from the page. It is shown while it runs and for a while afterward. */
export interface OrderView {
  readonly id: number;
  readonly line: string;
  readonly who: string;
  /** `started`: the cluster has accepted a long operation, and reports its progress as a problem or wait. */
  readonly state: 'running' | 'started' | 'done' | 'failed' | 'canceled';
  /** The number of selected services for which the command has not begun. */
  readonly queued: number;
  /** The command that cancels the rest of this one. */
  readonly action?: ChoiceView;
  /** The result, or the latest progress. */
  readonly text: RichText;
}

export interface PageView {
  readonly cluster: string;
  /** The node whose picketd provided the status. */
  readonly node: string;
  /** The time of the status, by that node's clock. */
  readonly clock: string;
  readonly tone: Tone;
  /** `OK`, `WARNING` or `CRITICAL`, as in `picket status --check`. */
  readonly verdict: string;
  readonly reasons: readonly string[];
  /** The quorum state, the coordinator and the cluster.xml version. */
  readonly about: string;
  readonly troubles: readonly Trouble[];
  readonly nodes: readonly NodeView[];
  readonly services: readonly ServiceView[];
  /** Absent in a cluster of one node, and while this node has no view. */
  readonly readiness?: ReadinessView;
  /** Absent without a witness. */
  readonly witness?: Cell;
  /** Newest first. */
  readonly failovers: readonly FailoverView[];
  readonly fences: Table;
  readonly fencing: Table;
  readonly lockspaces: Table;
  /** picketd has sent only its summary, which has no links and no fences. */
  readonly isIncomplete?: true;
  /** Without cluster.xml, the lists of fence methods, replicas and volumes are empty. */
  readonly hasConfig: boolean;
  readonly replicas: readonly ReplicaView[];
  readonly volumes: readonly VolumeView[];
  /** The nodes that a running rolling reboot has yet to finish. */
  readonly rollingReboot?: readonly string[];
  readonly shuttingDown: boolean;
  readonly locked: boolean;
  readonly maintenance: boolean;
}

/** The update that the page receives after each change. */
export interface Live {
  /** Why picketd does not respond; null while it responds. */
  readonly problem: RichText | null;
  /** The latest status, which is kept while picketd does not respond; null before the first response. */
  readonly view: PageView | null;
  readonly orders: readonly OrderView[];
  /** The sequence number of the latest event. The page reloads its event lists when this changes. */
  readonly lastEvent: number;
}

/** An action that is shown as a button. */
export interface ChoiceView extends Command {
  readonly label: string;
}

/** The confirmation that a command requires. */
export interface Question {
  /** The consequences or the plan, in one or more lines. */
  readonly text: string;
  /** The name that must be typed; empty if a click is enough. */
  readonly name: string;
  /** See Command. */
  readonly dangerous?: true;
  /** Sent back with the answer, so that the answer applies only to this plan. */
  readonly digest?: string;
}

export interface ResourceView {
  readonly type: string;
  readonly name: string;
  /** The attributes that identify the resource, such as a device and its mount point. */
  readonly detail: string;
  /** Why the resource is down or degraded while its service runs; otherwise empty. */
  readonly problem: string;
  /** In start order. */
  readonly children: readonly ResourceView[];
}

export interface DiskView {
  readonly guest: string;
  /** The name of the device in the guest: `vda`. */
  readonly target: string;
  readonly device: string;
  readonly source: string;
  /** `20 GiB`; empty if it is unknown. */
  readonly size: string;
}

/** The disks of all guests, by service. */
export interface GuestDisksView {
  readonly services: readonly (Omit<GuestView, 'addresses'> & { readonly id: string })[];
}

/** What libvirt reports about the guests of a service. */
export interface GuestView {
  readonly addresses: readonly string[];
  readonly disks: readonly DiskView[];
  /** Why the information is unavailable; otherwise empty. */
  readonly problem: string;
}

/** The details of a service or node: the reason for its state, and the available actions. */
export interface AboutView {
  readonly name: string;
  /** `is running on node1 since 02:13:05 (12 s ago)`. */
  readonly is: string;
  readonly because: string;
  readonly next: readonly RichText[];
  readonly known: readonly { readonly time: string; readonly text: string }[];
  /** The placement rules from cluster.xml. */
  readonly rules: readonly string[];
  readonly places: readonly { readonly node: string; readonly eligible: boolean; readonly why: string }[];
  readonly choices: readonly ChoiceView[];
  /** The virt-viewer command for each guest of a service that has a node. */
  readonly viewers: readonly Command[];
  /** A service's resources, in start order. */
  readonly resources: readonly ResourceView[];
}

/** The findings of `picket doctor`. */
export interface DoctorView {
  /** When the checks ran, by the server's clock. */
  readonly clock: string;
  readonly findings: readonly {
    readonly tone: Tone;
    readonly text: string;
    readonly since: string;
    readonly commands: RichText;
  }[];
  readonly well: readonly { readonly area: string; readonly text: string }[];
}

/** The results of `picket simulate --all`: each single failure and its outcome. */
export interface WhatIfView {
  readonly title: string;
  readonly table: Table;
}

/** The session of a browser that has a valid link. */
export interface SessionView {
  readonly right: 'look' | 'command';
  readonly who: string;
  /** When the link expires, by the server's clock. */
  readonly until: string;
  /** Whether only this node accepts the link. */
  readonly local: boolean;
  /** The server's port, which differs from the browser's if a tunnel maps it. */
  readonly port: number;
}
