/**
 * Tracks which peers are restarting their daemon and how long the cluster waits for them.
 *
 * This waiting period is called a hold. It starts when a daemon first announces its restart, and normally ends when
 * the new daemon becomes a member. It times out `restart_hold` after the announcement or, once the new daemon has sent
 * a heartbeat, `initdead` after that heartbeat, because probing services can be slow.
 *
 * A hold also ends if the host stops responding for a deadtime. A running host without a daemon still reports that the
 * port is closed, whereas a host without power does not. A firewall may drop those reports, so this rule applies only
 * after the first one has arrived.
 */
import type { Millis } from '#src/base/ports.ts';
import { sameIncarnation } from './epoch.ts';
import type { Incarnation, Member, NodeId } from './types.ts';

export interface Hold {
  /** The start, in monotonic ms. */
  readonly since: Millis;
  /** The deadline, in monotonic ms. */
  readonly until: Millis;
}

export interface Holds {
  /** Starts a hold for an incarnation that announces a restart. Returns undefined if it has already had one. */
  begin(peer: Member, at: Millis): Hold | undefined;
  /** Records a heartbeat from an incarnation. `isMember` is true if it is in a view. */
  heard(peer: Member, isMember: boolean, at: Millis): void;
  /**
   * Records a sign of life from the peer's host: a closed-port report or a heartbeat from `speaker`. Returns when that
   * evidence expires, or undefined if the peer has no hold or `speaker` is the exiting incarnation.
   */
  signs(peer: NodeId, at: Millis, speaker?: Incarnation): Millis | undefined;
  /** The peer's current hold, if any. */
  of(peer: NodeId, now: Millis): Hold | undefined;
}

interface State extends Hold {
  readonly incarnation: Incarnation;
  readonly returned: Incarnation | undefined;
  /** When the hold ends unless the host shows another sign of life. Infinity before the first sign. */
  readonly silentAt: Millis;
}

export function createHolds(
  timing: Readonly<Record<'restartHold' | 'initdead' | 'deadtime', Millis>>,
): Holds {
  const states = new Map<NodeId, State>();

  function of(peer: NodeId, now: Millis): State | undefined {
    const state = states.get(peer);
    return state !== undefined && now < Math.min(state.until, state.silentAt) ? state : undefined;
  }

  return {
    begin({ id, incarnation }, at) {
      if (timing.restartHold <= 0 || sameIncarnation(states.get(id)?.incarnation, incarnation))
        return undefined;
      const hold = { since: at, until: at + timing.restartHold };
      states.set(id, { ...hold, incarnation, returned: undefined, silentAt: Infinity });
      return hold;
    },
    signs(peer, at, speaker) {
      const state = of(peer, at);
      if (state === undefined || sameIncarnation(state.incarnation, speaker)) return undefined;
      const silentAt = at + timing.deadtime;
      states.set(peer, { ...state, silentAt });
      return Math.min(silentAt, state.until);
    },
    heard({ id, incarnation }, isMember, at) {
      const state = of(id, at);
      if (state === undefined || sameIncarnation(state.incarnation, incarnation)) return;
      if (isMember) states.set(id, { ...state, until: at });
      else if (!sameIncarnation(state.returned, incarnation))
        states.set(id, { ...state, returned: incarnation, until: at + timing.initdead });
    },
    of,
  };
}
