/** The types that travel: incarnations, epochs, views, ledger records, heartbeats. Data only. */

export type NodeId = number;

/** One run of the daemon on a node. */
export interface Incarnation {
  /** The kernel's boot id, 32 hex digits. */
  readonly boot: string;
  /** Start counter kept on disk; grows with every start of the daemon. */
  readonly count: number;
}

export interface Member {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
}

/** Identifies a view. Epochs are compared by number, then proposer, then its incarnation. Two views never share one. */
export interface Epoch {
  readonly number: number;
  readonly proposer: NodeId;
  readonly incarnation: Incarnation;
}

export interface View {
  readonly epoch: Epoch;
  /** Members in the order of their ids. */
  readonly members: readonly Member[];
}

/** Which change made a record: the view's epoch and the version inside it. */
export interface Stamp {
  readonly epoch: Epoch;
  readonly version: number;
}

/** One entry of the ledger: `node:1`, `service:web`, `vm:web1`, `fence:N` ... Membership reads node records only. */
export interface LedgerRecord {
  readonly key: string;
  readonly stamp: Stamp;
  /** Plain JSON. `null` removes the record. */
  readonly value: unknown;
}

export type Ledger = ReadonlyMap<string, LedgerRecord>;

/** `held`: the node's daemon restarts. The node may run all it ran, but is not fenced before `restart_hold` is over. */
export type NodeStanding = 'never' | 'member' | 'left' | 'lost' | 'held' | 'fenced';

/** Value of the record `node:ID`. */
export interface NodeRecord {
  readonly standing: NodeStanding;
  /** The incarnation this speaks of; undefined while the node was never seen. */
  readonly incarnation: Incarnation | undefined;
  /** Begin of this standing, wall-clock ms. */
  readonly since: number;
  /** In words: how it came to this standing ("fenced by node2 with ipmi/ipmi_n01", "confirmed down by root"). */
  readonly why: string;
  /** Fenced without reading its power: its watchdog has reset the node by now, or it had given up everything before. */
  readonly byTime?: true;
  /** Of a member that had been lost: how it counted when it came back, and the view that had decided so. */
  readonly before?: {
    readonly standing: 'lost' | 'fenced';
    /** Wall-clock ms. */
    readonly since: number;
    readonly why: string;
    readonly epoch: number;
  };
}

/** State that a node announces. */
export type HeartbeatState = 'joining' | 'member' | 'leaving' | 'left' | 'restarting';

/**
 * Ability that not every version has. `refuses-unknown`: requests that it does not know cost no session.
 * `short-first-turn`: see fencing/race.ts. `controls-guests`: pauses and resumes guests on request.
 */
export type Ability = 'refuses-unknown' | 'short-first-turn' | 'controls-guests';

/** Whether the interface that holds a link's address has a carrier. */
export type Carrier = 'unknown' | 'up' | 'down';

export interface Heartbeat {
  readonly sender: NodeId;
  readonly incarnation: Incarnation;
  /** Grows with every heartbeat of the incarnation; the same on all links. */
  readonly sequence: number;
  /** Position of the link in the configuration. */
  readonly link: number;
  /** `unknown`: a state that only a later version knows. */
  readonly state: HeartbeatState | 'unknown';
  /** The sender knows what runs on it, so it can be asked to accept a view. */
  readonly ready: boolean;
  readonly view: Epoch | undefined;
  readonly highestEpoch: number;
  readonly configVersion: number;
  readonly echoes: readonly Echo[];
  /** Longest time that the sender stood still since its last heartbeat, ms. */
  readonly pausedMs: number;
  /** Datagrams that the sender's own kernel refused to send since its last heartbeat. Absent from an older version. */
  readonly failedSends?: number;
  /** Carriers of the sender's links, in the order of the configuration. Absent from an older version. */
  readonly carriers?: readonly Carrier[];
  /** Fingerprints of the keys that the sender accepts. Absent from an older version. */
  readonly keys?: readonly number[];
  /** MTUs of the sender's interfaces, in the order of the links; 0: not known. Absent from an older version. */
  readonly mtus?: readonly number[];
  /** Number of padding bytes, to find out whether long datagrams arrive. */
  readonly padding?: number;
  /** Why the sender can't store its ledger now, in words. */
  readonly unstored?: string | undefined;
  /** Whether the sender is a member that is to leave, and can't yet. Absent from an older version. */
  readonly toLeave?: boolean;
  /** Whether the sender feeds the watchdog of its BMC. Absent from an older version. */
  readonly feedsBmc?: boolean;
  /** The sender's version of Picket. Absent from the first release, as are its abilities. */
  readonly version?: string;
  readonly abilities?: readonly Ability[];
  /** The sender's wall clock, ms since 1970. Absent from an older version. */
  readonly wall?: number;
}

/** "I heard this sequence of that incarnation of you on this link." */
export interface Echo {
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly sequence: number;
  /** Whether this link is up in both directions in the sender's eyes. Absent from an older version. */
  readonly up?: boolean;
  /** How long the sender had kept that sequence when it sent this, microseconds. Absent from an older version. */
  readonly keptUs?: number;
  /** The last sequence heard in a padded heartbeat. */
  readonly padded?: number;
  /** Links on which the sender hears that node, as bits. Absent from an older version. */
  readonly heardOn?: number;
}

/** An independent resource of a running service that is down; its state is one of ServicePart's. */
export interface PartReport {
  readonly resource: string;
  readonly state: 'stopped' | 'retried' | 'may-run';
  readonly why: string;
}

/** A member's own report on one service. Only `stopped` is proof. */
export interface ServiceReport {
  readonly service: string;
  readonly state: 'stopped' | 'running' | 'may-run';
  readonly reason: string;
}
