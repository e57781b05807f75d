/**
 * An echo acknowledges a heartbeat that this node has received. This node stops echoing the heartbeats of a lost node
 * that is fenced by its own watchdog. That node then loses its majority and stops feeding the watchdog, and the other
 * nodes can calculate from their last echo when it must have been reset.
 */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { Echo } from '#src/wire/types.ts';
import type { Detector } from './detector.ts';
import type { MembershipDelegate } from './membership-types.ts';
import type { NodeId } from './types.ts';

export interface Echoing {
  echoes(link: number, now: Millis): readonly Echo[];
  /** Records a grant to the peer's keeper, which extends its lease as an echo does. */
  granted(peer: NodeId, boot: string): void;
  /**
   * Milliseconds since this node received the last heartbeat that it has echoed, or is about to echo, for that boot of
   * the peer. The result is capped at this daemon's uptime, because any echo from a previous daemon is older than that.
   * The grants of this host's keeper count too.
   */
  silence(peer: NodeId, boot: string): Millis;
}

export function createEchoing(
  detector: Detector,
  delegate: Pick<MembershipDelegate, 'unanswered' | 'recordedOff' | 'keeperGrantedAt'>,
  clock: Clock,
): Echoing {
  const began = clock.now();
  /** The arrival time of the last echoed heartbeat, per node and boot. An echo is valid for only one boot. */
  const lastEchoed = new Map<string, Millis>();

  function echoes(link: number, now: Millis): readonly Echo[] {
    return detector
      .echoes(link, now)
      .filter(({ node, incarnation }) => !delegate.unanswered({ id: node, incarnation }));
  }

  return {
    echoes(link, now) {
      const outgoing = echoes(link, now);
      for (const echo of outgoing) {
        const key = keyOf(echo.node, echo.incarnation.boot);
        lastEchoed.set(key, Math.max(lastEchoed.get(key) ?? began, arrivalTime(echo, now)));
      }
      return outgoing.map((echo) => {
        const off = delegate.recordedOff({ id: echo.node, incarnation: echo.incarnation });
        return off === undefined ? echo : { ...echo, off };
      });
    },
    granted: (peer, boot) => void lastEchoed.set(keyOf(peer, boot), clock.now()),
    silence(peer, boot) {
      const now = clock.now();
      // Heartbeats that have already arrived will be echoed in our next heartbeat.
      const links = detector.peer(peer, now)?.links ?? [];
      const due = links
        .flatMap((_, link) => echoes(link, now))
        .filter(({ node, incarnation }) => node === peer && incarnation.boot === boot)
        .map((echo) => arrivalTime(echo, now));
      const kept = delegate.keeperGrantedAt(peer);
      return now - Math.max(began, kept, lastEchoed.get(keyOf(peer, boot)) ?? began, ...due);
    },
  };
}

function keyOf(node: NodeId, boot: string): string {
  return `${node} ${boot}`;
}

function arrivalTime({ keptUs }: Echo, now: Millis): Millis {
  return now - (keptUs ?? 0) / 1000;
}
