/** What the server sends to the page: plain data in which all words are made. The page only arranges them. */

/** How something is: as it should be, worth a look, wrong; `dim` and `plain` judge nothing. */
export type Tone = 'good' | 'careful' | 'bad' | 'dim' | 'plain';

/** A command that a text proposes. */
export interface Command {
  /** As typed. */
  readonly line: string;
  /** The same, word by word. */
  readonly words: readonly string[];
  /** Node on which to type it; absent where any will do. */
  readonly on?: string;
  /** What a person has to see to before: `when you have made sure that node2 is off`. */
  readonly condition?: string;
  /** The page can give it, with the question that belongs to it; any other is typed at a terminal. */
  readonly given: boolean;
}

/** A text, with the commands in it apart. */
export type Words = readonly (string | Command)[];

export interface Cell {
  readonly text: string;
  readonly tone: Tone;
}

/** As in `picket status --all`. */
export interface Table {
  readonly head: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

/** Something that is wrong, or waited for: the cause, and what helps. */
export interface Trouble {
  /** The same as long as it is the same trouble. */
  readonly key: string;
  readonly tone: Tone;
  readonly what: Words;
  /** Other services of which the same is true. */
  readonly also: string;
  /** `02:13:05 (12 s ago)`; empty when not known. */
  readonly since: string;
  /** `until 02:13:35 (18 s left)`, or when the next try is; empty when nothing happens by itself. */
  readonly until: string;
  readonly ways: readonly { readonly title: string; readonly text: Words }[];
}

export interface NodeView {
  readonly name: string;
  /** The page comes from this node. */
  readonly local: boolean;
  readonly tone: Tone;
  readonly state: string;
  readonly since: string;
  readonly why: string;
  readonly links: readonly { readonly name: string; readonly up: boolean; readonly text: string }[];
  /** Whether it could be fenced now. */
  readonly fencing: Cell;
}

export interface ServiceView {
  readonly id: string;
  readonly tone: Tone;
  readonly state: string;
  /** Node under which it stands: the owner, or the last one known; empty where it is on none. */
  readonly node: string;
  /** `node1 > node2` while it migrates. */
  readonly owner: string;
  readonly since: string;
  readonly why: string;
  /** Of a migration, 0 to 100; null while unknown, absent without one. */
  readonly percent?: number | null;
}

/** A part of a failover, in the order in which they follow each other. */
export interface Span {
  readonly name: 'notice' | 'delay' | 'fence' | 'start';
  readonly ms: number;
  /** `5.0 s to notice` */
  readonly text: string;
}

export interface FailoverView {
  readonly id: string;
  /** `2026-11-20`; empty for one of the last 24 hours. */
  readonly day: string;
  /** `node2 fell silent at 02:13:05. 5.0 s to notice, ... web -> node1`. */
  readonly text: string;
  readonly spans: readonly Span[];
  /** Parts that are not over, or not known on this node. */
  readonly open: boolean;
}

/** A part of a disk that is not well, or a disk that is being brought in step. */
export interface DiskView {
  readonly service: string;
  readonly resource: string;
  readonly why: string;
  readonly percent: number | null;
}

export interface EventView {
  readonly sequence: number;
  /** Time of day; in the story of a failover, since its first event. */
  readonly time: string;
  readonly name: string;
  readonly message: string;
}

/** A command that was given here, while it is carried out and for a while after. */
export interface OrderView {
  readonly id: number;
  readonly line: string;
  readonly who: string;
  readonly state: 'running' | 'done' | 'failed';
  /** What it came to, or the last thing that happened. */
  readonly text: Words;
}

export interface PageView {
  readonly cluster: string;
  /** Node whose picketd answers. */
  readonly node: string;
  /** When it answered, by its clock. */
  readonly clock: string;
  readonly tone: Tone;
  /** `OK`, `WARNING`, `CRITICAL`, as `picket status --check` has them. */
  readonly verdict: string;
  readonly reasons: readonly string[];
  /** Quorum, coordinator, version of cluster.xml. */
  readonly about: string;
  readonly troubles: readonly Trouble[];
  readonly nodes: readonly NodeView[];
  readonly services: readonly ServiceView[];
  /** The node of the last failover has not come back. */
  readonly away: boolean;
  /** The last one first. */
  readonly failovers: readonly FailoverView[];
  readonly fences: Table;
  readonly fencing: Table;
  readonly lockspaces: Table;
  readonly disks: readonly DiskView[];
  readonly locked: boolean;
  readonly maintenance: boolean;
}

/** What the page gets each time that something has changed. */
export interface Live {
  /** Why picketd does not answer; null while it does. */
  readonly problem: Words | null;
  /** The last answer, also while there is no new one; null before the first. */
  readonly view: PageView | null;
  readonly orders: readonly OrderView[];
  /** The last events, the newest first. */
  readonly events: readonly EventView[];
}

/** Something that can be done, as a button: its line is what an administrator would type. */
export interface ChoiceView {
  readonly label: string;
  readonly line: string;
  readonly words: readonly string[];
}

/** One service or node: why it is as it is, and what can be done. */
export interface AboutView {
  readonly name: string;
  /** `runs on node1 since 02:13:05 (12 s ago)`. */
  readonly is: string;
  readonly because: string;
  readonly next: readonly Words[];
  readonly known: readonly { readonly time: string; readonly text: string }[];
  /** Rules of cluster.xml about where it may run. */
  readonly rules: readonly string[];
  readonly places: readonly { readonly node: string; readonly eligible: boolean; readonly why: string }[];
  readonly choices: readonly ChoiceView[];
}

/** What `picket doctor` finds. */
export interface ExamView {
  /** When it was looked, by the server's clock. */
  readonly clock: string;
  readonly findings: readonly {
    readonly tone: Tone;
    readonly text: string;
    readonly since: string;
    readonly commands: Words;
  }[];
  readonly well: readonly { readonly area: string; readonly text: string }[];
  /** DRBD's resources as each node sees them. */
  readonly drbd: Table;
}

/** What `picket simulate --all` finds: each failure by itself, and what would come of it. */
export interface WhatIfView {
  readonly title: string;
  readonly table: Table;
}

/** Who looks: the answer to a browser that has a link. */
export interface SessionView {
  readonly right: 'look' | 'command';
  readonly who: string;
  /** When the link expires, by the server's clock. */
  readonly until: string;
}
