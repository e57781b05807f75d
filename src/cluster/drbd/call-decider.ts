/** Decides what a call of DRBD's fence-peer handler needs next, in view of the other open calls. */
import type { DrbdResource, DrbdState } from '#src/base/ports.ts';
import { canTakeOver } from '#src/cluster/fencing/host-rank.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { isUp } from '#src/drbd/condition.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import { type DrbdCall, noteFences } from './call.ts';
import type { DrbdClaiming } from './claim-requests.ts';
import type { DrbdContext } from './context.ts';
import type { CopyTracker } from './copy-tracker.ts';
import { type DrbdDecision, decideDrbd, hasAllData } from './decision.ts';
import { HANG_REPORT_MS } from './disk-activity.ts';
import { type DrbdFactsDeps, drbdFacts, isLiveMember } from './facts.ts';
import type { LivePeer } from './live-peer.ts';
import { decideLostMajority } from './lost-majority.ts';
import type { OpenCalls } from './open-calls.ts';
import { connectionTo } from './peer.ts';
import { whyNotResume } from './resume.ts';

export interface CallDeciderDeps extends DrbdContext, DrbdFactsDeps {
  readonly calls: OpenCalls;
  readonly claiming: DrbdClaiming;
  readonly livePeer: LivePeer;
  readonly copies: CopyTracker;
}

export function createCallDecider(deps: CallDeciderDeps): (call: DrbdCall, drbd: DrbdState) => DrbdDecision {
  const { calls, clock, config, copies, livePeer, membership } = deps;

  function decideAlone(call: DrbdCall, drbd: DrbdState): DrbdDecision {
    const peer = calls.peerOf(call.note);
    if (!('problem' in peer)) {
      if (hasReconnected(call, peer, drbd)) {
        call.askedAt = clock.now();
        calls.discardFindings(call, peer);
      }
      noteFences(call, membership().agreement, peer.id);
      call.liveSince = isLiveMember(deps, peer.id) ? (call.liveSince ?? clock.now()) : undefined;
      const copy = mayOutdate(drbd) ? livePeer.copyOf(call, drbd.role === 'Primary') : undefined;
      const overtaken = copies.whyOvertaken(call.note.resource);
      const isUsable = call.liveSince !== undefined && canReplaceThisNode(peer);
      if (!isUsable) call.irreplaceableAt = clock.now();
      const isReplaceable = isUsable && hasPeerSettled(call);
      const { resource } = call.note;
      const needsComparison =
        deps.isConfigured(resource) && copies.copiesOf(resource).own.record?.needsComparison;
      const facts = drbdFacts(deps, { ...call, peer, copy }, drbd);
      return decideDrbd({ ...facts, overtaken, isReplaceable, needsComparison });
    }
    const { resource } = call.note;
    const isBack = isUp(drbd) && connectionTo(drbd, call.note)?.state === 'Connected';
    if (isBack) return { kind: 'connected', why: `${resource} is connected again`, ends: '' };
    return { kind: 'refuse', why: peer.problem, ends: `${resource} is connected again` };
  }

  /**
   * A peer that has only become usable since the loss may still connect, which resumes the I/O. If its disk hangs instead,
   * it needs time to report that.
   */
  function hasPeerSettled({ irreplaceableAt = -Infinity, askedAt }: DrbdCall): boolean {
    const wasAlwaysUsable = irreplaceableAt - askedAt < config().heartbeat.deadtime;
    return wasAlwaysUsable || clock.now() - irreplaceableAt >= HANG_REPORT_MS;
  }

  /** A call for a resource that has its data may still outdate a copy that the peer would need. */
  function canReplaceThisNode(peer: NodeConfig): boolean {
    const lacksData = ({ note, state, decision }: DrbdCall): boolean =>
      state === 'over' || (decision?.remedy === 'fence-this-node' && deps.isConfigured(note.resource));
    if (!calls.all().every(lacksData) || !deps.claiming.mayYield()) return false;
    const { agreement } = membership();
    const facts = { config: config(), ledger: committedLedger(agreement), view: agreement.activeView };
    return canTakeOver(facts, peer.id, deps.self.id);
  }

  /**
   * Whether the peer has been connected since the call began. A call outlasts a connection if another peer keeps the I/O
   * suspended, and the handler may report the next loss late or never. The earlier fence is no proof for that loss.
   */
  function hasReconnected(call: DrbdCall, peer: NodeConfig, drbd: DrbdState): boolean {
    if (call.state === 'held') return false;
    if (isUp(drbd) && connectionTo(drbd, call.note)?.state === 'Connected') return true;
    const mayBeUnreported = call.isMissed || (isUp(drbd) && drbd.connections.length > 1);
    return mayBeUnreported && (deps.connectedSince(call.note.resource, peer.id) ?? 0) > call.askedAt;
  }

  /** Replaces a claim if this node has lost most of the copies, or is yielding because of another resource. */
  function decideClaim(call: DrbdCall, claim: DrbdDecision, drbd: DrbdResource): DrbdDecision {
    const lost = calls.of(drbd.name).flatMap((one) => {
      const peer = calls.peerOf(one.note);
      const decision = one === call ? claim : decideAlone(one, drbd);
      if ('problem' in peer || !isClaim(decision) || connectionTo(drbd, one.note)?.isClient === true)
        return [];
      return [{ peer, graceOver: decision.kind === 'claim' }];
    });
    const { agreement } = membership();
    const own = decideLostMajority({
      drbd,
      lost: [...new Map(lost.map((one) => [one.peer.id, one])).values()],
      services: deps.known().flatMap(({ name, service }) => (name === drbd.name ? [service] : [])),
      config: config(),
      ledger: committedLedger(agreement),
      view: agreement.activeView,
    });
    if (own !== undefined) return own;
    const yielding = calls
      .all()
      .find(
        ({ note, state, decision }) =>
          note.resource !== call.note.resource &&
          state !== 'over' &&
          (decision?.kind === 'will-yield' || decision?.kind === 'yield'),
      );
    if (yielding === undefined) return claim;
    const why = `this node yields because of ${yielding.note.resource}, so it does not have a peer fenced`;
    return { kind: 'wait', why, ends: `${drbd.name} is connected again, or this node is fenced` };
  }

  /** Checks the other peers before `resume-io`. Unlike a handler's answer, that command applies to all lost peers. */
  function decideResume(proven: DrbdDecision, drbd: DrbdResource): DrbdDecision {
    const off = calls
      .all()
      .filter((call) => call.note.resource === drbd.name && isSettled(decideAlone(call, drbd)))
      .map(({ note }) => connectionTo(drbd, note));
    const why = whyNotResume(drbd, off);
    if (why !== undefined)
      return { kind: 'wait', why: `${proven.why}, but ${why}`, ends: `nothing else suspends ${drbd.name}` };
    if (copies.prepareResume(drbd)) return proven;
    const ends = 'all members have recorded that this copy continues';
    return { kind: 'wait', why: proven.why, ends };
  }

  return (call, drbd) => {
    const decision = decideAlone(call, drbd);
    if (!isUp(drbd)) return decision;
    if (isClaim(decision)) return decideClaim(call, decision, drbd);
    const mayResume = call.frozen && call.state === 'frozen' && isSettled(decision);
    return mayResume ? decideResume(decision, drbd) : decision;
  };
}

/** With more than two copies, the peer's copy may still be in use through another node. */
function mayOutdate(drbd: DrbdState): drbd is DrbdResource {
  return isUp(drbd) && drbd.connections.length <= 1 && hasAllData(drbd);
}

function isSettled({ kind }: DrbdDecision): boolean {
  return kind === 'fenced' || kind === 'outdated';
}

function isClaim({ kind }: DrbdDecision): boolean {
  return kind === 'announce' || kind === 'claim';
}
