/** A peer as this node sees it now. */
import type { Millis } from '#src/base/ports.ts';
import type { Echo, Heartbeat } from '#src/wire/types.ts';
import type { PeerState } from './peer-machine.ts';
import type { Incarnation, NodeId } from './types.ts';

export type RefusedFor =
  /** Either the key file or the cluster name differs. The two cases cannot be distinguished. */
  | 'wrong-key'
  /** Encrypted with a key that this node does not have. */
  | 'other-key'
  /** Encrypted with a key that this node has, but for a different cluster name. */
  | 'other-name'
  | 'later-version';

export interface PeerView {
  readonly id: NodeId;
  readonly state: PeerState;
  /** Current incarnation; undefined while none has been accepted. */
  readonly incarnation: Incarnation | undefined;
  /** Last accepted heartbeat. */
  readonly heartbeat: Heartbeat | undefined;
  /** Milliseconds since the last heartbeat on any link, if there was one. */
  readonly silentFor: Millis | undefined;
  /** Milliseconds since this node sent the last heartbeat that the peer has echoed, if any. */
  readonly unheardFor: Millis | undefined;
  /** A new daemon on the peer is sending heartbeats but has not received ours. */
  readonly restarted?: true;
  /** Milliseconds since the peer's kernel last reported a closed port, if it ever did. */
  readonly refusedFor?: Millis | undefined;
  /** Milliseconds since the last unreadable datagram from one of the peer's addresses, if any. */
  readonly unreadFor?: Millis;
  /** Why the last unreadable datagram was rejected. */
  readonly unreadAs?: RefusedFor;
  /** The peer's last stall longer than warntime since its daemon started, if any. */
  readonly lastStall?: Stall;
  readonly links: readonly LinkView[];
}

export interface Stall {
  readonly for: Millis;
  /** Milliseconds since the stall. */
  readonly ago: Millis;
}

export interface LinkView {
  readonly up: boolean;
  readonly silentFor: Millis | undefined;
  readonly reason: string;
  /** The peer's heartbeats arrive here, but ours do not arrive there. */
  readonly half?: boolean;
  /** The peer reports over another link that our heartbeats arrive, but its heartbeats do not arrive here. */
  readonly deaf?: boolean;
  /** If large packets are dropped, the largest size that arrives, in bytes. 0 means that only heartbeats arrive. */
  readonly longest?: number;
  /** Echoes in the peer's last heartbeat on this link. */
  readonly claims?: readonly Echo[];
}
