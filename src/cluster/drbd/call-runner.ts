/** Executes the decisions about a call of DRBD's fence-peer handler, until the I/O is no longer suspended. */
import { type DrbdResource, type Millis, waitAtMost } from '#src/base/ports.ts';
import { createSharedRuns } from '#src/base/queue.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { isUp } from '#src/drbd/condition.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { answer, type DrbdCall, forgetPeerCopy, step } from './call.ts';
import { type CallDeciderDeps, createCallDecider } from './call-decider.ts';
import { type DrbdDecision, isFrozen } from './decision.ts';
import { drbdProof, POWER_FRESH_MS, proofKey } from './facts.ts';
import type { DrbdNotes } from './notes.ts';

interface CallRunnerDeps extends CallDeciderDeps {
  readonly notes: DrbdNotes;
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

export function createCallRunner(deps: CallRunnerDeps): {
  watch(call: DrbdCall): Promise<void>;
  freeze(call: DrbdCall, event: 'refuse' | 'impatient'): void;
} {
  const { calls, cancel, claiming, clock, copies, livePeer, membership, notes } = deps;
  const decide = createCallDecider(deps);
  // A BMC has too few sessions for a reading per resource.
  const shareReading = createSharedRuns<NonNullable<DrbdCall['power']>>();

  async function watch(call: DrbdCall): Promise<void> {
    const isDone = (): boolean => cancel.aborted || call.state === 'over';
    while (!isDone()) {
      await evaluate(call).catch((error: unknown) =>
        deps.log.error({ error: String(error) }, 'cannot evaluate a DRBD fence-peer call'),
      );
      if (isDone()) break;
      const { promise: poked, resolve } = Promise.withResolvers<void>();
      call.poke = resolve;
      await waitAtMost(clock, call.state === 'held' ? HELD_INTERVAL_MS : FROZEN_INTERVAL_MS, poked);
    }
    if (call.state === 'over') calls.remove(call);
    if (cancel.aborted) return;
    if (calls.of(call.note.resource).length === 0) copies.endAlone(call.note.resource);
    withdrawUnneededClaim(call);
    void calls.save();
  }

  function withdrawUnneededClaim({ note }: DrbdCall): void {
    const peer = calls.peerOf(note);
    if ('problem' in peer) return;
    const isWaiting = (other: DrbdCall): boolean =>
      other.state !== 'over' && calls.peerOf(other.note) === peer;
    if (!calls.all().some(isWaiting)) claiming.withdraw(peer.id);
  }

  async function evaluate(call: DrbdCall): Promise<void> {
    const { loss } = call;
    const drbd = await deps.drbd.recent(call.note.resource);
    if (cancel.aborted) return;
    // The reading may predate a call that has arrived in the meantime.
    if (call.loss !== loss) return evaluate(call);
    // The cluster may have changed while this node was stalled, so no decision is made until its view is confirmed.
    const doubt = membership().stallCheck.confirmed();
    if (doubt !== undefined) return doubt;
    const isSeen = isUp(drbd);
    if (isSeen) call.frozen = isFrozen(drbd);
    call.isWritable = isSeen && drbd.role === 'Primary' && drbd.suspended.length === 0;
    if (isSeen && !call.frozen) copies.resumed(drbd);
    call.decision = decide(call, drbd);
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

  function negotiate(call: DrbdCall, { kind, remedy }: DrbdDecision, drbd: DrbdResource): void {
    // The peer has the only current copy, and must not outdate it.
    if (remedy === 'fence-this-node') return;
    const peer = calls.peerOf(call.note);
    if (NEGOTIATING.has(kind) && !('problem' in peer))
      livePeer.negotiate(call, peer, drbd.role === 'Primary');
  }

  async function act(call: DrbdCall, decision: DrbdDecision): Promise<void> {
    const peer = calls.peerOf(call.note);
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
        return calls.emit(
          call,
          'drbd.connected',
          `is connected to ${calls.nameOf(call)} again; no fencing was needed`,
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
    const proof = drbdProof(deps, { ...call, peer });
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
    if (call.frozen) copies.continuesAlone(call.note.resource);
    if (isHeld) {
      answer(call, clock, outcome);
      void calls.save();
      return calls.emit(call, `drbd.${outcome}`, `is allowed to continue because ${detail}`);
    }
    call.resumeTries += 1;
    const problem = (await deps.drbd.resumeIo(call.note.resource))?.reason;
    deps.drbd.invalidate(call.note.resource);
    call.answeredAt = clock.now();
    if (problem === undefined) {
      step(call, 'done');
      if (call.isMissed) void calls.save();
      return calls.emit(call, 'drbd.resumed', `has resumed I/O because ${detail}`);
    }
    call.resumeProblem = problem;
    step(call, call.resumeTries < RESUME_TRIES ? 'failed' : 'give-up');
    calls.emit(call, 'drbd.resume-failed', `could not resume I/O although ${detail} (${problem})`);
  }

  /** Answers the waiting handlers that the I/O must stay suspended. */
  function freeze(call: DrbdCall, event: 'refuse' | 'impatient'): void {
    if (call.state !== 'held') return;
    step(call, event);
    answer(call, clock, 'frozen');
    void calls.save();
    const why = call.decision?.why ?? 'not decided yet';
    if (call.isWritable || call.lastFrozenReason === why) return;
    call.lastFrozenReason = why;
    calls.emit(call, 'drbd.frozen', `is not allowed to continue: ${why}`);
  }

  async function readPower(call: DrbdCall, peer: NodeConfig): Promise<void> {
    if (call.readingPower || (call.power !== undefined && clock.now() - call.power.at < POWER_FRESH_MS))
      return;
    call.readingPower = true;
    call.power = await shareReading(peer.id, async () => {
      const off = await deps.powerOff(peer);
      const isFenced = nodeRecord(committedLedger(membership().agreement), peer.id).standing === 'fenced';
      const isOn = off === undefined && isFenced && (await deps.readsOn(peer));
      return { at: clock.now(), off, isOn };
    });
    call.readingPower = false;
    call.poke();
  }

  return { watch, freeze };
}
