/** Selects the candidates for the next view: this node and every peer that is alive, reachable and not barred. */
import type { Millis } from '#src/base/ports.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { Agreement } from './agreement.ts';
import { sameIncarnation } from './epoch.ts';
import { committedLedger, nodeRecord } from './ledger.ts';
import type { PeerView } from './peer-view.ts';
import type { Inability } from './requests.ts';
import type { Incarnation, Member, NodeId } from './types.ts';

export interface AdmissionDeps {
  readonly self: Member;
  readonly keepalive: Millis;
  readonly warntime: Millis;
  readonly deadtime: Millis;
  readonly initdead: Millis;
  readonly agreement: () => Agreement;
  /** The incarnation at the other end of the open session. */
  readonly session: (peer: NodeId) => Incarnation | undefined;
  /** Returns the reason if a peer is currently barred from membership. */
  readonly barred: (peer: Member) => string | undefined;
  /** The state announced in the peer's last heartbeat. */
  readonly reportedState: (peer: NodeId) => Heartbeat['state'] | undefined;
  /** Whether the peer's daemon has started, but has not probed its services yet. */
  readonly isStarting: (peer: NodeId) => boolean;
  /** Whether the cluster is waiting for the peer's daemon to restart. */
  readonly held: (peer: NodeId) => boolean;
  /** See Detector.steadySince. */
  readonly steadySince: (peer: NodeId) => Millis;
}

export interface Admission {
  /** The possible members of the next view, including this node, sorted by ID. */
  eligible(peers: readonly PeerView[], now: Millis): readonly Member[];
  /**
   * Whether a peer that is not a member could become one, if it is not barred. Like a member, it has a deadtime to open
   * its session.
   */
  couldJoin(peer: PeerView | undefined, now: Millis): boolean;
  /**
   * Whether this incarnation has left the cluster. It can rejoin after a daemon restart, or by announcing that it is
   * still a member. The latter happens if it canceled its departure while the other nodes were recording it, because
   * they cannot notify it. The announcement is ignored while the incarnation is still in the view, because a view
   * without it must form first.
   */
  hasLeft(member: Member): boolean;
  /** Records that a peer cannot take requests, because its session closed, or it has just started or returned. */
  waits(peer: NodeId, now: Millis): void;
  /**
   * Records that a live peer failed a request. It is excluded a deadtime after its first failed request (gray failure).
   * If a stall or a closed session interrupted that request, the deadtime starts at the interruption.
   */
  unable(peer: NodeId, askedAt: Millis, why: Inability, now: Millis): void;
  /** Records a refusal, which is still a response. A node barred for minutes must not treat it as a gray failure. */
  answered(peer: NodeId): void;
  /** Records a proposal, which the peer has stored before sending it. That ends an exclusion for a failed disk. */
  proposed(peer: NodeId): void;
  /** Clears the failure after the peer has done its part, restarted its daemon, or returned from the dead state. */
  able(peer: NodeId): void;
}

/** How long a failing peer is excluded. A peer that must not be fenced then gets another chance. */
const FORGIVE_AFTER_MS = 60_000;

/** The requests that a peer has failed since it last succeeded. */
interface Failures {
  readonly since: Millis;
  readonly latest: Millis;
  readonly why: Inability;
}

export function createAdmission(deps: AdmissionDeps): Admission {
  const waitingSince = new Map<NodeId, Millis>();
  const unable = new Map<NodeId, Failures>();

  /** Returns the peer's entry in the next view, or undefined if it is not eligible. */
  function memberFor(peer: PeerView, now: Millis): Member | undefined {
    if (peer.incarnation === undefined || (peer.state !== 'up' && peer.state !== 'late')) return undefined;
    const member = { id: peer.id, incarnation: peer.incarnation };
    const inView = deps.agreement().view?.members.find((other) => other.id === peer.id);
    if (inView === undefined && peer.state === 'late') return undefined;
    if (hasLeft(member) || deps.barred(member) !== undefined || isUnable(peer.id, now)) return undefined;
    if (cannotStore(peer)) return undefined;
    const isSame = sameIncarnation(inView?.incarnation, member.incarnation);
    const open = sameIncarnation(deps.session(peer.id), member.incarnation);
    if (open && (isSame || peer.heartbeat?.ready === true)) return member;
    if (inView === undefined) return undefined;
    // A member keeps its place in the view while its daemon restarts. It also keeps its place if it reports a state
    // that only a newer version knows, because it is evidently alive.
    if (deps.held(peer.id) || (!isSame && peer.heartbeat?.state === 'unknown')) return inView;
    // A member without a session is treated as dead after a deadtime (gray failure). A member whose daemon has
    // restarted keeps its place until it can report its services.
    const timeout = isSame ? deps.deadtime : deps.initdead;
    const since = waitingSince.get(peer.id) ?? now;
    return now - since < timeout ? inView : undefined;
  }

  /** A node with suspended I/O is offered views until it is lost, which gives its link time to recover. */
  function cannotStore({ id, heartbeat }: PeerView): boolean {
    if (heartbeat?.unwritable === true) return true;
    return heartbeat?.servesNothing === true && nodeRecord(deps.agreement().ledger, id).standing === 'lost';
  }

  function isUnable(peer: NodeId, now: Millis): boolean {
    const failures = unable.get(peer);
    if (failures === undefined) return false;
    const { since } = failures;
    return hasPersisted(failures) && now - since >= deps.deadtime && now - since < FORGIVE_AFTER_MS;
  }

  /** Interrupted requests are no evidence against a peer unless this node has repeated them for a deadtime. */
  function hasPersisted({ since, latest, why }: Failures): boolean {
    return why === 'disk' || latest - since >= deps.deadtime - deps.keepalive;
  }

  function hasLeft(member: Member): boolean {
    const agreement = deps.agreement();
    // A view without the node would keep it from storing its own departure, so the coordinator waits for the commit.
    const record = nodeRecord(
      agreement.isCoordinator ? committedLedger(agreement) : agreement.ledger,
      member.id,
    );
    const left = record.standing === 'left' && sameIncarnation(record.incarnation, member.incarnation);
    const isMember = deps.agreement().view?.members.some(({ id }) => id === member.id) === true;
    return left && (isMember || deps.reportedState(member.id) !== 'member');
  }

  return {
    eligible(peers, now) {
      const others = peers.flatMap((peer) => memberFor(peer, now) ?? []);
      return [deps.self, ...others].sort((a, b) => a.id - b.id);
    },
    couldJoin(peer, now) {
      if (peer === undefined) return false;
      const { id, incarnation, state, heartbeat, silentFor = Infinity } = peer;
      if (incarnation === undefined || state !== 'up' || heartbeat?.ready !== true || isUnable(id, now))
        return false;
      if (cannotStore(peer) || hasLeft({ id, incarnation })) return false;
      if (sameIncarnation(deps.session(id), incarnation)) return true;
      return silentFor < deps.warntime && now - (waitingSince.get(id) ?? -Infinity) < deps.deadtime;
    },
    hasLeft,
    waits: (peer, now) => void waitingSince.set(peer, now),
    unable(peer, askedAt, why, latest) {
      // A new daemon cannot reply for its predecessor. It has initdead to become ready.
      if (deps.isStarting(peer)) return;
      const known = unable.get(peer);
      const since = Math.max(askedAt, waitingSince.get(peer) ?? askedAt, deps.steadySince(peer));
      const isUnrelated =
        known !== undefined &&
        !hasPersisted(known) &&
        askedAt - known.latest > deps.deadtime + deps.keepalive;
      if (known === undefined || isUnrelated || askedAt - known.since >= FORGIVE_AFTER_MS)
        unable.set(peer, { since, latest, why });
      else unable.set(peer, { since: known.since, latest, why: why === 'disk' ? why : known.why });
    },
    answered(peer) {
      if (unable.get(peer)?.why === 'silent') unable.delete(peer);
    },
    proposed(peer) {
      const isExcluded = deps.agreement().activeView?.members.every(({ id }) => id !== peer) === true;
      if (isExcluded && unable.get(peer)?.why === 'disk') unable.delete(peer);
    },
    able: (peer) => void unable.delete(peer),
  };
}
