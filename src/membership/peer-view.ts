/** A peer as this node sees it now. */
import type { Millis } from '#src/host/ports.ts';
import type { Ability, Echo, Heartbeat } from '#src/wire/types.ts';
import type { PeerState } from './peer-machine.ts';
import type { Incarnation, NodeId } from './types.ts';

export type RefusedFor =
  /** Its key file or its cluster name is another one; which, can't be told. */
  | 'wrong-key'
  /** Sealed with a key that this node does not have. */
  | 'other-key'
  /** Sealed with a key that this node has, for a cluster of another name. */
  | 'other-name'
  | 'later-version';

export interface PeerView {
  readonly id: NodeId;
  readonly state: PeerState;
  /** Current incarnation; undefined while none has been accepted. */
  readonly incarnation: Incarnation | undefined;
  /** Last accepted heartbeat. */
  readonly heartbeat: Heartbeat | undefined;
  /** ms since the peer was last heard on any link; undefined when never. */
  readonly silentFor: Millis | undefined;
  /** ms since this node sent the last heartbeat that the peer is known to have heard; undefined when there is none. */
  readonly unheardFor: Millis | undefined;
  /** A new daemon of the peer is heard that has not heard this node. */
  readonly restarted?: true;
  /** ms since the peer's kernel last answered that nothing listens there; undefined when it never did. */
  readonly refusedFor?: Millis | undefined;
  /** ms since one of the peer's addresses sent a datagram that this node can't read; absent when none did. */
  readonly unreadFor?: Millis;
  /** Why the last such datagram was refused. */
  readonly unreadAs?: RefusedFor;
  /** The last time that the peer stood still for longer than warntime; absent when it did not since it began. */
  readonly stoodStill?: StoodStill;
  readonly links: readonly LinkView[];
}

export interface StoodStill {
  readonly for: Millis;
  /** ms since then. */
  readonly ago: Millis;
}

export interface LinkView {
  readonly up: boolean;
  readonly silentFor: Millis | undefined;
  readonly reason: string;
  /** The peer's heartbeats arrive here, but ours do not arrive there. */
  readonly half?: boolean;
  /** Our heartbeats arrive there, as the peer says on another link, but its heartbeats do not arrive here. */
  readonly deaf?: boolean;
  /** Longest packet that reaches the peer, bytes, where longer ones get lost; 0: only heartbeats arrive. */
  readonly longest?: number;
  /** Echoes in the peer's last heartbeat on this link. */
  readonly claims?: readonly Echo[];
}

export function hasAbility(peer: PeerView | undefined, ability: Ability): boolean {
  return peer?.heartbeat?.abilities?.includes(ability) === true;
}
