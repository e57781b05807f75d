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
  readonly what: RichText;
  /** Other services with the same problem. */
  readonly also: string;
  /** `02:13:05 (12 s ago)`; empty when not known. */
  readonly since: string;
  /** The deadline or the next retry, with the remaining time; empty if nothing happens automatically. */
  readonly until: string;
  readonly ways: readonly { readonly title: string; readonly text: RichText }[];
}

export interface NodeView {
  readonly name: string;
  /** Whether this node serves the page. */
  readonly local: boolean;
  readonly tone: Tone;
  readonly state: string;
  readonly since: string;
  readonly why: string;
  readonly links: readonly { readonly name: string; readonly up: boolean; readonly text: string }[];
  /** Whether the node can be fenced now. */
  readonly fencing: Cell;
}

export interface ServiceView {
  readonly id: string;
  readonly tone: Tone;
  readonly state: string;
  /** The node under which the service is listed: its owner or last known owner; empty if it has none. */
  readonly node: string;
  /** `node1 > node2` while it migrates. */
  readonly owner: string;
  readonly since: string;
  readonly why: string;
  /** Migration progress, 0 to 100; null while unknown, and absent if the service is not migrating. */
  readonly percent?: number | null;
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
  /** `2026-11-20`; empty for a failover in the last 24 hours. */
  readonly day: string;
  /** `node2 stopped responding at 02:13:05. 5.0 s detection, ... web -> node1`. */
  readonly text: string;
  readonly spans: readonly Span[];
  /** Whether some phases are unfinished or unknown on this node. */
  readonly open: boolean;
}

/** A disk that is degraded or resyncing. */
export interface DiskView {
  readonly service: string;
  readonly resource: string;
  readonly why: string;
  readonly percent: number | null;
}

export interface EventView {
  readonly sequence: number;
  /** The time of day or, in a failover timeline, the time since the first event. */
  readonly time: string;
  readonly name: string;
  readonly message: string;
}

/** A command that was issued from the page. It is shown while it runs and for a while afterward. */
export interface OrderView {
  readonly id: number;
  readonly line: string;
  readonly who: string;
  readonly state: 'running' | 'done' | 'failed';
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
  /** Whether the node of the last failover is still offline. */
  readonly away: boolean;
  /** Newest first. */
  readonly failovers: readonly FailoverView[];
  readonly fences: Table;
  readonly fencing: Table;
  readonly lockspaces: Table;
  readonly disks: readonly DiskView[];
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
  /** Recent events, newest first. */
  readonly events: readonly EventView[];
}

/** An action that is shown as a button, with the equivalent command line. */
export interface ChoiceView {
  readonly label: string;
  readonly line: string;
  readonly words: readonly string[];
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
  /** The DRBD resources as each node reports them. */
  readonly drbd: Table;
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
}
