/**
 * Handles DRBD's fence-peer calls, which DRBD makes when it has lost a peer and suspended its I/O. The controller has
 * a live peer outdate its copy, or has the peer fenced. It then answers DRBD, or resumes the I/O if the handler timed out.
 *
 * A node is fenced once regardless of the number of resources: a lost node has a single fence, and all claims against a
 * live node are merged. A false report that the peer is off would let two nodes write. Without proof, the I/O therefore
 * stays suspended, and the status shows why.
 */

import type { HandlersOf } from '#src/api/operations.ts';
import type { CommandResult, DrbdPeerHints, DrbdUseDataCommand } from '#src/api/types/commands.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import type { Drbd, DrbdResource, Files, Millis } from '#src/host/ports.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { KnownPrerequisite } from '#src/resources/node/local-types.ts';
import {
  answer,
  type DrbdCall,
  drbdCallKey,
  drbdWaits,
  forgetPeerCopy,
  hold,
  newDrbdCall,
  noteFences,
  warningsOfCall,
} from './call.ts';
import { type DrbdCallEvent, nextDrbdState } from './call-machine.ts';
import { createDrbdClaiming, type DrbdClaimingDeps } from './claim-requests.ts';
import type { DrbdClaim } from './claims.ts';
import { createConnectionTimes } from './connection-times.ts';
import { type CopyTracker, type CopyTrackerDeps, createCopyTracker } from './copy-tracker.ts';
import { type DrbdDecision, type DrbdFacts, decideDrbd, hasAllData, isFrozen } from './decision.ts';
import { drbdFacts, drbdProof, isLiveMember, lastFence, POWER_FRESH_MS, proofKey } from './facts.ts';
import { createInSync } from './in-sync.ts';
import { createDrbdStatusCache } from './kernel-status.ts';
import { createLivePeer, type LivePeerDeps } from './live-peer.ts';
import { decideLostMajority } from './lost-majority.ts';
import { createMissedCalls } from './missed-calls.ts';
import { createDrbdNotes, type DrbdNote } from './notes.ts';
import { type OffNowDeps, whyOff } from './off-now.ts';
import { createOutdater, type OutdateReply } from './outdate.ts';
import { connectionTo, findDrbdPeer } from './peer.ts';
import { createProvenOff } from './proven-off.ts';
import { whyNotResume } from './resume.ts';
import type { StartGuard } from './start-guard.ts';
import { createUseData } from './use-data.ts';
import { routeUseData } from './use-data-routing.ts';

export interface DrbdControllerDeps
  extends Omit<DrbdClaimingDeps, 'self' | 'began'>,
    OffNowDeps,
    Pick<LivePeerDeps, 'cutOff' | 'checkDevices'>,
    Pick<CopyTrackerDeps, 'boot' | 'sendReport' | 'unready'>,
    Pick<NodeContext, 'clock' | 'log' | 'config' | 'membership' | 'emit'> {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly quorum: () => QuorumVerdict;
  /** Access to DRBD; undefined on a host without it. */
  readonly drbd: Drbd | undefined;
  /** DRBD resources of cluster.xml; see Groundworks.known. */
  readonly known: () => readonly KnownPrerequisite[];
  /** File for data that must survive a power loss; undefined if none is stored. */
  readonly inSyncPath: string | undefined;
  /** Called when the node may be failing, so that its fence devices are checked in advance. */
  readonly suspect: (node: NodeId) => void;
  /** Whether a fence device reports that the node is on. Unlike `hasPower`, this ignores replies to ping. */
  readonly readsOn: (node: NodeConfig) => Promise<boolean>;
  /** Resolves at the next ledger change, or after `longest` ms. */
  readonly nextChange: (longest: Millis) => Promise<void>;
  readonly fenceTimes: FenceTimes;
  readonly files: Files;
  readonly runDirectory: string;
}

export interface DrbdController extends HandlersOf<'drbd'>, StartGuard {
  /** Resumes the calls left by an earlier daemon, or by handlers that found no daemon. */
  start(): Promise<void>;
  readonly copies: Pick<CopyTracker, 'follow' | 'unready'>;
  /** Executes an operator's decision that another member has forwarded. */
  decided(command: unknown): Promise<CommandResult>;
  /** Decides another member's claim, as coordinator. */
  claimed(claim: DrbdClaim): CommandResult;
  /** Outdates local copies at the request of their Primary. */
  outdate(request: unknown): Promise<OutdateReply>;
  readonly cutOff: LivePeerDeps['cutOff'];
  /** Fences a member that yields. */
  yielded(request: unknown): CommandResult;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  stop(): void;
}

/** Intervals between checks of a call while a handler is waiting, and afterward. */
const HELD_INTERVAL_MS: Millis = 1_000;
const FROZEN_INTERVAL_MS: Millis = 3_000;
/** Time limit for DRBD to resume I/O after an answer. After that, the answer is treated as lost. */
const THAW_MS: Millis = 10_000;
/**
 * After a daemon restart, how long to wait for a handler to reconnect. If it does, the handler passes the answer to
 * DRBD, and `resume-io` is not needed.
 */
const ASKED_AGAIN_MS: Millis = 5_000;
/** How long a handler that was called for a promotion is kept waiting. The start is retried afterward. */
const PROMOTION_HOLD_MS: Millis = 8_000;
const NEGOTIATING: ReadonlySet<DrbdDecision['kind']> = new Set([
  'outdate',
  'announce',
  'claim',
  'will-yield',
  'yield',
]);
const RESUME_TRIES = 5;
const RESUME_PAUSE_MS: Millis = 3_000;

export function createDrbdController(deps: DrbdControllerDeps): DrbdController {
  const { clock, config, membership, emit } = deps;
  const calls = new Map<string, DrbdCall>();
  const notes = createDrbdNotes(deps.files, deps.runDirectory, deps.log);
  const kernelStatus = createDrbdStatusCache(deps.drbd, clock);
  const ending = new AbortController();
  const claiming = createDrbdClaiming({ ...deps, self: deps.self.id, began });
  const known = (): readonly (KnownPrerequisite & { readonly name: string })[] =>
    deps.known().map((one) => ({ ...one, name: one.resource.attributes['resource'] ?? '' }));
  const inSync = createInSync({
    files: deps.files,
    path: deps.inSyncPath,
    clock,
    log: deps.log,
    now: () => known().flatMap(({ ready, name }) => (ready ? [name] : [])),
  });
  const copies = createCopyTracker({ ...deps, known });
  const connectionTimes = createConnectionTimes(clock);
  const missed = createMissedCalls({ ...deps, kernelStatus, callsOf, open: openMissed });
  const choice = createUseData({
    ...deps,
    promotionRefused: missed.promotionRefused,
    copies,
    whyOff: (node) => whyOff(deps, node, ending.signal),
    lastInSync: inSync.last,
  });
  const factsDeps = {
    ...deps,
    reportedProof: notes.reportedProof,
    isChosen: choice.isChosen,
    fencedAt: deps.fenceTimes.of,
    isConfigured: (resource: string) => known().some(({ name }) => name === resource),
    connectedSince,
  };
  const livePeer = createLivePeer({
    ...factsDeps,
    self: deps.self.id,
    copies,
    mayYield: claiming.mayYield,
    cancel: ending.signal,
  });
  const outdate = createOutdater({
    drbd: deps.drbd,
    objection(resource) {
      if (copies.isAhead(resource)) return 'may have newer data';
      return callsOf(resource).some(({ state }) => state === 'held') ? 'is being promoted' : undefined;
    },
  });

  /**
   * When the resource last connected to the peer. A stall of this node is treated as a connection, because one may have been made
   * and lost unnoticed during the stall.
   */
  function connectedSince(resource: string, peer: NodeId): Millis | undefined {
    const times = connectionTimes.of(resource);
    // A connection whose name identifies no node may be the one to this peer.
    const toPeer = [...(times ?? [])].flatMap(([name, at]) =>
      (nodeOfHost(config().nodes, name)?.id ?? peer) === peer ? [at] : [],
    );
    const seen =
      times === undefined ? known().find(({ name }) => name === resource)?.since : Math.max(0, ...toPeer);
    const { last } = membership().stallCheck;
    return last === undefined ? seen : Math.max(seen ?? 0, last);
  }

  /**
   * Returns the nodes that are confirmed off for the resource, or none if the local data is not up to date. Each proof
   * is marked as reported before this returns, because DRBD may continue without these nodes even if the start fails.
   * If DRBD connects to one of them later, that node has booted again.
   */
  async function offFor(resource: string): Promise<readonly string[]> {
    const seen = await kernelStatus.of(resource);
    if (seen === undefined || 'problem' in seen || !hasAllData(seen)) return [];
    if (membership().stallCheck.since !== undefined || !deps.quorum().quorate) return [];
    const off = config().nodes.flatMap((peer) => {
      const before = lastFence(committedLedger(membership().agreement), peer.id);
      const note = { resource, names: [peer.name], address: '' };
      if (peer.id === deps.self.id) return [];
      const key = proofKey(resource, peer.id);
      const found = drbdProof(factsDeps, { note, peer, before, proof: notes.reportedByThisDaemon(key) });
      if (found === undefined) return [];
      notes.markReported(key, found.id);
      return [peer.name];
    });
    if (off.length > 0) await saveNotes();
    return off;
  }

  function callsOf(resource: string): readonly DrbdCall[] {
    return [...calls.values()].filter(({ note, state }) => note.resource === resource && state !== 'over');
  }

  function began(target: NodeConfig, why?: string): void {
    const resources = [...calls.values()].map(({ note }) => note.resource).join(', ');
    const of = resources === '' ? '' : ` (${resources} on ${deps.self.name})`;
    const message = `fencing ${target.name} although it is a live member: ${why ?? `DRBD lost its connection to it and suspended I/O${of}`}`;
    emit({ name: 'drbd.claimed', node: target.name, message });
  }

  function peerOf(hints: DrbdPeerHints): NodeConfig | { readonly problem: string } {
    return findDrbdPeer(config().nodes, deps.self.id, hints);
  }

  function nameOf({ note }: DrbdCall): string {
    const peer = peerOf(note);
    return 'problem' in peer ? note.names.join(', ') || note.address || 'its peer' : peer.name;
  }

  function emitCallEvent(call: DrbdCall, name: EventFields['name'], text: string): void {
    const data = { resource: call.note.resource, why: call.decision?.why ?? '' };
    emit({ name, node: nameOf(call), message: `DRBD ${call.note.resource} ${text}`, data });
  }

  function step(call: DrbdCall, event: DrbdCallEvent): boolean {
    const before = call.state;
    call.state = nextDrbdState(before, event);
    return call.state !== before;
  }

  async function watchCall(key: string, call: DrbdCall): Promise<void> {
    const isDone = (): boolean => ending.signal.aborted || call.state === 'over';
    while (!isDone()) {
      await evaluate(call).catch((error: unknown) =>
        deps.log.error({ error: String(error) }, 'cannot evaluate a DRBD fence-peer call'),
      );
      if (isDone()) break;
      const { promise: poked, resolve } = Promise.withResolvers<void>();
      call.poke = resolve;
      await Promise.race([
        poked,
        deps.nextChange(call.state === 'held' ? HELD_INTERVAL_MS : FROZEN_INTERVAL_MS),
      ]);
    }
    if (calls.get(key) === call && call.state === 'over') calls.delete(key);
    if (ending.signal.aborted) return;
    if (callsOf(call.note.resource).length === 0) copies.endAlone(call.note.resource);
    withdrawUnneededClaim(call);
    void saveNotes();
  }

  function withdrawUnneededClaim({ note }: DrbdCall): void {
    const peer = peerOf(note);
    if ('problem' in peer) return;
    const isWaiting = (other: DrbdCall): boolean => other.state !== 'over' && peerOf(other.note) === peer;
    if (![...calls.values()].some(isWaiting)) claiming.withdraw(peer.id);
  }

  async function evaluate(call: DrbdCall): Promise<void> {
    const drbd = await kernelStatus.of(call.note.resource);
    if (ending.signal.aborted) return;
    // The cluster may have changed while this node was stalled, so no decision is made until its view is confirmed.
    const doubt = membership().stallCheck.confirmed();
    if (doubt !== undefined) return doubt;
    const isSeen = drbd !== undefined && !('problem' in drbd);
    if (isSeen) call.frozen = isFrozen(drbd);
    if (isSeen && !call.frozen) copies.resumed(drbd);
    call.decision = decide(call, drbd);
    if (isSeen && isClaim(call.decision)) call.decision = decideClaim(call, call.decision, drbd);
    if (isSeen && call.frozen && call.state === 'frozen' && isSettled(call.decision))
      call.decision = decideResume(call.decision, drbd);
    // Before a promotion, the kernel calls the handler four times before it gives up, and cannot be interrupted.
    const isUsed = isSeen ? drbd.role === 'Primary' : call.frozen;
    if (call.state === 'held' && !isUsed && clock.now() - call.askedAt > PROMOTION_HOLD_MS)
      return freeze(call, 'impatient');
    if (call.state !== 'held' && (drbd === undefined || (isSeen && !call.frozen)))
      return void step(call, 'thawed');
    switch (call.state) {
      case 'held':
      case 'frozen':
        if (isSeen) negotiate(call, call.decision, drbd);
        return act(call, call.decision);
      case 'answered': {
        const isOver = clock.now() - call.answeredAt >= THAW_MS && call.decision.kind !== 'connected';
        if (isOver) step(call, 'still-frozen');
        return;
      }
      case 'pausing':
        if (clock.now() - call.answeredAt >= RESUME_PAUSE_MS) step(call, 'again');
        return;
      case 'resuming':
      case 'stuck':
      case 'over':
    }
  }

  function decide(
    call: DrbdCall,
    drbd: DrbdResource | { readonly problem: string } | undefined,
  ): DrbdDecision {
    const peer = peerOf(call.note);
    if (!('problem' in peer)) {
      if (hasReconnected(call, peer, drbd)) {
        call.askedAt = clock.now();
        discardFindings(call, peer);
      }
      noteFences(call, membership().agreement, peer.id);
      call.liveSince = isLiveMember(deps, peer.id) ? (call.liveSince ?? clock.now()) : undefined;
      const copy = mayOutdate(drbd) ? livePeer.copyOf(call, drbd.role === 'Primary') : undefined;
      return decideDrbd(drbdFacts(factsDeps, { ...call, peer, copy }, drbd));
    }
    const { resource } = call.note;
    const isBack =
      drbd !== undefined && !('problem' in drbd) && connectionTo(drbd, call.note)?.state === 'Connected';
    if (isBack) return { kind: 'connected', why: `${resource} is connected again`, ends: '' };
    return { kind: 'refuse', why: peer.problem, ends: `${resource} is connected again` };
  }

  /**
   * Whether the peer has been connected since the call began. A call outlasts a connection if another peer keeps the I/O
   * suspended, and the handler may report the next loss late or never. The earlier fence is no proof for that loss.
   */
  function hasReconnected(call: DrbdCall, peer: NodeConfig, drbd: DrbdFacts['drbd']): boolean {
    if (call.state === 'held') return false;
    const isSeen = drbd !== undefined && !('problem' in drbd);
    if (isSeen && connectionTo(drbd, call.note)?.state === 'Connected') return true;
    const mayBeUnreported = call.isMissed || (isSeen && drbd.connections.length > 1);
    return mayBeUnreported && (connectedSince(call.note.resource, peer.id) ?? 0) > call.askedAt;
  }

  function negotiate(call: DrbdCall, { kind }: DrbdDecision, drbd: DrbdResource): void {
    const peer = peerOf(call.note);
    if (NEGOTIATING.has(kind) && !('problem' in peer))
      livePeer.negotiate(call, peer, drbd.role === 'Primary');
  }

  /** Replaces a claim if this node has lost most of the copies, or is yielding because of another resource. */
  function decideClaim(call: DrbdCall, claim: DrbdDecision, drbd: DrbdResource): DrbdDecision {
    const lost = callsOf(drbd.name).flatMap((one) => {
      const peer = peerOf(one.note);
      const decision = decide(one, drbd);
      if ('problem' in peer || !isClaim(decision) || connectionTo(drbd, one.note)?.isClient === true)
        return [];
      return [{ peer, graceOver: decision.kind === 'claim' }];
    });
    const { agreement } = membership();
    const own = decideLostMajority({
      drbd,
      lost: [...new Map(lost.map((one) => [one.peer.id, one])).values()],
      services: known().flatMap(({ name, service }) => (name === drbd.name ? [service] : [])),
      config: config(),
      ledger: committedLedger(agreement),
      view: agreement.activeView,
    });
    if (own !== undefined) return own;
    const yielding = [...calls.values()].find(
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
    const off = [...calls.values()]
      .filter((call) => call.note.resource === drbd.name && isSettled(decide(call, drbd)))
      .map(({ note }) => connectionTo(drbd, note));
    const why = whyNotResume(drbd, off);
    if (why !== undefined)
      return { kind: 'wait', why: `${proven.why}, but ${why}`, ends: `nothing else suspends ${drbd.name}` };
    if (copies.prepareResume(drbd)) return proven;
    const ends =
      'all members have recorded that this copy continues (upgrade the coordinator if it runs an earlier release)';
    return { kind: 'wait', why: proven.why, ends };
  }

  async function act(call: DrbdCall, decision: DrbdDecision): Promise<void> {
    const peer = peerOf(call.note);
    const target = 'problem' in peer ? undefined : peer;
    switch (decision.kind) {
      case 'fenced':
        return target === undefined ? undefined : fenced(call, target);
      case 'outdated':
        return release(call, 'outdated');
      case 'connected':
        if (call.state !== 'held') return;
        step(call, 'settle');
        answer(call, clock, 'connected');
        return emitCallEvent(
          call,
          'drbd.connected',
          `is connected to ${nameOf(call)} again; no fencing was needed`,
        );
      case 'refuse':
        return freeze(call, 'refuse');
      case 'wait':
      case 'outdate':
      case 'will-yield':
        return;
      case 'yield': {
        const detail = claiming.yield();
        if (detail !== '') call.decision = { ...decision, why: `${decision.why}; ${detail}` };
        return;
      }
      case 'look':
        if (target !== undefined) void readPower(call, target);
        return;
      case 'renew':
        if (target !== undefined) claiming.renew(target);
        return;
      case 'announce':
      case 'claim': {
        if (target === undefined) return;
        const detail = claiming.claim(target, decision.kind === 'claim');
        if (detail !== '' && decision.kind === 'claim')
          call.decision = { ...decision, why: `${decision.why}; ${detail}` };
      }
    }
  }

  /** Lets DRBD continue. The proof is reread synchronously, so that nothing can change before the answer is sent. */
  async function fenced(call: DrbdCall, peer: NodeConfig): Promise<void> {
    const proof = drbdProof(factsDeps, { ...call, peer });
    if (proof !== undefined) {
      call.proof = proof.id;
      notes.markReported(proofKey(call.note.resource, peer.id), proof.id);
    }
    return release(call, 'fenced');
  }

  async function release(call: DrbdCall, outcome: 'fenced' | 'outdated'): Promise<void> {
    const detail = call.decision?.why ?? '';
    const isHeld = call.state === 'held';
    if (!isHeld && call.inherited && clock.now() - call.askedAt < ASKED_AGAIN_MS) return;
    if (!step(call, 'settle')) return;
    forgetPeerCopy(call);
    if (isHeld) {
      answer(call, clock, outcome);
      void saveNotes();
      return emitCallEvent(call, `drbd.${outcome}`, `is allowed to continue because ${detail}`);
    }
    call.resumeTries += 1;
    const problem = (await deps.drbd?.resumeIo(call.note.resource))?.reason;
    kernelStatus.forget();
    call.answeredAt = clock.now();
    if (problem === undefined) {
      step(call, 'done');
      if (call.isMissed) void saveNotes();
      return emitCallEvent(call, 'drbd.resumed', `has resumed I/O because ${detail}`);
    }
    call.resumeProblem = problem;
    step(call, call.resumeTries < RESUME_TRIES ? 'failed' : 'give-up');
    emitCallEvent(call, 'drbd.resume-failed', `could not resume I/O although ${detail} (${problem})`);
  }

  function freeze(call: DrbdCall, event: 'refuse' | 'impatient'): void {
    if (call.state !== 'held') return;
    step(call, event);
    answer(call, clock, 'frozen');
    void saveNotes();
    const why = call.decision?.why ?? 'not decided yet';
    if (call.lastFrozenReason === why) return;
    call.lastFrozenReason = why;
    emitCallEvent(call, 'drbd.frozen', `is not allowed to continue: ${why}`);
  }

  async function readPower(call: DrbdCall, peer: NodeConfig): Promise<void> {
    if (call.readingPower || (call.power !== undefined && clock.now() - call.power.at < POWER_FRESH_MS))
      return;
    call.readingPower = true;
    const off = await deps.powerOff(peer, ending.signal);
    const isFenced = nodeRecord(committedLedger(membership().agreement), peer.id).standing === 'fenced';
    const isOn = off === undefined && isFenced && (await deps.readsOn(peer));
    call.readingPower = false;
    call.power = { at: clock.now(), off, isOn };
    call.poke();
  }

  async function saveNotes(): Promise<void> {
    if (deps.drbd === undefined) return;
    // The next daemon detects the missed calls itself.
    const open = [...calls.values()].filter(({ state, isMissed }) => state !== 'over' && !isMissed);
    await notes.write(open.map(({ note }) => note));
  }

  function take(note: DrbdNote, state: 'held' | 'frozen'): DrbdCall {
    const key = drbdCallKey(note);
    const known = calls.get(key);
    if (known !== undefined && known.state !== 'over') return known;
    const call = newDrbdCall(note, clock, state);
    calls.set(key, call);
    return call;
  }

  function begin(call: DrbdCall): void {
    const peer = peerOf(call.note);
    if ('problem' in peer) return;
    discardFindings(call, peer);
    deps.suspect(peer.id);
  }

  /** The findings about one loss do not apply to the next one. */
  function discardFindings(call: DrbdCall, peer: NodeConfig): void {
    call.proof = undefined;
    call.power = undefined;
    forgetPeerCopy(call);
    call.beforeIsKnown = false;
    // DRBD makes a new call only if it has reconnected to the peer since the last one.
    notes.forgetHere(proofKey(call.note.resource, peer.id));
    noteFences(call, membership().agreement, peer.id);
  }

  function openMissed(note: DrbdNote): void {
    const call = take(note, 'frozen');
    call.isMissed = true;
    begin(call);
    emitCallEvent(
      call,
      'drbd.lost',
      `lost its connection to ${nameOf(call)}, and its fence-peer handler has not requested fencing`,
    );
    void watchCall(drbdCallKey(note), call);
  }

  /** Ends the missed calls that a late handler replaces. */
  function endMissed(note: DrbdNote): void {
    const peer = peerOf(note);
    for (const call of callsOf(note.resource).filter(({ isMissed }) => isMissed)) {
      const other = peerOf(call.note);
      if (!('problem' in peer || 'problem' in other) && peer.id !== other.id) continue;
      call.state = 'over';
      calls.delete(drbdCallKey(call.note));
      call.poke();
    }
  }

  function follow(): void {
    copies.follow();
    for (const [name, replica] of new Map(known().map((one) => [one.name, one.replica]))) {
      connectionTimes.observe(name, replica);
      missed.observe(name, replica);
    }
  }

  return {
    async start() {
      if (deps.drbd === undefined) return;
      await inSync.start();
      for (const note of await notes.read()) {
        // A handler may already have contacted this daemon.
        if (calls.has(drbdCallKey(note))) continue;
        const call = take(note, 'frozen');
        begin(call);
        call.inherited = true;
        void watchCall(drbdCallKey(note), call);
      }
      void saveNotes();
    },
    fencePeer({ patience, ...note }) {
      missed.handlerRan(note.resource);
      endMissed(note);
      const isNew = calls.get(drbdCallKey(note)) === undefined;
      const call = take(note, 'held');
      if (!call.inherited && (call.state !== 'held' || isNew)) begin(call);
      call.inherited = false;
      kernelStatus.forget();
      const result = hold(call, { patience }, clock, () => freeze(call, 'impatient'));
      if (isNew) {
        emitCallEvent(
          call,
          'drbd.lost',
          `lost its connection to ${nameOf(call)} and called its fence-peer handler`,
        );
        void watchCall(drbdCallKey(note), call);
      }
      void saveNotes();
      call.poke();
      return result;
    },
    synced({ resource, handler }) {
      const message = `DRBD ${resource}: ${handler === 'unfence-peer' ? 'the peer is up to date again' : 'the local copy is up to date again'}`;
      emit({ name: 'drbd.synced', node: deps.self.name, message, data: { resource, handler } });
      for (const call of calls.values()) if (call.note.resource === resource) call.poke();
    },
    useData: (command) => routeUseData(deps, choice, command),
    provenOff: createProvenOff({ ...deps, names: offFor }),
    whyNotStart: (resource) =>
      choice.isChosen(resource)
        ? `picket drbd use-data ${resource} is in progress`
        : copies.whyStale(resource),
    promotionRefused: missed.promotionRefused,
    copies: { follow, unready: copies.unready },
    decided: (command) => choice.decide(command as DrbdUseDataCommand),
    claimed: (claim) => claiming.heard(claim),
    outdate,
    cutOff: deps.cutOff,
    yielded: (request) => claiming.yielded(request),
    waits: () => drbdWaits(calls.values(), deps.self.name, nameOf),
    warnings: () => [
      ...[...calls.values()].flatMap((call) => warningsOfCall(call, deps.self.name)),
      ...copies.warnings(),
      ...missed.warnings(),
    ],
    // Waiting handlers get no answer. They retry with the next daemon.
    stop() {
      ending.abort();
      inSync.stop();
      copies.stop();
      missed.stop();
      for (const call of calls.values()) {
        call.impatient();
        call.poke();
      }
    },
  };
}

/** With more than two copies, the peer's copy may still be in use through another node. */
function mayOutdate(drbd: DrbdFacts['drbd']): drbd is DrbdResource {
  return drbd !== undefined && !('problem' in drbd) && drbd.connections.length <= 1 && hasAllData(drbd);
}

function isSettled({ kind }: DrbdDecision): boolean {
  return kind === 'fenced' || kind === 'outdated';
}

function isClaim({ kind }: DrbdDecision): boolean {
  return kind === 'announce' || kind === 'claim';
}
