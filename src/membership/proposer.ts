/** Checks whether this node should propose a view, and proposes it. The rules are in proposal-policy.ts. */
import { backoff } from '#src/base/backoff.ts';
import type { Cancel, Clock, Log, Millis, Random } from '#src/base/ports.ts';
import type { Admission, AdmissionDeps } from './admission.ts';
import type { Detector } from './detector.ts';
import { includesMember, sameIncarnation, sameMembers } from './epoch.ts';
import { isExcluded } from './excluded.ts';
import { committedLedger, nodeRecord } from './ledger.ts';
import type { MembershipConfig, MembershipDelegate } from './membership-types.ts';
import { isHeard } from './peer-machine.ts';
import { createProposalDelay } from './proposal-delay.ts';
import { decideProposal, type ProposalDecision } from './proposal-policy.ts';
import { hasMajority, judgeQuorum } from './quorum.ts';
import { decideStartUp } from './start-up.ts';
import type { Member, NodeId } from './types.ts';
import type { Viewless } from './viewless.ts';

type Propose = Extract<ProposalDecision, { kind: 'propose' }>;

export interface ProposerDeps extends Pick<AdmissionDeps, 'self' | 'agreement' | 'session' | 'held'> {
  readonly config: MembershipConfig;
  readonly detector: Detector;
  readonly admission: Admission;
  readonly viewless: Viewless;
  /** No view has been active since this daemon started. */
  readonly joining: () => boolean;
  /** Whether this node has announced its departure and not withdrawn it. */
  readonly leaving: () => boolean;
  readonly unable: () => string | undefined;
  readonly delegate: MembershipDelegate;
  /** When the wait for a peer that is restarting its daemon ends (monotonic ms). */
  readonly heldUntil: (peer: NodeId) => Millis | undefined;
  /** See Membership. */
  readonly isHeldUnwritable: (peer: NodeId) => boolean;
  readonly confirmedDown: () => readonly NodeId[];
  /** Triggers a full reevaluation, which calls `consider`. */
  readonly recheck: () => void;
  /** The nodes whose addresses have sent unreadable datagrams within the last deadtime. */
  readonly unread: () => readonly NodeId[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export interface Proposer {
  /** Call this when the daemon starts listening. */
  begin(): void;
  /** Call this after each change, and once per keepalive, because waits and missing sessions also time out. */
  consider(): void;
  /** Returns the reason if this node currently rejects that proposer. */
  objection(proposer: Member): string | undefined;
  /** Resets `membersSince` when this node becomes ready, because the other nodes start waiting for it only then. */
  restamp(): void;
  active(): void;
  inactive(): void;
  /** The other nodes formed a view without this node, which may not have heartbeats from all of them yet. */
  overtaken(): void;
  stop(): void;
  /** When the set of members that this node would propose last changed (monotonic ms). */
  readonly membersSince: Millis;
  /** Why there is no view yet, and when the wait started (monotonic ms). */
  readonly waiting: { readonly decision: ProposalDecision; readonly since: Millis };
}

export function createProposer(deps: ProposerDeps): Proposer {
  const { self, config, detector, admission, delegate, clock } = deps;
  const delay = createProposalDelay({ config, heard: isAlive, now: () => clock.now(), random: deps.random });
  let startedAt: Millis = 0;
  let eligible: readonly Member[] = [];
  let eligibleSince: Millis = 0;
  let inactiveSince: Millis = 0;
  let proposing = false;
  let failures = 0;
  let notBefore: Millis = -Infinity;
  let decision: ProposalDecision = { kind: 'nothing' };
  let timer: Cancel = () => {};
  let stopped = false;

  function isAlive({ id, incarnation }: Member): boolean {
    const peer = detector.peer(id, clock.now());
    return peer !== undefined && isHeard(peer.state) && sameIncarnation(peer.incarnation, incarnation);
  }

  /** The members to propose. A node that is restarting its daemon is kept only if the view needs no other change. */
  function candidates(now: Millis): readonly Member[] {
    const all = admission.eligible(detector.peers(now), now);
    const view = deps.agreement().activeView;
    if (view !== undefined && sameMembers(view.members, all)) return all;
    return all.filter(
      ({ id, incarnation }) =>
        id === self.id || !deps.held(id) || sameIncarnation(deps.session(id), incarnation),
    );
  }

  function isHeld(id: NodeId): boolean {
    return deps.held(id) || deps.isHeldUnwritable(id);
  }

  /** Records the live peers that could become members as soon as they can take requests. */
  function noteArriving(now: Millis): void {
    const peers = detector.peers(now).flatMap(({ id, incarnation, silentFor }) => {
      const audible = silentFor !== undefined && silentFor <= 2 * config.keepalive;
      if (!audible || incarnation === undefined || isHeld(id)) return [];
      const member = { id, incarnation };
      const out = includesMember(eligible, member) || admission.hasLeft(member);
      return out || delegate.barred(member) !== undefined ? [] : [id];
    });
    delay.arriving(peers);
  }

  /**
   * On the coordinator, abandons the view if the hold of a node that was omitted has ended. The next view admits or
   * fences that node.
   */
  function endHolds(): void {
    const agreement = deps.agreement();
    // Without quorum, the next view could not record the loss either. A new view forms when quorum returns.
    if (!agreement.isCoordinator || !delegate.quorate()) return;
    const over = config.votes.nodes.find(
      ({ id }) => nodeRecord(agreement.ledger, id).standing === 'held' && !isHeld(id),
    );
    if (over === undefined) return;
    if (nodeRecord(agreement.ledger, over.id).unwritable !== true)
      deps.log.warn(
        { node: over.id },
        'a restarting daemon did not return in time; treating its node as lost',
      );
    agreement.abandonView();
  }

  function decide(now: Millis): ProposalDecision {
    const holders = eligible.filter((member) => {
      const heartbeat = detector.peer(member.id, now)?.heartbeat;
      // A peer reports no view during a view change, but it is not joining.
      return heartbeat !== undefined && heartbeat.state !== 'joining';
    });
    const { view, activeView } = deps.agreement();
    const { nodes, otherVersions } = delegate.votes();
    return decideProposal({
      now,
      self,
      // A view that was installed, but never became active, does not end the start-up.
      installed: deps.joining() ? undefined : view,
      active: activeView !== undefined,
      inactiveSince,
      coordinatorStuck: deps.viewless.longer(activeView?.epoch.proposer, config.deadtime, now),
      eligible,
      eligibleSince: delay.settledSince(eligibleSince),
      viewHolders: holders.map((member) => member.id),
      // Nodes that count differently would keep taking over from each other.
      nonVoters: otherVersions === undefined ? nodes.flatMap(({ id, votes }) => (votes === 0 ? id : [])) : [],
      startUp: () => startUp(now),
      notBefore,
      keepalive: config.keepalive,
      deadtime: config.deadtime,
    });
  }

  function startUp(now: Millis): ReturnType<typeof decideStartUp> {
    const here = eligible.map((member) => member.id);
    const { ledger, known } = deps.agreement();
    const votes = delegate.votes();
    const promised = delegate.votePromised();
    const unread = deps.unread();
    const decides = votes.nodes.length > 2 || votes.witness !== undefined;
    // After this node has announced its departure, the other nodes continue without it, even if it returns quickly.
    const left = nodeRecord(ledger, self.id).standing === 'left';
    // A peer whose datagrams are unreadable is alive but uses a different key, so it must not be treated as lost.
    const canResume = delegate.resumes() && !left && unread.length === 0;
    const heard = detector.peers(now).filter(({ state }) => isHeard(state));
    return decideStartUp({
      self: self.id,
      configured: config.votes.nodes.map((node) => node.id),
      joining: here.filter((id) => id !== self.id),
      arriving: heard.map(({ id }) => id),
      foreign: heard.flatMap(({ id, heartbeat }) => (heartbeat?.state === 'unknown' ? id : [])),
      unwritable: heard.flatMap(({ id, heartbeat }) => (heartbeat?.unwritable === true ? id : [])),
      contained: heard.flatMap(({ id, heartbeat }) => (heartbeat?.contained === true ? id : [])),
      unread,
      confirmedDown: deps.confirmedDown(),
      isToBeFenced: delegate.isToBeFenced,
      waited: now - startedAt,
      heldUntil: (id) => (deps.heldUntil(id) ?? -Infinity) - startedAt,
      initdead: config.initdead,
      ledger,
      known,
      quorateByVotes: decides && hasMajority(votes, here, promised),
      quorate: judgeQuorum(votes, here, promised).quorate,
      startupFencing: config.startupFencing && delegate.mayFenceAtStartUp(),
      quorateWithWitness: votes.witness !== undefined && judgeQuorum(votes, here, true).quorate,
      resumes: canResume
        ? { ...config, isTwoNode: !decides || votes.twoNode, refusing: refusing(now) }
        : undefined,
    });
  }

  function refusing(now: Millis): readonly NodeId[] {
    const peers = detector.peers(now);
    return peers.flatMap(({ id, refusedFor = Infinity }) => (refusedFor < config.deadtime ? id : []));
  }

  function postponed({ members, startUp: isStartUp }: Propose): Millis | undefined {
    const since = delay.settledSince(eligibleSince);
    return delay.until({ members, since, startUp: isStartUp }, deps.agreement().view);
  }

  async function propose({ members, startUp: isStartUp }: Propose): Promise<void> {
    proposing = true;
    const askedAt = clock.now();
    delay.proposes();
    const result = await deps.agreement().propose(members, isStartUp);
    proposing = false;
    if (result.ok) {
      failures = 0;
      for (const { id } of members) admission.able(id);
    } else {
      const now = clock.now();
      const ceiling = backoff(config.keepalive, config.deadtime, failures++);
      const pause = ceiling / 2 + deps.random.below(Math.ceil(ceiling / 2) + 1);
      // The proposal already waited for a member that is now excluded, so no further backoff is needed.
      const hasWaited = now - askedAt >= config.warntime && !sameMembers(candidates(now), members);
      notBefore = hasWaited ? now : now + pause;
      deps.log.info({ reason: result.reason }, 'view proposal failed');
    }
    deps.recheck();
  }

  /**
   * A node whose departure is recorded runs nothing and is about to exit. A view of its own would make it a member again,
   * and would fence a coordinator that has left in the meantime. The other nodes may have stored that record first.
   */
  function hasLeft(): boolean {
    if (!deps.leaving() || deps.agreement().view === undefined) return false;
    if (isExcluded(self.id, deps.agreement(), (id) => detector.peer(id, clock.now()))) return true;
    return nodeRecord(committedLedger(deps.agreement()), self.id).standing === 'left';
  }

  function consider(): void {
    if (stopped) return;
    timer();
    const now = clock.now();
    endHolds();
    const next = candidates(now);
    if (!sameMembers(next, eligible)) {
      eligible = next;
      eligibleSince = now;
      // A single node cannot collide with another proposal, and any delay matters in a fence race.
      if (next.length === 1) notBefore = now;
    }
    if (proposing || deps.unable() !== undefined || hasLeft()) return;
    decision = decide(now);
    noteArriving(now);
    const until = decision.kind === 'propose' ? postponed(decision) : undefined;
    if (until !== undefined) decision = { kind: 'later', at: until };
    if (decision.kind === 'propose') return void propose(decision);
    if (decision.kind === 'later') timer = clock.after(Math.max(decision.at - now, 1), deps.recheck);
  }

  return {
    begin() {
      startedAt = clock.now();
    },
    consider,
    objection(proposer) {
      admission.proposed(proposer.id);
      const unable = deps.unable();
      if (unable !== undefined) return unable;
      if (!isAlive(proposer)) return 'the proposer is not considered up';
      if (admission.hasLeft(proposer)) return 'the proposer has left';
      const barred = delegate.barred(proposer, 'led');
      if (barred !== undefined) return barred;
      // Give the proposer time to complete its proposal.
      if (deps.agreement().activeView === undefined) inactiveSince = clock.now();
      delay.follows(proposer);
      return undefined;
    },
    restamp() {
      eligibleSince = clock.now();
    },
    overtaken: () => delay.overtaken(),
    active() {
      failures = 0;
      delay.active(deps.agreement().isCoordinator);
    },
    inactive() {
      inactiveSince = clock.now();
    },
    stop() {
      stopped = true;
      timer();
    },
    get membersSince() {
      return eligibleSince;
    },
    get waiting() {
      return { decision, since: startedAt };
    },
  };
}
