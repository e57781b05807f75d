/**
 * Announces this daemon's restart, and holds requests to a restarting peer until it returns. The peer's services keep
 * running during the restart, so no decisions are made about them.
 */
import { type Clock, type Log, type Millis, pause } from '#src/base/ports.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import type { SessionPool } from '#src/wire/session-pool.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { Detector } from './detector.ts';
import { sameIncarnation } from './epoch.ts';
import { createHolds, type Hold } from './holds.ts';
import type { MembershipConfig } from './membership-types.ts';
import type { Incarnation, Member, NodeId } from './types.ts';

export interface RestartingDeps {
  readonly config: Pick<MembershipConfig, 'votes' | 'keepalive' | 'deadtime' | 'initdead' | 'restartHold'>;
  readonly detector: Detector;
  readonly sessions: Pick<SessionPool, 'openTo' | 'request'>;
  /** Sends a heartbeat to all peers now. */
  readonly sendNow: () => void;
  /** Returns the reason if the peer is barred from membership. The cluster does not wait for such a peer to restart. */
  readonly barred: (peer: Member) => string | undefined;
  /** A view is active here. */
  readonly active: () => boolean;
  /** Called when a hold starts for that peer. */
  readonly began: (peer: NodeId) => void;
  readonly clock: Clock;
  readonly log: Log;
}

export interface Restarting {
  /** Announces the restart on all links and sessions. Resolves when all connected peers acknowledge it or time out. */
  announce(): Promise<void>;
  /** Processes an accepted heartbeat. */
  heard(heartbeat: Heartbeat): void;
  /** The peer's kernel reported that the port is closed. */
  refused(peer: NodeId): void;
  /** A peer announces its restart on its session. */
  announced(peer: Member): void;
  /** The hold of a peer that is restarting its daemon, if any. */
  held(peer: NodeId): Hold | undefined;
  /** Sends a request. Requests that change the ledger or a service wait until a restarting peer is back. */
  ask(to: Member, body: Request, timeout: Millis): Promise<Reply>;
}

const ANNOUNCE_TIMEOUT_MS = 1_000;
/** The number of heartbeats that announce the restart, in case some are lost. */
const BEATS = 3;
const BEAT_GAP_MS = 20;

export function createRestarting(deps: RestartingDeps): Restarting {
  const { config, detector, sessions, clock } = deps;
  const holds = createHolds(config);

  /** Starts a hold, at most once per incarnation. The restarting member stays in the view for restart_hold. */
  function beginHold(member: Member): void {
    const now = clock.now();
    if (!sameIncarnation(detector.peer(member.id, now)?.incarnation, member.incarnation)) return;
    const hold = holds.begin(member, now);
    if (hold === undefined) return;
    deps.log.info({ peer: member.id }, 'a peer is restarting its daemon; its services keep running');
    detector.hold(member.id, hold.until);
    deps.began(member.id);
  }

  /** Records a sign of life from the peer's host. A restarting peer is not declared dead while these arrive. */
  function recordSignOfLife(peer: NodeId, speaker?: Incarnation): void {
    const until = holds.signs(peer, clock.now(), speaker);
    if (until !== undefined) detector.hold(peer, until);
  }

  function held(id: NodeId): Hold | undefined {
    const now = clock.now();
    const hold = holds.of(id, now);
    const incarnation = hold && detector.peer(id, now)?.incarnation;
    return incarnation !== undefined && deps.barred({ id, incarnation }) !== undefined ? undefined : hold;
  }

  function isAwaited({ id, incarnation }: Member): boolean {
    if (held(id) === undefined || !deps.active()) return false;
    return sameIncarnation(detector.peer(id, clock.now())?.incarnation, incarnation);
  }

  async function later(to: Member, body: Request, timeout: Millis): Promise<Reply> {
    while (isAwaited(to)) await pause(clock, config.keepalive);
    return sessions.request(to, body, timeout);
  }

  return {
    async announce() {
      const notifications = config.votes.nodes.map(async ({ id }) => {
        const incarnation = sessions.openTo(id);
        if (incarnation === undefined) return;
        await sessions
          .request({ id, incarnation }, { type: 'restarting' }, ANNOUNCE_TIMEOUT_MS)
          .catch(() => undefined);
      });
      for (let heartbeat = 0; heartbeat < BEATS; heartbeat++) {
        deps.sendNow();
        await pause(clock, BEAT_GAP_MS);
      }
      await Promise.all(notifications);
    },
    heard(heartbeat) {
      const peer = { id: heartbeat.sender, incarnation: heartbeat.incarnation };
      recordSignOfLife(peer.id, peer.incarnation);
      holds.heard(peer, heartbeat.state === 'member', clock.now());
      if (heartbeat.state === 'restarting') beginHold(peer);
    },
    refused: (peer) => recordSignOfLife(peer),
    announced: beginHold,
    held,
    ask(to, body, timeout) {
      const waits = body.type === 'replicate' || body.type === 'perform';
      return waits && isAwaited(to) ? later(to, body, timeout) : sessions.request(to, body, timeout);
    },
  };
}
