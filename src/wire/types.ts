/** Data types exchanged between nodes: incarnations, epochs, views, ledger records and heartbeats. */
import type { Blocked } from '#src/base/ports.ts';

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
  /** Sorted by ID. */
  readonly members: readonly Member[];
}

/** Identifies the change that wrote a record by the view's epoch and the version within that view. */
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

/** `held` means that the daemon is restarting or cannot write its ledger. Its services may be running, and fencing is deferred. */
export type NodeStanding = 'never' | 'member' | 'left' | 'lost' | 'held' | 'fenced';

/** Value of the record `node:ID`. */
export interface NodeRecord {
  readonly standing: NodeStanding;
  /** The incarnation that this record describes, or undefined if the node has never been seen. */
  readonly incarnation: Incarnation | undefined;
  /** The node's most recent earlier incarnations, oldest first. See `predecessorsOf` in membership/ledger.ts. */
  readonly predecessors?: readonly Incarnation[];
  /** When this standing began, in wall-clock ms. */
  readonly since: number;
  /** A readable reason for this state, such as "confirmed down by root". */
  readonly why: string;
  /** Fenced without a power reading, because its watchdog must have reset it or it had already stopped everything. */
  readonly byTime?: true;
  /** Held because its state disk refuses writes. */
  readonly unwritable?: true;
  /** Proven to run nothing, so no service waits for it. See cluster/ledger/idle-nodes.ts. */
  readonly idle?: true;
  /**
   * For a member that has returned after being lost: its previous state, and the view that recorded that state. A lost
   * node has it if a startup has distrusted the proof that this boot of the node was off.
   */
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

/** Whether the interface that holds a link's address has a carrier. */
export type Carrier = 'unknown' | 'up' | 'down';

export interface Heartbeat {
  readonly sender: NodeId;
  readonly incarnation: Incarnation;
  /** Increases with every heartbeat of the incarnation, and is the same on all links. */
  readonly sequence: number;
  /** Position of the link in the configuration. */
  readonly link: number;
  /** `unknown` is a state defined by a newer version. */
  readonly state: HeartbeatState | 'unknown';
  /** The sender has probed its services, so it can accept a view. */
  readonly ready: boolean;
  readonly view: Epoch | undefined;
  readonly highestEpoch: number;
  readonly configVersion: number;
  readonly echoes: readonly Echo[];
  /** The sender's longest stall since its last heartbeat, in ms. */
  readonly pausedMs: number;
  /** Datagrams that the sender's kernel refused to send since its last heartbeat. */
  readonly failedSends?: number;
  /** The carrier states of the sender's links, in configuration order. */
  readonly carriers?: readonly Carrier[];
  /** The fingerprints of the keys that the sender accepts. */
  readonly keys?: readonly number[];
  /** The MTUs of the sender's interfaces in link order, with 0 for unknown. */
  readonly mtus?: readonly number[];
  /** The number of padding bytes, used to test whether large datagrams arrive. */
  readonly padding?: number;
  /** The error message if the sender cannot write its ledger. */
  readonly unstored?: string | undefined;
  /** Whether the sender's state disk is full. */
  readonly diskFull?: boolean;
  /** Whether the sender asks to be held, because its state disk refuses writes. */
  readonly unwritable?: boolean;
  /** Whether the sender cannot write its ledger, and has suspended I/O or no working service. */
  readonly servesNothing?: boolean;
  /** Whether the sender has been asked to leave but cannot do so yet. */
  readonly toLeave?: boolean;
  /** Whether the sender feeds its BMC timer. */
  readonly feedsBmc?: boolean;
  /** The sender's `unfedLimit` (fencing/bmc-watchdog.ts). Present only if it runs with fast_failover. */
  readonly unfedLimit?: number | undefined;
  /** Whether the cluster has a witness that the sender does not reach. */
  readonly lacksWitness?: boolean;
  /** Whether the sender was recorded as off in this boot, and is halting its services. */
  readonly contained?: boolean;
  /** Set if the sender has left and has taken its DRBD resources down. */
  readonly disksDown?: { readonly except: readonly string[] } | undefined;
  /** The sender's Picket version. */
  readonly version?: string;
  /** The commit of the sender's build, if it is known. */
  readonly commit?: string;
  /** See abilities.ts. */
  readonly abilities?: readonly number[];
  /** The sender's wall clock, in ms since 1970. */
  readonly wall?: number;
  /** The peers whose TCP port the sender cannot reach although heartbeats pass. */
  readonly blocked?: readonly BlockedLink[];
  /** The sender's firewall while there is a network fault; see Opening in conditions/firewall.ts. */
  readonly firewall?: string;
  /** Present only in a cluster of two nodes. */
  readonly race?: RaceTerms | undefined;
}

/** The sender's settings for the two-node fence race. See cluster/fencing/race-terms.ts. */
export interface RaceTerms {
  readonly keepalive: number;
  readonly warntime: number;
  readonly deadtime: number;
  readonly fastDeath: boolean;
  readonly fenceDelay: number | 'auto';
  readonly asksPings: boolean;
  /** Whether the sender may fence its peer without the vote of a witness. */
  readonly twoNode: boolean;
}

export interface BlockedLink {
  readonly node: NodeId;
  readonly link: number;
  readonly result: Blocked;
  /** The entry is about the UDP port, on which only some heartbeats pass. */
  readonly udp: boolean;
}

/** Acknowledges the last heartbeat received on this link from one incarnation of a node. */
export interface Echo {
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly sequence: number;
  /** Whether the sender considers this link up in both directions. */
  readonly up?: boolean;
  /** Microseconds between receiving the heartbeat and sending this echo. */
  readonly keptUs?: number;
  /** The sequence number of the last padded heartbeat received. */
  readonly padded?: number;
  /** A bit mask of the links on which the sender receives that node's heartbeats. */
  readonly heardOn?: number;
  /**
   * The cluster has recorded that incarnation as off, or another one in the same boot. `earlier` covers both,
   * but the sender has rebooted or left since it took over, so its record may be outdated.
   * `idle` and `earlier-idle` follow a fence by timeout or a storage fence, which a host may survive without its services.
   */
  readonly off?: 'incarnation' | 'boot' | 'earlier' | 'idle' | 'earlier-idle';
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
