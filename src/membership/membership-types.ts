/** The configuration and dependencies of membership, and the delegate through which it calls the node. */
import type { Host, HostNetwork, Log, Millis } from '#src/base/ports.ts';
import type { HeartbeatConfig } from '#src/config/model.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import type { decodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import type { createSealer } from '#src/wire/seal.ts';
import type { Echo, Heartbeat } from '#src/wire/types.ts';
import type { AgreementHost } from './agreement.ts';
import type { PeerChange } from './detector.ts';
import type { DurableState, LedgerStore } from './ledger-store.ts';
import type { Votes } from './quorum.ts';
import type { HeartbeatLink, Member, NodeId } from './types.ts';

export interface MembershipConfig
  extends Pick<HeartbeatConfig, 'keepalive' | 'warntime' | 'deadtime' | 'initdead' | 'restartHold'> {
  readonly cluster: string;
  /** Provides node names for messages. The default form is `node 2`. */
  readonly nodeName?: (id: NodeId) => string;
  readonly fastDeath?: boolean;
  /** See Heartbeat. */
  readonly unfedLimit?: number;
  readonly links: readonly HeartbeatLink[];
  readonly votes: Votes;
  readonly startupFencing: boolean;
  readonly configVersion: number;
}

export interface MembershipDelegate
  extends Pick<
    AgreementHost,
    'report' | 'proposing' | 'merge' | 'viewStored' | 'viewActive' | 'viewEnded' | 'ledgerStored'
  > {
  /** The witness has promised its vote to the view that this node would propose now. */
  votePromised(): boolean;
  /** An operator has requested the peer's fence, so the first view need not wait for the peer. */
  isToBeFenced(peer: NodeId): boolean;
  /** Whether the active view was formed with quorum and still has it, so that a new one can record lost nodes. */
  quorate(): boolean;
  /** The daemon restarted so quickly that no peer can have continued without this node. See cluster/fencing/life-sign.ts. */
  resumes(): boolean;
  /** Handles requests other than agreement messages. Must not reject. */
  handle(from: Member, request: Request): Promise<Reply>;
  peerChanged(change: PeerChange): void;
  /** The state in a peer's heartbeats has changed, for example to leaving or back to member. */
  peerAnnouncementChanged(peer: NodeId): void;
  /** Whether this node has been asked to leave but cannot do so yet. */
  toLeave(): boolean;
  /** Whether storage on this node is waiting for a peer to be fenced. */
  awaitsFence(): boolean;
  /** Whether a replicated disk hangs. Its services can then be restored only by a fence of this node. */
  hasStalledDisk(): boolean;
  /** See cluster/fencing/futile-hold.ts. */
  servesNothing(): boolean;
  canReplace(held: NodeId): boolean;
  awaitsStart(): boolean;
  disksDown(): Heartbeat['disksDown'];
  feedsBmc(): boolean;
  lacksWitness(): boolean;
  /** The votes as this node counts them now, which can differ from the configured ones. */
  votes(): Votes;
  /** False if a vote from the witness is not enough to fence the nodes that are missing at startup. */
  mayFenceAtStartUp(): boolean;
  /** See Heartbeat.race. */
  raceTerms(): Heartbeat['race'];
  /** This node has stalled (see StallCheck), so queued operations must not start. */
  doubting(): void;
  /** See Echo.off. */
  recordedOff(peer: Member): Echo['off'];
  /** Called with each accepted heartbeat. */
  heard(heartbeat: Heartbeat): void;
  /** Whether the keeper of that boot may renew its lease. See lease-grants.ts. */
  grantsLease(peer: Member): boolean;
  /** Whether the ledger shows that boot as running, with no fence in progress. */
  isRecordedAlive(peer: Member): boolean;
  /** When this host's keeper last granted the peer a lease. */
  keeperGrantedAt(peer: NodeId): Millis;
  /** See LeaseGrantsDeps. */
  hasPeerKeys(keeper: NodeId): boolean;
  /** Whether echoes must be withheld from a peer. */
  unanswered(peer: Member): boolean;
  /**
   * Returns the reason if a peer is barred from membership because it is yet to be fenced. With `as` set to `led`,
   * returns the reason if this node rejects the peer's proposals.
   */
  barred(peer: Member, as?: 'led'): string | undefined;
}

export interface MembershipDeps {
  readonly self: Member;
  readonly config: MembershipConfig;
  readonly keys: ClusterKeys;
  /** Default: createSealer. */
  readonly makeSealer?: typeof createSealer;
  readonly readHeartbeat?: typeof decodeHeartbeat;
  readonly store: LedgerStore;
  readonly initial: DurableState;
  readonly delegate: MembershipDelegate;
  readonly ports: Pick<Host, 'clock' | 'random' | 'datagrams' | 'sessions'> & {
    /** Absent if link carrier states cannot be read. */
    readonly network?: HostNetwork;
  };
  readonly log: Log;
}
