/**
 * State machine of a peer, as this node sees it.
 *
 * | state   | meaning                                     | transitions                                       |
 * | ------- | ------------------------------------------- | ------------------------------------------------- |
 * | unknown | no two-way contact since startup            | heard -> up                                       |
 * | up      | its heartbeats arrive and echo ours         | silent for warntime -> late; left -> left         |
 * | late    | no heartbeat on any link for warntime       | heard -> up; silent for deadtime -> dead; left    |
 * | dead    | no heartbeat on any link for deadtime       | heard -> up; left                                 |
 * | left    | left cleanly, so no heartbeats are expected | heard (a new incarnation, or joining again) -> up |
 */
export type PeerState = 'unknown' | 'up' | 'late' | 'dead' | 'left';
export type PeerEvent = 'heard' | 'silent-warntime' | 'silent-deadtime' | 'left';

const TABLE: Readonly<Record<PeerState, Readonly<Partial<Record<PeerEvent, PeerState>>>>> = {
  unknown: { heard: 'up', left: 'left' },
  up: { 'silent-warntime': 'late', 'silent-deadtime': 'dead', left: 'left' },
  late: { heard: 'up', 'silent-deadtime': 'dead', left: 'left' },
  dead: { heard: 'up', left: 'left' },
  left: { heard: 'up' },
};

/** The number of keepalives that a healthy node may miss through delay or packet loss. */
export const MISSED_KEEPALIVES = 2;
/** A heartbeat is overdue after this many keepalives. */
export const OVERDUE = 1.5;

/** Returns the next state. An event that does not apply leaves the state unchanged. */
export function nextPeerState(state: PeerState, event: PeerEvent): PeerState {
  return TABLE[state][event] ?? state;
}

/** Whether heartbeats pass in both directions, or did so less than a deadtime ago. */
export function isHeard(state: PeerState | undefined): boolean {
  return state === 'up' || state === 'late';
}

/** The peer's incarnation if the peer is up or late. */
export function heardAs<T>(
  peer: { readonly state: PeerState; readonly incarnation: T } | undefined,
): T | undefined {
  return isHeard(peer?.state) ? peer?.incarnation : undefined;
}
