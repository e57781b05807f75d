/**
 * Combines heartbeats, failure detection, sessions and agreement.
 *
 * Membership decides which nodes are in the view and maintains the ledger. The delegate acts on the view.
 */
import type { Millis } from '#src/base/ports.ts';
import { peerGrace } from '#src/config/membership/peer-grace.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { decodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { createSealer, type Sealer } from '#src/wire/seal.ts';
import { createSessionPool, type SessionPool } from '#src/wire/session-pool.ts';
import type { Heartbeat, HeartbeatState } from '#src/wire/types.ts';
import { type Admission, createAdmission } from './admission.ts';
import { Agreement } from './agreement.ts';
import { Detector, type HeardResult, type PeerChange } from './detector.ts';
import { createEchoing, type Echoing } from './echoes.ts';
import { sameIncarnation } from './epoch.ts';
import { createHeartbeatExchange, type Health, type HeartbeatExchange } from './heartbeats.ts';
import type { Hold } from './holds.ts';
import { createLeaseGrants, type LeaseGrants } from './lease-grants.ts';
import { nodeRecord } from './ledger.ts';
import type { LinkTiming } from './link-timing.ts';
import type { MembershipDeps } from './membership-types.ts';
import { createMissingDaemons, type MissingDaemons } from './missing-daemons.ts';
import { ownFacts } from './own-heartbeat.ts';
import { isHeard } from './peer-machine.ts';
import type { PeerView, Stall } from './peer-view.ts';
import type { ProposalDecision } from './proposal-policy.ts';
import { createProposer, type Proposer } from './proposer.ts';
import { createRestarting, type Restarting } from './restart-announcement.ts';
import { freeSession, linksOf, moveSessions, pieceLimit, routesTo } from './routes.ts';
import { createStallCheck, type StallCheck } from './stall-check.ts';
import type { Member, NodeId, View } from './types.ts';
import { createVerdicts, type Verdicts } from './verdicts.ts';
import { createReminding, type Reminding } from './view-reminder.ts';
import { createViewless } from './viewless.ts';

/** The time that a disk controller gets for its reset, in addition to the time for detecting the stall. */
const DISK_STALL_MS: Millis = 45_000;

export class Membership {
  readonly agreement: Agreement;
  readonly echoing: Echoing;
  /** The network faults that the heartbeats report. They are only displayed, and affect no decision. */
  network: Pick<Heartbeat, 'blocked' | 'firewall'> = {};
  readonly #deps: MembershipDeps;
  readonly #detector: Detector;
  readonly #verdicts: Verdicts;
  readonly #heartbeats: HeartbeatExchange;
  readonly #sessions: SessionPool;
  readonly #confirmedDown = new Set<NodeId>();
  /** The nodes that have been in a view with this daemon. */
  readonly #met = new Set<NodeId>();
  #peerJoiningAt: Millis = -Infinity;
  #ioWait = { since: 0, seenAt: -Infinity };
  readonly #admission: Admission;
  readonly #viewless = createViewless();
  readonly #sealer: Sealer;
  readonly #stallCheck: StallCheck;
  readonly #restarting: Restarting;
  readonly #proposing: Proposer;
  readonly #reminding: Reminding;
  readonly #missingDaemons: MissingDaemons;
  #leaseGrants: LeaseGrants | undefined;
  #state: HeartbeatState = 'joining';
  #configVersion: number;
  #keys: ClusterKeys;
  #ready = false;
  #stopped = false;
  readonly #now = (): Millis => this.#deps.ports.clock.now();

  constructor(deps: MembershipDeps) {
    const config = { ...deps.config };
    this.#deps = { ...deps, config };
    const { self, ports, log, delegate } = deps;
    this.#configVersion = config.configVersion;
    this.#keys = deps.keys;
    this.#sealer = (deps.makeSealer ?? createSealer)(deps.keys, ports.random);
    const peers = config.votes.nodes.map((node) => node.id).filter((id) => id !== self.id);
    this.#detector = new Detector(self, peers, config.links.length, config);
    this.echoing = createEchoing(this.#detector, delegate, ports.clock);
    this.#verdicts = createVerdicts({
      ...config,
      detector: this.#detector,
      clock: ports.clock,
      log,
      changed: (change) => this.#changed(change),
    });
    this.#heartbeats = createHeartbeatExchange({
      self,
      links: config.links,
      keepalive: config.keepalive,
      warntime: config.warntime,
      sealer: this.#sealer,
      readHeartbeat: deps.readHeartbeat ?? decodeHeartbeat,
      datagrams: ports.datagrams,
      clock: ports.clock,
      log,
      compose: (link, sequence, health) => this.#compose(link, sequence, health),
      nodeName: config.nodeName,
      refused: (peer, link) => this.#refused(peer, link),
      turned: () => {
        this.#stallCheck.turned();
        this.consider();
      },
      sent: (sequence, at) => this.#detector.sent(sequence, at),
      heard: (heartbeat, link, at) => this.#heard(heartbeat, link, at) === 'accepted',
      answerKeeper: (packet, reply) => {
        const grant = (keeper: Member): boolean => this.#grantLease(keeper);
        this.#leaseGrants ??= createLeaseGrants({
          self: self.id,
          keys: this.#keys,
          random: ports.random,
          hasPeerKeys: (keeper) => delegate.hasPeerKeys(keeper),
          grant,
        });
        return this.#leaseGrants(packet, reply);
      },
      keeperHeard: (peer, link) => this.#missingDaemons.responded(peer, link),
      narrowed: (peer, link) => freeSession(this.#sessions, config.links, peer, link),
    });
    this.#sessions = createSessionPool({
      self,
      cluster: config.cluster,
      deadtime: config.deadtime,
      nodeName: config.nodeName,
      psks: () => this.#keys.sessions,
      listenOn: config.links.map((link) => link.local),
      peers,
      routes: (peer) => routesTo(peer, config.links, linksOf(this.peers(), peer), this.#heartbeats.paths),
      longest: (peer, remote) => pieceLimit(peer, remote, config.links, this.#heartbeats.paths),
      handle: (from, request) => this.#handle(from, request),
      changed: (peer) => this.#sessionChanged(peer),
      sessions: ports.sessions,
      clock: ports.clock,
      log,
    });
    this.#admission = createAdmission({
      ...config,
      self,
      agreement: () => this.agreement,
      session: (peer) => this.#sessions.openTo(peer),
      barred: (peer) => delegate.barred(peer),
      reportedState: (peer) => this.#detector.peer(peer, ports.clock.now())?.heartbeat?.state,
      isStarting: (peer) => this.peer(peer)?.heartbeat?.ready === false,
      held: (peer) => this.held(peer) !== undefined,
      steadySince: (peer) => this.#detector.steadySince(peer, this.#now()),
    });
    const { clock } = ports;
    const request = this.#sessions.request.bind(this.#sessions);
    this.#restarting = createRestarting({
      config,
      detector: this.#detector,
      sessions: this.#sessions,
      sendNow: () => this.#heartbeats.sendNow(),
      barred: (peer) => delegate.barred(peer),
      active: () => this.agreement.activeView !== undefined,
      began: (peer) => delegate.peerAnnouncementChanged(peer),
      clock,
      log,
    });
    this.#stallCheck = createStallCheck({
      self,
      keepalive: config.keepalive,
      deadtime: config.deadtime,
      agreement: () => this.agreement,
      request,
      doubting: () => delegate.doubting(),
      overtaken: () => this.#proposing.overtaken(),
      clock,
      log,
    });
    this.#missingDaemons = createMissingDaemons(config, clock, this.#stallCheck.observedTime, (id) => {
      const { incarnation } = nodeRecord(this.agreement.ledger, id);
      const isSameBoot =
        nodeRecord(this.agreement.ledger, self.id).incarnation?.boot === self.incarnation.boot;
      const wasRunning = incarnation && isSameBoot && delegate.isRecordedAlive({ id, incarnation });
      return wasRunning ? incarnation.boot : undefined;
    });
    const own = { self, detector: this.#detector, agreement: () => this.agreement, clock };
    this.#reminding = createReminding({ ...config, ...own, request });
    this.#proposing = createProposer({
      ...own,
      config,
      admission: this.#admission,
      viewless: this.#viewless,
      joining: () => this.#state === 'joining',
      leaving: () => this.#state === 'leaving',
      unable: () => this.#unable(),
      delegate,
      session: (peer) => this.#sessions.openTo(peer),
      held: (peer) => this.held(peer) !== undefined,
      isHeldUnwritable: (peer) => this.isHeldUnwritable(peer),
      heldUntil: (peer) => this.held(peer)?.until,
      confirmedDown: () => this.confirmedDown,
      recheck: () => this.consider(),
      unread: () =>
        this.peers().flatMap(({ id, unreadFor = Infinity }) => (unreadFor < config.deadtime ? id : [])),
      random: ports.random,
      log,
    });
    this.agreement = new Agreement({
      self,
      store: deps.store,
      initial: deps.initial,
      deadtime: config.deadtime,
      host: {
        ...delegate,
        request: (to, body, timeout) => this.request(to, body, timeout),
        objection: (proposer) => this.#proposing.objection(proposer),
        proposing: async (epoch, members) => delegate.proposing?.(epoch, members),
        viewActive: (view) => this.#viewActive(view),
        viewEnded: () => this.#viewEnded(),
        unable: ({ id, incarnation }, ...what) => {
          // A request to a daemon that has been replaced cannot succeed, so it is no evidence against the new one.
          if (sameIncarnation(this.peer(id)?.incarnation, incarnation))
            this.#admission.unable(id, ...what, this.#now());
        },
        answered: (member) => this.#admission.answered(member),
        leaving: () => this.#state === 'leaving' || this.#state === 'left',
      },
      clock,
      log,
    });
  }

  /** Starts listening and sending heartbeats. Rejects with HostError if no link can be bound. */
  async start(): Promise<void> {
    this.#proposing.begin();
    await this.#sessions.listen();
    await this.#heartbeats.start();
  }

  /** Call this after probing the services. The node can then report them, so it may propose and accept views. */
  ready(): void {
    this.#ready = true;
    this.#heartbeats.sendNow();
    this.#proposing.restamp();
    this.consider();
  }

  stop(): void {
    this.#stopped = true;
    this.#verdicts.stop();
    this.#proposing.stop();
    this.#heartbeats.stop();
    this.agreement.stop();
    this.#sessions.close();
  }

  /** Announces the new version of cluster.xml after a reload. */
  useVersion(configVersion: number): void {
    this.#configVersion = configVersion;
    this.#heartbeats.sendNow();
  }

  /** Changes what this node expects of its peers and announces to them. It keeps sending at its initial interval. */
  useTiming(
    timing: Pick<MembershipDeps['config'], 'keepalive' | 'warntime'> & { unfedLimit: Millis | undefined },
  ): void {
    Object.assign(this.#deps.config, timing);
  }

  /** Applies a reloaded key file. Open sessions are unaffected; only new sessions use the new keys. */
  useKeys(keys: ClusterKeys): void {
    this.#keys = keys;
    this.#sealer.useKeys(keys);
    this.#leaseGrants = undefined;
  }

  /** See SessionPool. */
  readonly renewSessions = (): void => this.#sessions.renew();
  readonly isRenewingSessions = (): boolean => this.#sessions.isRenewing();

  /** The fingerprint of the key that authenticated the peer's last heartbeat. */
  keyOf(peer: NodeId): number | undefined {
    return this.#heartbeats.keyOf(peer);
  }

  /** Changes the state that heartbeats announce, and sends one now. */
  announce(state: 'member' | 'leaving' | 'left'): void {
    this.#state = state;
    this.#heartbeats.sendNow();
  }

  /** Keeps this node out of all views, so that it neither fences nor starts anything. See Heartbeat.contained. */
  contain(): void {
    this.agreement.withdraw();
  }

  /** The last installed view, unless this node is contained and can therefore never return to it. */
  get usableView(): Agreement['view'] {
    return this.isContained ? undefined : this.agreement.view;
  }

  get isContained(): boolean {
    return this.agreement.isWithdrawn;
  }

  get state(): HeartbeatState {
    return this.#state;
  }

  get timings(): readonly LinkTiming[] {
    return this.#detector.timings.all();
  }

  get traffic(): HeartbeatExchange['counts'] {
    return this.#heartbeats.counts;
  }

  get lastStall(): Stall | undefined {
    return this.#heartbeats.lastStall;
  }

  /** The links that this node cannot use yet, with the reason for each. */
  get unbound(): ReadonlyMap<number, string> {
    return new Map([...this.#sessions.unbound, ...this.#heartbeats.unbound]);
  }

  /** Why there is no view yet, and when the wait started (monotonic ms). */
  get waiting(): { readonly decision: ProposalDecision; readonly since: Millis } {
    return this.#proposing.waiting;
  }

  /** When the set of members that this node would propose last changed (monotonic ms). */
  get membersSince(): Millis {
    return this.#proposing.membersSince;
  }

  peers(): readonly PeerView[] {
    return this.#heartbeats.explain(this.#detector.peers(this.#now()));
  }

  peer(id: NodeId): PeerView | undefined {
    const peer = this.#detector.peer(id, this.#now());
    return peer && this.#heartbeats.explain([peer])[0];
  }

  hasSession(id: NodeId): boolean {
    return this.#sessions.openTo(id) !== undefined;
  }

  readonly rejectedAt: HeartbeatExchange['rejectedAt'] = (to) => this.#heartbeats.rejectedAt(to);
  readonly shortPath = (peer: NodeId, link: number) => this.#heartbeats.paths.short(peer, link);
  /** Why there is no session with a peer. */
  readonly sessionProblem = (id: NodeId): string => this.#sessions.problem(id);
  /** See Admission. */
  readonly couldJoin = (id: NodeId): boolean => this.#admission.couldJoin(this.peer(id), this.#now());

  /** Sends a request to a member; see Restarting.ask. Rejects with Error if there is no reply. */
  request(to: Member, body: Request, timeout: Millis): Promise<Reply> {
    return this.#restarting.ask(to, body, timeout);
  }

  /** Announces a daemon restart, which leaves local services running. Resolves when the daemon may exit. */
  restarting(): Promise<void> {
    this.#state = 'restarting';
    return this.#restarting.announce();
  }

  /** See Restarting. */
  held(id: NodeId): Hold | undefined {
    return this.#restarting.held(id);
  }

  /**
   * See Heartbeat.unwritable. A node whose I/O waits for a fence cannot request one, so it has nothing left to protect.
   * A peer that has just booted cannot take over, but resumes that I/O when its DRBD connects.
   */
  get asksToBeHeld(): boolean {
    if (!this.agreement.disk.isUnwritable) return false;
    const { config, delegate } = this.#deps;
    if (this.agreement.disk.pendingFor > DISK_STALL_MS && delegate.hasStalledDisk()) return false;
    return !this.#awaitsFence() || this.#now() - this.#peerJoiningAt < config.initdead;
  }

  /**
   * Whether the peer is left out of views without being fenced, because its disk refuses writes. It cannot store a view,
   * but its services still work. As in a daemon restart, they start nowhere else, so the hold needs no time limit.
   */
  isHeldUnwritable(id: NodeId): boolean {
    const { state, heartbeat, incarnation } = this.peer(id) ?? {};
    if (heartbeat?.unwritable !== true || incarnation === undefined || !isHeard(state)) return false;
    const { delegate } = this.#deps;
    const isFutile = heartbeat.servesNothing === true || (!this.#met.has(id) && delegate.awaitsStart());
    if (isFutile && delegate.canReplace(id)) return false;
    return delegate.barred({ id, incarnation }) === undefined && !this.#awaitsFence();
  }

  /** See MissingDaemons.includes. */
  readonly lacksDaemon: MissingDaemons['includes'] = (id, boot) => this.#missingDaemons.includes(id, boot);
  readonly keeperBoot: MissingDaemons['keeperBoot'] = (id) => this.#missingDaemons.keeperBoot(id);
  readonly silentLinks: MissingDaemons['silentLinks'] = (id) => this.#missingDaemons.silentLinks(id);

  /** See StallCheck. */
  get stallCheck(): Pick<StallCheck, 'confirmed' | 'since' | 'last'> {
    return this.#stallCheck;
  }

  /** Records an operator's confirmation, given before any view exists, that a missing node is down. */
  confirmDown(id: NodeId): void {
    this.#confirmedDown.add(id);
    this.consider();
  }

  /** See Detector. Returns whether the peer was declared dead. */
  declareDead(id: NodeId, evidence: string): boolean {
    const change = this.#detector.declareDead(id, evidence, this.#now());
    if (change !== undefined) this.#changed(change);
    return change !== undefined;
  }

  get confirmedDown(): readonly NodeId[] {
    return [...this.#confirmedDown];
  }

  /** Reevaluates the sessions and the view to propose. Call it when a peer leaves or the barred peers change. */
  consider(): void {
    if (this.#stopped) return;
    this.#moveSessions();
    this.#proposing.consider();
    this.#reminding.recheck();
  }

  /** A hold ends for suspended I/O only after the link or the disk has had its time to recover. It is checked once per keepalive. */
  #awaitsFence(): boolean {
    const { config, delegate } = this.#deps;
    const now = this.#now();
    const isWaiting = delegate.awaitsFence();
    const isContinued = isWaiting && now - this.#ioWait.seenAt < config.warntime;
    this.#ioWait = { since: isContinued ? this.#ioWait.since : now, seenAt: isWaiting ? now : -Infinity };
    if (!isWaiting) return false;
    const areLinksUp = this.peers().every(({ links }) => links.every(({ up }) => up));
    return now - this.#ioWait.since >= (areLinksUp ? DISK_STALL_MS : peerGrace(config.deadtime));
  }

  #moveSessions(): void {
    const now = this.#now();
    const steadyFor = (peer: NodeId): Millis => now - this.#detector.steadySince(peer, now);
    const { config, ports } = this.#deps;
    moveSessions(this.#sessions, this.peers(), config, this.#heartbeats.paths, steadyFor, (address) =>
      ports.network?.carrier(address),
    );
  }

  async #handle(from: Member, request: Request): Promise<Reply> {
    switch (request.type) {
      case 'propose':
      case 'install':
      case 'activate':
      case 'replicate':
        return this.agreement.answer(from, request);
      case 'perform':
      case 'report':
      case 'forward':
      case 'configure':
      case 'fence':
      case 'silence':
        return this.#deps.delegate.handle(from, request);
      case 'confirm':
        return this.#stallCheck.answer(from, request.epoch);
      case 'restarting':
        this.#restarting.announced(from);
        return { type: 'done' };
    }
  }

  #viewActive(view: View): void {
    if (this.#state === 'joining') this.#state = 'member';
    this.#proposing.active();
    this.#reminding.active();
    // Every member has stored the view, so its earlier failures no longer matter.
    for (const { id } of view.members) this.#admission.able(id);
    for (const { id } of view.members) this.#met.add(id);
    this.#viewless.forget();
    this.#heartbeats.sendNow();
    this.#deps.delegate.viewActive(view);
    this.consider();
  }

  #viewEnded(): void {
    this.#proposing.inactive();
    this.#deps.delegate.viewEnded();
    // This is deferred because the view may have been ended by a proposal that is still being accepted.
    queueMicrotask(() => this.consider());
  }

  #sessionChanged(peer: NodeId): void {
    if (!this.hasSession(peer)) this.#admission.waits(peer, this.#now());
    this.consider();
  }

  #compose(link: number, sequence: number, health: Health): Heartbeat {
    const isReady = this.#state === 'member' || (this.#state === 'joining' && this.#ready);
    return {
      ...ownFacts(this.#deps, this.agreement),
      link,
      sequence,
      state: this.#state,
      ready: this.#ready && !this.isContained,
      unwritable: this.asksToBeHeld,
      servesNothing:
        this.agreement.disk.isUnwritable &&
        isReady &&
        (!this.asksToBeHeld || this.#deps.delegate.servesNothing()),
      configVersion: this.#configVersion,
      keys: this.#keys.accepted.map(({ fingerprint }) => fingerprint),
      echoes: this.echoing.echoes(link, this.#now()),
      ...health,
      ...this.network,
    };
  }

  #heard(heartbeat: Heartbeat, link: number, at: Millis): HeardResult['verdict'] {
    const { log } = this.#deps;
    const { verdict, change, greet, announcementChanged } = this.#detector.heard(heartbeat, link, at);
    if (verdict === 'replayed' || verdict === 'stale-incarnation' || verdict === 'unknown-sender') {
      log.debug({ sender: heartbeat.sender, sequence: heartbeat.sequence, verdict }, 'ignored a heartbeat');
    }
    if (verdict === 'accepted') {
      this.#deps.delegate.heard(heartbeat);
      this.#restarting.heard(heartbeat);
      this.#missingDaemons.heard(heartbeat);
      if (heartbeat.state === 'joining') this.#peerJoiningAt = at;
      this.#missingDaemons.responded(heartbeat.sender, link);
      // The failed writes must not exclude the peer once its disk has been repaired.
      if (heartbeat.unwritable === true) this.#admission.able(heartbeat.sender);
      if (this.agreement.heard(heartbeat)) this.#proposing.overtaken();
      this.#viewless.heard(heartbeat, at);
    }
    if (greet) this.#heartbeats.greet(heartbeat.sender, link);
    this.#sessions.connect(heartbeat.sender);
    if (change !== undefined) this.#changed(change);
    if (announcementChanged) this.#deps.delegate.peerAnnouncementChanged(heartbeat.sender);
    this.#verdicts.arm();
    return verdict;
  }

  #grantLease(keeper: Member): boolean {
    const { id, incarnation } = keeper;
    this.#missingDaemons.keeperHeard(id, incarnation.boot);
    if (!this.#deps.delegate.grantsLease(keeper)) return false;
    this.echoing.granted(id, incarnation.boot);
    return true;
  }

  #refused(peer: NodeId, link: number): void {
    this.#missingDaemons.portClosed(peer);
    this.#missingDaemons.responded(peer, link);
    this.#restarting.refused(peer);
    const change = this.#detector.refused(peer, link, this.#now());
    if (change !== undefined) this.#changed(change);
    this.#verdicts.arm();
  }

  #changed(change: PeerChange): void {
    if (change.renewed || change.from === 'dead') {
      this.#admission.waits(change.id, this.#now());
      // Failures while a peer was disconnected do not predict its behavior now.
      this.#admission.able(change.id);
    }
    if (change.to === 'up') this.#confirmedDown.delete(change.id);
    if (change.to === 'dead') this.#sessions.drop(change.id, 'the peer is dead');
    if (change.renewed) this.#sessions.renewed(change.id, this.peer(change.id)?.incarnation);
    this.#deps.delegate.peerChanged(change);
    this.consider();
  }

  #unable(): string | undefined {
    if (this.isContained) return 'this node is recorded as off';
    if (!this.#ready) return 'this node is still probing its services';
    if (this.#state === 'left') return 'this node has left';
    return this.#state === 'restarting' ? 'this node is restarting its daemon' : undefined;
  }
}
