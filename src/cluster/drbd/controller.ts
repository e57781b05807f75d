/**
 * Answers DRBD when it has lost a peer and has frozen its I/O: has the peer fenced if need be, tells DRBD when it is
 * off, and lets the I/O go on by itself when the handler could not wait so long.
 *
 * However many resources ask, a node is fenced once: a lost node has its one fence, and all claims on a live one are
 * one claim. A wrong "it is off" would let two nodes write: what can't be proven stays frozen, visible in status.
 */

import type { HandlersOf } from '#src/api/operations.ts';
import type { CommandResult, DrbdPeerHints, DrbdUseDataCommand } from '#src/api/types/commands.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { Drbd, DrbdResource, Files, Millis } from '#src/host/ports.ts';
import { ledgerInForce } from '#src/membership/ledger.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { KnownGround } from '#src/resources/node/local-types.ts';
import {
  answer,
  type DrbdCall,
  drbdCallKey,
  drbdWaits,
  hold,
  newDrbdCall,
  noteFences,
  warningsOfCall,
} from './call.ts';
import { type DrbdCallEvent, nextDrbdState } from './call-machine.ts';
import { createDrbdClaiming, type DrbdClaimingDeps } from './claim-requests.ts';
import type { DrbdClaim } from './claims.ts';
import { type CopyTracker, type CopyTrackerDeps, createCopyTracker } from './copy-tracker.ts';
import { type DrbdDecision, decideDrbd, hasAllData, isFrozen } from './decision.ts';
import { drbdFacts, drbdProof, lastFence, POWER_FRESH_MS, proofKey } from './facts.ts';
import { createInSync } from './in-sync.ts';
import { createDrbdSight } from './kernel-status.ts';
import { createDrbdNotes, type DrbdNote } from './notes.ts';
import { type OffNowDeps, whyOff } from './off-now.ts';
import { connectionTo, findDrbdPeer } from './peer.ts';
import { createProvenOff } from './proven-off.ts';
import { whyNotResume } from './resume.ts';
import type { StartGuard } from './start-guard.ts';
import { createUseData } from './use-data.ts';
import { routeUseData } from './use-data-routing.ts';

export interface DrbdControllerDeps
  extends Omit<DrbdClaimingDeps, 'self' | 'began'>,
    OffNowDeps,
    Pick<CopyTrackerDeps, 'boot' | 'tell' | 'unready'>,
    Pick<NodeContext, 'clock' | 'log' | 'config' | 'membership' | 'emit'> {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly quorum: () => QuorumVerdict;
  /** Access to DRBD; undefined on a host without it. */
  readonly drbd: Drbd | undefined;
  /** DRBD resources of cluster.xml; see Groundworks.known. */
  readonly known: () => readonly KnownGround[];
  readonly ask: ClusterRpc['ask'];
  /** File for what has to survive a loss of power; undefined where nothing is stored. */
  readonly inSyncPath: string | undefined;
  /** Called when something may be wrong with the node: its fence devices are checked while there is time. */
  readonly suspect: (node: NodeId) => void;
  /** Resolves at the next change of the ledger, or after so long. */
  readonly nextChange: (longest: Millis) => Promise<void>;
  readonly fenceTimes: FenceTimes;
  readonly files: Files;
  readonly runFolder: string;
}

export interface DrbdController extends HandlersOf<'drbd'>, StartGuard {
  /** Takes up the calls that an earlier daemon, or handlers without a daemon, left. */
  start(): Promise<void>;
  readonly copies: Pick<CopyTracker, 'follow' | 'unready'>;
  /** Carries out an operator's decision that another member has passed on. */
  decided(command: unknown): Promise<CommandResult>;
  /** Decides another member's claim, as coordinator. */
  claimed(claim: DrbdClaim): CommandResult;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  stop(): void;
}

/** Pauses between two looks at a call while a handler waits, and later. */
const HELD_PACE_MS: Millis = 1_000;
const FROZEN_PACE_MS: Millis = 3_000;
/** How long DRBD may take to go on when it is told to: after that the answer was lost. */
const THAW_MS: Millis = 10_000;
/** How long a handler that has lost its daemon may take to ask the next one: then that handler tells DRBD. */
const ASKED_AGAIN_MS: Millis = 5_000;
/** How long a handler is held that was called for a promotion: the start tries again. */
const PROMOTION_PATIENCE_MS: Millis = 8_000;
const RESUME_TRIES = 5;
const RESUME_PAUSE_MS: Millis = 3_000;

export function createDrbdController(deps: DrbdControllerDeps): DrbdController {
  const { clock, config, membership, emit } = deps;
  const calls = new Map<string, DrbdCall>();
  const notes = createDrbdNotes(deps.files, deps.runFolder, deps.log);
  const sight = createDrbdSight(deps.drbd, clock);
  const ending = new AbortController();
  const claiming = createDrbdClaiming({ ...deps, self: deps.self.id, began });
  const known = (): readonly (KnownGround & { readonly name: string })[] =>
    deps.known().map((one) => ({ ...one, name: one.resource.attributes['resource'] ?? '' }));
  const inSync = createInSync({
    files: deps.files,
    path: deps.inSyncPath,
    clock,
    log: deps.log,
    now: () => known().flatMap(({ ready, name }) => (ready ? [name] : [])),
  });
  const copies = createCopyTracker({ ...deps, known });
  const choice = createUseData({
    ...deps,
    copies,
    whyOff: (node) => whyOff(deps, node, ending.signal),
    lastInSync: inSync.last,
  });
  const factsDeps = {
    ...deps,
    told: notes.told,
    isChosen: choice.isChosen,
    fencedAt: deps.fenceTimes.of,
    isConfigured: (resource: string) => known().some(({ name }) => name === resource),
    connectedSince,
  };

  /** A connection that was made and lost while this node stood still was seen by nobody here. */
  function connectedSince(resource: string): Millis | undefined {
    const seen = known().find(({ name }) => name === resource)?.since;
    const { last } = membership().stallCheck;
    return last === undefined ? seen : Math.max(seen ?? 0, last);
  }

  /**
   * Names of the nodes that are proven off for the resource; none where data is missing here. They are noted as told first:
   * DRBD may go on without them though the start fails, and what it is connected to later is another boot of theirs.
   */
  async function offFor(resource: string): Promise<readonly string[]> {
    const seen = await sight.of(resource);
    if (seen === undefined || 'problem' in seen || !hasAllData(seen)) return [];
    if (membership().stallCheck.since !== undefined || !deps.quorum().quorate) return [];
    const off = config().nodes.flatMap((peer) => {
      const before = lastFence(ledgerInForce(membership().agreement), peer.id);
      const note = { resource, names: [peer.name], address: '' };
      if (peer.id === deps.self.id) return [];
      const key = proofKey(resource, peer.id);
      const found = drbdProof(factsDeps, { note, peer, before, proof: notes.toldHere(key) });
      if (found === undefined) return [];
      notes.tell(key, found.id);
      return [peer.name];
    });
    if (off.length > 0) await noteAll();
    return off;
  }

  function began(target: NodeConfig): void {
    const resources = [...calls.values()].map(({ note }) => note.resource).join(', ');
    const of = resources === '' ? '' : ` (${resources} on ${deps.self.name})`;
    const message = `fencing ${target.name}, which is alive in the cluster: DRBD has lost it and is frozen${of}`;
    emit({ name: 'drbd.claimed', node: target.name, message });
  }

  function peerOf(hints: DrbdPeerHints): NodeConfig | { readonly problem: string } {
    return findDrbdPeer(config().nodes, deps.self.id, hints);
  }

  function nameOf({ note }: DrbdCall): string {
    const peer = peerOf(note);
    return 'problem' in peer ? note.names.join(', ') || note.address || 'its peer' : peer.name;
  }

  function tell(call: DrbdCall, name: EventFields['name'], text: string): void {
    const data = { resource: call.note.resource, why: call.decision?.why ?? '' };
    emit({ name, node: nameOf(call), message: `DRBD ${call.note.resource}: ${text}`, data });
  }

  function step(call: DrbdCall, event: DrbdCallEvent): boolean {
    const before = call.state;
    call.state = nextDrbdState(before, event);
    return call.state !== before;
  }

  async function attend(key: string, call: DrbdCall): Promise<void> {
    const isDone = (): boolean => ending.signal.aborted || call.state === 'over';
    while (!isDone()) {
      await look(call).catch((error: unknown) =>
        deps.log.error({ error: String(error) }, 'a call of DRBD could not be looked at'),
      );
      if (isDone()) break;
      const { promise: poked, resolve } = Promise.withResolvers<void>();
      call.poke = resolve;
      await Promise.race([poked, deps.nextChange(call.state === 'held' ? HELD_PACE_MS : FROZEN_PACE_MS)]);
    }
    if (calls.get(key) === call && call.state === 'over') calls.delete(key);
    void noteAll();
  }

  async function look(call: DrbdCall): Promise<void> {
    const drbd = await sight.of(call.note.resource);
    if (ending.signal.aborted) return;
    // A node that stood still may have been overtaken: nothing it knows counts before its view is confirmed.
    const doubt = membership().stallCheck.confirmed();
    if (doubt !== undefined) return doubt;
    const isSeen = drbd !== undefined && !('problem' in drbd);
    if (isSeen) call.frozen = isFrozen(drbd);
    call.decision = decide(call, drbd);
    if (isSeen && call.state === 'frozen' && call.decision.kind === 'fenced')
      call.decision = decideResume(call.decision, drbd);
    // Before a promotion the kernel asks four times until it gives up, and nothing interrupts that.
    const isUsed = isSeen && drbd.role === 'Primary';
    if (call.state === 'held' && !isUsed && clock.now() - call.askedAt > PROMOTION_PATIENCE_MS)
      return freeze(call, 'impatient');
    if (call.state !== 'held' && (drbd === undefined || (isSeen && !call.frozen)))
      return void step(call, 'thawed');
    switch (call.state) {
      case 'held':
      case 'frozen':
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
      noteFences(call, membership().agreement, peer.id);
      return decideDrbd(drbdFacts(factsDeps, { ...call, peer }, drbd));
    }
    const { resource } = call.note;
    const isBack =
      drbd !== undefined && !('problem' in drbd) && connectionTo(drbd, call.note)?.state === 'Connected';
    if (isBack) return { kind: 'connected', why: `${resource} is connected again`, ends: '' };
    return { kind: 'refuse', why: peer.problem, ends: `${resource} is connected again` };
  }

  /** The handler's answer is about one peer, but `resume-io` continues without all of them. */
  function decideResume(proven: DrbdDecision, drbd: DrbdResource): DrbdDecision {
    const off = [...calls.values()]
      .filter((call) => call.note.resource === drbd.name && decide(call, drbd).kind === 'fenced')
      .map(({ note }) => connectionTo(drbd, note));
    const why = whyNotResume(drbd, off);
    if (why === undefined) return proven;
    return { kind: 'wait', why: `${proven.why}, but ${why}`, ends: `nothing else suspends ${drbd.name}` };
  }

  async function act(call: DrbdCall, decision: DrbdDecision): Promise<void> {
    const peer = peerOf(call.note);
    const target = 'problem' in peer ? undefined : peer;
    switch (decision.kind) {
      case 'fenced':
        return target === undefined ? undefined : fenced(call, target);
      case 'connected':
        if (call.state !== 'held') return;
        step(call, 'settle');
        answer(call, clock, 'connected');
        return tell(call, 'drbd.connected', `${decision.why}; nobody was fenced for it`);
      case 'refuse':
        return freeze(call, 'refuse');
      case 'wait':
        return;
      case 'look':
        if (target !== undefined) void readPower(call, target);
        return;
      case 'announce':
      case 'claim': {
        if (target === undefined) return;
        const words = claiming.claim(target, decision.kind === 'claim');
        if (words !== '' && decision.kind === 'claim')
          call.decision = { ...decision, why: `${decision.why}; ${words}` };
      }
    }
  }

  /** Tells DRBD to go on. The proof is read again in this very turn: between it and the answer nothing may happen. */
  async function fenced(call: DrbdCall, peer: NodeConfig): Promise<void> {
    const proof = drbdProof(factsDeps, { ...call, peer });
    const words = call.decision?.why ?? '';
    if (proof !== undefined) {
      call.proof = proof.id;
      notes.tell(proofKey(call.note.resource, peer.id), proof.id);
    }
    if (call.state === 'held') {
      step(call, 'settle');
      answer(call, clock, 'fenced');
      void noteAll();
      return tell(call, 'drbd.fenced', `told that it may go on: ${words}`);
    }
    if (call.inherited && clock.now() - call.askedAt < ASKED_AGAIN_MS) return;
    if (!step(call, 'settle')) return;
    call.resumeTries += 1;
    const problem = (await deps.drbd?.resumeIo(call.note.resource))?.reason;
    sight.forget();
    call.answeredAt = clock.now();
    if (problem === undefined) {
      step(call, 'done');
      return tell(call, 'drbd.resumed', `its I/O goes on: ${words}`);
    }
    call.resumeProblem = problem;
    step(call, call.resumeTries < RESUME_TRIES ? 'failed' : 'give-up');
    tell(call, 'drbd.resume-failed', `${words}, but its I/O could not be let go on: ${problem}`);
  }

  function freeze(call: DrbdCall, event: 'refuse' | 'impatient'): void {
    if (call.state !== 'held') return;
    step(call, event);
    answer(call, clock, 'frozen');
    void noteAll();
    const why = call.decision?.why ?? 'nothing is known of it yet';
    if (call.saidFrozen === why) return;
    call.saidFrozen = why;
    tell(call, 'drbd.frozen', `stays as it is: ${why}`);
  }

  async function readPower(call: DrbdCall, peer: NodeConfig): Promise<void> {
    if (call.readingPower || (call.power !== undefined && clock.now() - call.power.at < POWER_FRESH_MS))
      return;
    call.readingPower = true;
    const off = await deps.powerOff(peer, ending.signal);
    call.readingPower = false;
    call.power = { at: clock.now(), off };
    call.poke();
  }

  async function noteAll(): Promise<void> {
    if (deps.drbd === undefined) return;
    await notes.write([...calls.values()].filter(({ state }) => state !== 'over').map(({ note }) => note));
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
    // A new loss: findings about the one before say nothing of it.
    call.proof = undefined;
    call.power = undefined;
    call.beforeIsKnown = false;
    // DRBD does not ask again unless it has been connected since.
    notes.forgetHere(proofKey(call.note.resource, peer.id));
    noteFences(call, membership().agreement, peer.id);
    deps.suspect(peer.id);
  }

  return {
    async start() {
      if (deps.drbd === undefined) return;
      await inSync.start();
      for (const note of await notes.read()) {
        // A handler may have asked this daemon already.
        if (calls.has(drbdCallKey(note))) continue;
        const call = take(note, 'frozen');
        begin(call);
        call.inherited = true;
        void attend(drbdCallKey(note), call);
      }
      void noteAll();
    },
    fencePeer({ patience, ...note }) {
      const isNew = calls.get(drbdCallKey(note)) === undefined;
      const call = take(note, 'held');
      if (!call.inherited && (call.state !== 'held' || isNew)) begin(call);
      call.inherited = false;
      sight.forget();
      const result = hold(call, { patience }, clock, () => freeze(call, 'impatient'));
      if (isNew) {
        tell(call, 'drbd.lost', `has lost ${nameOf(call)} and asks to have it fenced`);
        void attend(drbdCallKey(note), call);
      }
      void noteAll();
      call.poke();
      return result;
    },
    synced({ resource, handler }) {
      const message = `DRBD ${resource}: ${handler === 'unfence-peer' ? 'its peer has all data again' : 'all data is here again'}`;
      emit({ name: 'drbd.synced', node: deps.self.name, message, data: { resource, handler } });
      for (const call of calls.values()) if (call.note.resource === resource) call.poke();
    },
    useData: (command) => routeUseData(deps, choice, command),
    provenOff: createProvenOff({ ...deps, names: offFor }),
    whyNotStart: (resource) =>
      choice.isChosen(resource)
        ? `picket drbd use-data ${resource} is in progress`
        : copies.whyStale(resource),
    copies,
    decided: (command) => choice.decide(command as DrbdUseDataCommand),
    claimed: (claim) => claiming.heard(claim),
    waits: () => drbdWaits(calls.values(), deps.self.name, nameOf),
    warnings: () => [
      ...[...calls.values()].flatMap((call) => warningsOfCall(call, deps.self.name)),
      ...copies.warnings(),
    ],
    // Handlers get no answer: they ask the next daemon.
    stop() {
      ending.abort();
      inSync.stop();
      copies.stop();
      for (const call of calls.values()) {
        call.impatient();
        call.poke();
      }
    },
  };
}
