/**
 * The failure detector, which decides from heartbeats alone which peers are alive.
 *
 * The detector has no timers or sockets. The caller passes in heartbeats with their arrival times, calls `check` at the
 * time given by `nextCheck`, and acts on the changes. A link is up only if it works in both directions: the peer's
 * heartbeats arrive, and their echoes show that ours arrive too.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Echo, Heartbeat } from '#src/wire/types.ts';
import { type Candidate, candidateHeardAt, hearCandidate } from './candidate.ts';
import { compareIncarnations, sameIncarnation } from './epoch.ts';
import { createTimings, type Timings } from './link-timing.ts';
import { isRefused, type Link, latest, newLinks, wasHeard } from './peer-links.ts';
import { isHeard, nextPeerState, type PeerState } from './peer-machine.ts';
import type { LinkView, PeerView } from './peer-view.ts';
import type { Incarnation, NodeId } from './types.ts';

export interface DetectorTiming {
  readonly keepalive: Millis;
  readonly warntime: Millis;
  readonly deadtime: Millis;
  /** A peer whose kernel refuses our heartbeats on every link is dead after warntime. */
  readonly fastDeath?: boolean;
}

export interface PeerChange {
  readonly id: NodeId;
  readonly from: PeerState;
  readonly to: PeerState;
  readonly renewed: boolean;
  /** Set with `renewed` if the previous daemon announced its restart or left the cluster. */
  readonly planned?: true;
  readonly silentFor: Millis;
  /** Set if the peer's heartbeats arrive but ours do not reach it: how long it has received nothing from this node. */
  readonly deafFor?: Millis;
  /** On every working link, the peer's kernel reported that no daemon is listening. */
  readonly refused?: true;
  /** Why the peer was declared dead before the deadtime. */
  readonly evidence?: string;
}

/** The result of processing a heartbeat. `greet` requests an immediate reply, which speeds up peer discovery. */
export interface HeardResult {
  readonly verdict: 'accepted' | 'replayed' | 'stale-incarnation' | 'unknown-sender' | 'unproven';
  readonly change: PeerChange | undefined;
  readonly greet: boolean;
  /** The peer's announced state has changed, for example to leaving or back to member. */
  readonly announcementChanged: boolean;
}

interface Peer {
  readonly id: NodeId;
  state: PeerState;
  incarnation: Incarnation | undefined;
  heartbeat: Heartbeat | undefined;
  readonly retired: Incarnation[];
  candidate: Candidate | undefined;
  links: Link[];
  /** The peer reported a stall, so missing heartbeats are tolerated until this time. */
  excusedUntil: Millis;
  lastStall: { readonly for: Millis; readonly at: Millis } | undefined;
  /** When heartbeats last resumed after a gap on all links. */
  resumedAt: Millis;
  /** The peer is restarting its daemon and is not declared dead before this time. */
  heldUntil: Millis;
  /** When `check` can next change the state. Infinity if that requires a heartbeat; undefined if not computed yet. */
  due: Millis | undefined;
}

/** The number of previous incarnations kept per peer to detect replays. */
const RETIRED_LIMIT = 64;
/** The number of send times that are kept, to look up when an echoed heartbeat was sent. */
const SENT_LIMIT = 1024;
/** The maximum of the 32-bit field. No round trip is measured after more than an hour without a heartbeat. */
const MAX_KEPT_US = 2 ** 32 - 1;

export class Detector {
  readonly #self: { readonly id: NodeId; readonly incarnation: Incarnation };
  readonly #timing: DetectorTiming;
  readonly #linkCount: number;
  readonly #peers: Map<NodeId, Peer>;
  readonly #sent = new Map<number, Millis>();
  /** Last result of `peers`, which is called many times within one instant. */
  #shown: { readonly now: Millis; readonly peers: readonly PeerView[] } | undefined;
  readonly timings: Timings;

  constructor(
    self: { readonly id: NodeId; readonly incarnation: Incarnation },
    peers: readonly NodeId[],
    linkCount: number,
    timing: DetectorTiming,
  ) {
    this.#self = self;
    this.#timing = timing;
    this.#linkCount = linkCount;
    this.timings = createTimings(timing.keepalive, timing.deadtime);
    this.#peers = new Map(peers.map((id) => [id, newPeer(id, linkCount)]));
  }

  /** Records when a heartbeat was sent, so that the time can be looked up when a peer echoes it. */
  sent(sequence: number, at: Millis): void {
    this.#sent.set(sequence, at);
    this.#sent.delete(sequence - SENT_LIMIT);
  }

  /** Processes an authenticated heartbeat received on `link` at `at`. */
  heard(heartbeat: Heartbeat, link: number, at: Millis): HeardResult {
    const peer = this.#peers.get(heartbeat.sender);
    // A heartbeat that was sent on another link is not evidence for this link.
    if (peer === undefined || link >= this.#linkCount || heartbeat.link !== link)
      return ignored('unknown-sender');
    this.#touched(peer);
    const echo = heartbeat.echoes.find((one) => one.node === this.#self.id);
    const hearsUs = echo !== undefined && sameIncarnation(echo.incarnation, this.#self.incarnation);
    const previous = peer.heartbeat;
    let renewed = false;
    if (!sameIncarnation(heartbeat.incarnation, peer.incarnation)) {
      if (isSuperseded(peer, heartbeat.incarnation)) return ignored('stale-incarnation');
      const heardUsAt = hearsUs ? this.#sent.get(echo.sequence) : undefined;
      if (heardUsAt === undefined) return this.#unproven(peer, heartbeat, link, at);
      // The current incarnation has echoed a more recent heartbeat of ours. This one must therefore be a replay from an
      // older incarnation that this node never saw.
      if (heardUsAt < latest(peer.links, 'echoedAt')) return ignored('stale-incarnation');
      this.#adopt(peer, heartbeat.incarnation);
      renewed = true;
    }
    const state = peer.links[link] as Link;
    if (!state.window.accept(heartbeat.sequence)) return ignored('replayed');
    peer.resumedAt = this.steadySince(peer.id, at);
    // A gap that another link has bridged is an outage of this link, and needs no longer deadtime.
    const { heardAt = -Infinity } = state;
    const isBridged = at - heardAt > 2 * this.#timing.keepalive && peer.resumedAt <= heardAt;
    this.timings.heard(peer.id, link, at, isBridged ? undefined : state.heardAt);
    state.heardAt = at;
    if (heartbeat.padding !== undefined)
      state.lastPadded = Math.max(state.lastPadded ?? 0, heartbeat.sequence);
    if (heartbeat.sequence > state.lastSequence) {
      state.lastSequence = heartbeat.sequence;
      state.claims = heartbeat.echoes;
      if (peer.heartbeat === undefined || heartbeat.sequence >= peer.heartbeat.sequence)
        peer.heartbeat = heartbeat;
    }
    const echoedAt = hearsUs ? this.#sent.get(echo.sequence) : undefined;
    if (echoedAt !== undefined && echoedAt > (state.echoedAt ?? -Infinity)) {
      state.echoedAt = echoedAt;
      const kept = echo?.keptUs;
      if (kept !== undefined) this.timings.echoed(peer.id, link, at, echoedAt, kept / 1000);
    }
    const { keepalive, deadtime } = this.#timing;
    if (heartbeat.pausedMs > keepalive) {
      peer.excusedUntil = Math.max(peer.excusedUntil, at + Math.min(heartbeat.pausedMs, deadtime));
    }
    if (heartbeat.pausedMs > this.#timing.warntime) peer.lastStall = { for: heartbeat.pausedMs, at };
    const before = peer.state;
    const event = heartbeat.state === 'left' ? 'left' : this.#linkUp(state, at) ? 'heard' : undefined;
    if (event !== undefined) peer.state = nextPeerState(peer.state, event);
    const isPlanned = renewed && (previous?.state === 'restarting' || previous?.state === 'left');
    const planned = isPlanned ? ({ planned: true } as const) : {};
    const change =
      before === peer.state && !renewed
        ? undefined
        : { id: peer.id, from: before, to: peer.state, renewed, silentFor: 0, ...planned };
    const announced = peer.heartbeat;
    const announcementChanged =
      announced?.state !== previous?.state || announced?.toLeave !== previous?.toLeave;
    return { verdict: 'accepted', change, greet: renewed || !hearsUs, announcementChanged };
  }

  /**
   * Since when the peer's heartbeats have arrived without a gap on all links, or `now` during a gap. A stall of either
   * node causes such a gap, because heartbeats are timed when they are read.
   */
  steadySince(id: NodeId, now: Millis): Millis {
    const peer = this.#peers.get(id);
    if (peer === undefined) return now;
    return now - latest(peer.links, 'heardAt') > 2 * this.#timing.keepalive ? now : peer.resumedAt;
  }

  /** Checks for missing heartbeats. Call it when `nextCheck` is due. */
  check(now: Millis): readonly PeerChange[] {
    const changes: PeerChange[] = [];
    for (const peer of this.#peers.values()) {
      const from = peer.state;
      if (from !== 'up' && from !== 'late') continue;
      const { lateAt, deadAt } = this.#deadlines(peer);
      if (now >= deadAt) peer.state = nextPeerState(peer.state, 'silent-deadtime');
      else if (now >= lateAt) peer.state = nextPeerState(peer.state, 'silent-warntime');
      if (peer.state === from) continue;
      this.#touched(peer);
      const silentFor = now - latest(peer.links, 'heardAt');
      const deafFor = now - latest(peer.links, 'echoedAt');
      // The last echo is always older than the last heartbeat, even for a peer that has just died.
      const oneWay = silentFor <= 2 * this.#timing.keepalive && deafFor < Infinity;
      changes.push({
        id: peer.id,
        from,
        to: peer.state,
        renewed: false,
        silentFor,
        ...(oneWay && { deafFor }),
      });
    }
    return changes;
  }

  /** When `check` can next change a peer's state; undefined while no peer is up or late. */
  nextCheck(): Millis | undefined {
    let next = Infinity;
    for (const peer of this.#peers.values()) {
      peer.due ??= this.#dueOf(peer);
      if (peer.due < next) next = peer.due;
    }
    return next === Infinity ? undefined : next;
  }

  refused(id: NodeId, link: number, at: Millis): PeerChange | undefined {
    const peer = this.#peers.get(id);
    const state = peer?.links[link];
    if (peer === undefined || state === undefined) return undefined;
    this.#touched(peer);
    state.refusedAt = at;
    if (
      peer.state !== 'up' ||
      at < Math.max(peer.excusedUntil, peer.heldUntil) ||
      !isRefused(peer.links, (link) => this.#linkUp(link, at))
    )
      return undefined;
    peer.state = nextPeerState(peer.state, 'silent-warntime');
    const silentFor = at - latest(peer.links, 'heardAt');
    return { id, from: 'up', to: peer.state, renewed: false, silentFor, refused: true };
  }

  /** Declares a silent peer dead on independent evidence, unless it has announced a stall or a restart. */
  declareDead(id: NodeId, evidence: string, at: Millis): PeerChange | undefined {
    const peer = this.#peers.get(id);
    if (peer === undefined || !isHeard(peer.state) || at < Math.max(peer.excusedUntil, peer.heldUntil))
      return undefined;
    this.#touched(peer);
    const from = peer.state;
    peer.state = nextPeerState(from, 'silent-deadtime');
    const silentFor = at - latest(peer.links, 'heardAt');
    return { id, from, to: peer.state, renewed: false, silentFor, evidence };
  }

  /** Returns the echoes to send on `link`: the last heartbeat received there from each peer. */
  echoes(link: number, now: Millis): readonly Echo[] {
    const echoes: Echo[] = [];
    // Use warntime rather than deadtime, so that a link that fails in both directions is not mistaken for one-way.
    const { warntime } = this.#timing;
    for (const peer of this.#peers.values()) {
      const state = peer.links[link];
      if (peer.incarnation !== undefined && state !== undefined && state.heardAt !== undefined) {
        const { heardAt, lastSequence: sequence, lastPadded: padded } = state;
        const up = this.#linkUp(state, now);
        const keptUs = keptFor(now - heardAt);
        const heardOn = bitsOf(
          peer.links.map((one) => one.heardAt !== undefined && now - one.heardAt < warntime),
        );
        const echo = { node: peer.id, incarnation: peer.incarnation, sequence, up, keptUs, heardOn };
        echoes.push(padded === undefined ? echo : { ...echo, padded });
      }
      const heard = peer.candidate?.heard[link];
      if (peer.candidate !== undefined && heard !== undefined) {
        const { incarnation } = peer.candidate;
        const keptUs = keptFor(now - heard.at);
        echoes.push({ node: peer.id, incarnation, sequence: heard.sequence, keptUs });
      }
    }
    return echoes;
  }

  /** Defers declaring a restarting peer dead until `until`. A later call may shorten the hold. */
  hold(id: NodeId, until: Millis): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    this.#touched(peer);
    peer.heldUntil = until;
  }

  peer(id: NodeId, now: Millis): PeerView | undefined {
    const shown = this.#shown?.now === now ? this.#shown.peers.find((peer) => peer.id === id) : undefined;
    if (shown !== undefined) return shown;
    const peer = this.#peers.get(id);
    return peer === undefined ? undefined : this.#show(peer, now);
  }

  peers(now: Millis): readonly PeerView[] {
    if (this.#shown?.now !== now) {
      this.#shown = { now, peers: [...this.#peers.values()].map((peer) => this.#show(peer, now)) };
    }
    return this.#shown.peers;
  }

  /** Invalidates the cached values for a peer whose state is changing. */
  #touched(peer: Peer): void {
    peer.due = undefined;
    this.#shown = undefined;
  }

  #show(peer: Peer, now: Millis): PeerView {
    // Heartbeats from a new, unverified incarnation (a candidate) are included, even if it does not receive ours.
    const heard = Math.max(latest(peer.links, 'heardAt'), candidateHeardAt(peer.candidate));
    const echoed = latest(peer.links, 'echoedAt');
    const refused = latest(peer.links, 'refusedAt');
    return {
      id: peer.id,
      state: peer.state,
      incarnation: peer.incarnation,
      heartbeat: peer.heartbeat,
      silentFor: heard === -Infinity ? undefined : now - heard,
      unheardFor: echoed === -Infinity ? undefined : now - echoed,
      ...(peer.candidate !== undefined && { restarted: true }),
      refusedFor: refused === -Infinity ? undefined : now - refused,
      ...(peer.lastStall && { lastStall: { for: peer.lastStall.for, ago: now - peer.lastStall.at } }),
      links: peer.links.map((link, index) =>
        this.#showLink(link, now, () => this.#isHeardOn(peer, index, now)),
      ),
    };
  }

  #unproven(peer: Peer, heartbeat: Heartbeat, link: number, at: Millis): HeardResult {
    // A replay of an earlier incarnation must not displace the echo that a new daemon needs to accept this node.
    const isEarlier = heartbeat.incarnation.count < (peer.candidate?.incarnation.count ?? 0);
    if (!isEarlier || at - candidateHeardAt(peer.candidate) > this.#timing.keepalive)
      peer.candidate = hearCandidate(peer.candidate, heartbeat, link, at);
    return { verdict: 'unproven', change: undefined, greet: true, announcementChanged: false };
  }

  #adopt(peer: Peer, incarnation: Incarnation): void {
    if (peer.incarnation !== undefined) peer.retired.unshift(peer.incarnation);
    peer.retired.length = Math.min(peer.retired.length, RETIRED_LIMIT);
    peer.incarnation = incarnation;
    peer.candidate = undefined;
    peer.heartbeat = undefined;
    peer.excusedUntil = -Infinity;
    peer.lastStall = undefined;
    peer.heldUntil = -Infinity;
    peer.links = newLinks(this.#linkCount);
  }

  #linkUp(link: Link, now: Millis): boolean {
    const { deadtime, keepalive } = this.#timing;
    return (
      link.heardAt !== undefined &&
      link.echoedAt !== undefined &&
      now - link.heardAt < deadtime &&
      now - link.echoedAt < deadtime + keepalive
    );
  }

  #dueOf(peer: Peer): Millis {
    if (peer.state !== 'up' && peer.state !== 'late') return Infinity;
    const { lateAt, deadAt } = this.#deadlines(peer);
    return peer.state === 'up' ? Math.min(lateAt, deadAt) : deadAt;
  }

  /**
   * Returns when the peer becomes late and dead. A peer is alive as long as at least one link delivers both its
   * heartbeats and its echoes of ours. Echoes may be one keepalive older than heartbeats.
   */
  #deadlines(peer: Peer): { readonly lateAt: Millis; readonly deadAt: Millis } {
    const { keepalive, warntime, deadtime, fastDeath } = this.#timing;
    let alive = -Infinity;
    for (const { heardAt, echoedAt } of peer.links) {
      if (heardAt === undefined || echoedAt === undefined) continue;
      alive = Math.max(alive, Math.min(heardAt, echoedAt + keepalive));
    }
    const timeout = fastDeath === true && isRefused(peer.links, wasHeard) ? warntime : deadtime;
    return {
      // The peer's first heartbeat after a stall cannot contain a recent echo yet.
      lateAt: Math.max(alive + warntime, peer.excusedUntil),
      deadAt: Math.max(alive + timeout, peer.excusedUntil, peer.heldUntil),
    };
  }

  /** Whether the peer reports, over any link that is up, that it receives our heartbeats on link `index`. */
  #isHeardOn({ links }: Peer, index: number, now: Millis): boolean {
    const bit = 2 ** index;
    return links.some(
      (link) =>
        this.#linkUp(link, now) &&
        link.claims.some(({ node, heardOn = 0 }) => node === this.#self.id && (heardOn & bit) !== 0),
    );
  }

  #showLink(link: Link, now: Millis, isHeardThere: () => boolean): LinkView {
    const silentFor = link.heardAt === undefined ? undefined : now - link.heardAt;
    const up = this.#linkUp(link, now);
    const half = !up && silentFor !== undefined && silentFor < this.#timing.warntime;
    const deaf = !up && !half && isHeardThere();
    const reason = up ? '' : whyDown(link, half, deaf);
    return { up, silentFor, reason, half, ...(deaf && { deaf }), claims: link.claims };
  }
}

/** Converts milliseconds to the microsecond value that an echo carries. */
function keptFor(ms: Millis): number {
  return Math.max(1, Math.min(MAX_KEPT_US, Math.round(ms * 1000)));
}

function bitsOf(flags: readonly boolean[]): number {
  return flags.reduce((bits, flag, index) => (flag ? bits + 2 ** index : bits), 0);
}

function whyDown(link: Link, half: boolean, deaf: boolean): string {
  if (half) return 'one-way link: the peer does not receive heartbeats from this node';
  if (deaf) return 'one-way link: this node does not receive heartbeats from the peer';
  return link.heardAt === undefined ? 'no heartbeat yet' : 'no heartbeat';
}

function newPeer(id: NodeId, linkCount: number): Peer {
  const links = newLinks(linkCount);
  return {
    id,
    state: 'unknown',
    incarnation: undefined,
    heartbeat: undefined,
    retired: [],
    candidate: undefined,
    links,
    excusedUntil: -Infinity,
    lastStall: undefined,
    resumedAt: -Infinity,
    heldUntil: -Infinity,
    due: undefined,
  };
}

/** Whether an incarnation has been superseded. The count increases within a boot, so a lower count is a replay. */
function isSuperseded(peer: Peer, incarnation: Incarnation): boolean {
  if (peer.retired.some((old) => sameIncarnation(old, incarnation))) return true;
  const current = peer.incarnation;
  return current?.boot === incarnation.boot && compareIncarnations(incarnation, current) < 0;
}

function ignored(verdict: HeardResult['verdict']): HeardResult {
  return { verdict, change: undefined, greet: false, announcementChanged: false };
}
