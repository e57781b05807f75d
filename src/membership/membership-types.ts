/** Configuration and dependencies of membership, and the delegate through which it asks its node. */
import type { HeartbeatConfig } from '#src/config/model.ts';
import type { Host, Kernel, Log } from '#src/host/ports.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import type { decodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import type { createSealer } from '#src/wire/seal.ts';
import type { AgreementHost } from './agreement.ts';
import type { PeerChange } from './detector.ts';
import type { DurableState, LedgerStore } from './ledger-store.ts';
import type { Votes } from './quorum.ts';
import type { HeartbeatLink, Member, NodeId } from './types.ts';

export interface MembershipConfig
  extends Pick<HeartbeatConfig, 'keepalive' | 'warntime' | 'deadtime' | 'initdead' | 'restartHold'> {
  readonly cluster: string;
  readonly fastDeath?: boolean;
  readonly links: readonly HeartbeatLink[];
  readonly votes: Votes;
  readonly startupFencing: boolean;
  readonly configVersion: number;
}

export interface MembershipDelegate
  extends Pick<
    AgreementHost,
    'report' | 'proposing' | 'merge' | 'viewActive' | 'viewEnded' | 'ledgerStored'
  > {
  /** The witness has promised its vote to the view that this node would propose now. */
  votePromised?(): boolean;
  /** Whether the active view has quorum, so that a view formed now can record who is lost. Default: true. */
  quorate?(): boolean;
  /** This daemon came back so soon that nobody can have gone on without its node; see cluster/life-sign.ts. */
  resumes?(): boolean;
  /** Answers requests that are not about agreement. Must not reject. */
  handle(from: Member, request: Request): Promise<Reply>;
  peerChanged(change: PeerChange): void;
  /** A peer's heartbeats announce another state than before: it leaves, it stays after all ... */
  peerSaysAgain(peer: NodeId): void;
  /** This node is to leave, and can't yet. */
  toLeave?(): boolean;
  feedsBmc?(): boolean;
  /** This node doubts itself, see StallCheck: nothing that is queued may be begun. */
  doubting?(): void;
  /** Whether a peer must not learn that it is heard. */
  unanswered?(peer: Member): boolean;
  /** Why a peer must not be a member now (it is being fenced, or is to be). `led`: why not to follow its proposals. */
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
    /** Absent where the links' carriers can't be read. */
    readonly kernel?: Pick<Kernel, 'carrier' | 'mtu'>;
  };
  readonly log: Log;
}
