/**
 * Handles claims. A claim is a request to fence a live member because DRBD has lost its connection to that member. The
 * coordinator decides each claim and fences the target, unless it is the target itself. A claim can also request that a
 * fenced node be fenced again. A node that yields requests its own fence.
 *
 * A request excludes its target from the view, so it is withdrawn if the fence fails or is no longer needed.
 */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { DrbdClaim } from '#src/cluster/base/call-schemas.ts';
import { result } from '#src/cluster/base/result.ts';
import { outranks } from '#src/cluster/fencing/host-rank.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, NodeId } from '#src/membership/types.ts';
import { createDrbdClaims, type DrbdClaims } from './claims.ts';
import type { DrbdContext } from './context.ts';
import type { CopyTracker } from './copy-tracker.ts';

interface DrbdClaimingDeps extends DrbdContext {
  readonly copies: CopyTracker;
  /** `why` is set if the target requested its own fence. */
  readonly began: (target: NodeConfig, why?: string) => void;
}

export interface DrbdClaiming {
  /**
   * Requests that the target be fenced, and returns the outcome so far. Must be repeated while I/O is suspended. For
   * `ready`, see DrbdClaim.
   */
  claim(target: NodeConfig, ready: boolean): string;
  /** Withdraws this node's claim, because no I/O is waiting for it any longer. */
  withdraw(target: NodeId): void;
  /** False for a while after this node's own fence has been refused or has failed. */
  mayYield(): boolean;
  /** Requests that this node be fenced, and returns the outcome so far. Must be repeated while I/O is suspended. */
  yield(cause?: 'hung-disk'): string;
  /** Fences a member at its own request. */
  yielded(request: { readonly node: NodeId; readonly cause?: string | undefined }): CommandResult;
  /** Requests that a fenced node be fenced again. Must be repeated until that fence has begun. */
  renew(node: NodeConfig): void;
  heard(claim: DrbdClaim): CommandResult;
}

const REPEAT_MS: Millis = 1_000;
// These reasons are in the past tense, because status shows them for a day as the cause of the last failover.
const LOST = 'DRBD lost its connection to the node, and suspended I/O to wait for a fence';
const YIELDED = 'it lost its DRBD connection, and requested a fence so that its services could fail over';
const HUNG = 'its data disk hung, and it requested a fence so that its services could fail over';
/** How long a node that could not be fenced is left alone, so that it can rejoin and settle the loss from its side. */
const SPARE_MS: Millis = 60_000;

interface Sent {
  readonly at: Millis;
  readonly ready: boolean;
  open: boolean;
  words: string;
}

export function createDrbdClaiming(deps: DrbdClaimingDeps): DrbdClaiming {
  const self = deps.self.id;
  /** The claims of one view. They are all resent to the coordinator of the next view. */
  let claims: { readonly epoch: Epoch; readonly of: DrbdClaims } | undefined;
  const running = new Map<NodeId, Promise<unknown>>();
  const sent = new Map<NodeId, Sent>();
  /** Why the last fence of each node failed or could not begin, and when, in monotonic ms. */
  const failures = new Map<NodeId, { readonly at: Millis; readonly message: string }>();

  let yieldedAt = -Infinity;

  /** A node that has asked its peer to fence it must not fence that peer, or both could lose power. */
  function hasYielded(): boolean {
    return deps.clock.now() - yieldedAt < SPARE_MS && recentFailure(self) === undefined;
  }

  function recentFailure(target: NodeId): string | undefined {
    const failure = failures.get(target);
    return failure !== undefined && deps.clock.now() - failure.at < SPARE_MS ? failure.message : undefined;
  }

  function spare(target: NodeId, reasons: readonly string[]): void {
    for (const why of reasons) deps.operators().withdraw(target, why);
    current()?.spare(target);
  }

  function current(): DrbdClaims | undefined {
    const { agreement } = deps.membership();
    const epoch = agreement.activeView?.epoch;
    if (epoch === undefined || !agreement.isCoordinator) return undefined;
    if (!sameEpoch(claims?.epoch, epoch)) {
      const hasPriority = (one: NodeId, other: NodeId): boolean =>
        outranks(
          { config: deps.config(), ledger: committedLedger(agreement), view: agreement.activeView },
          one,
          other,
        );
      claims = { epoch, of: createDrbdClaims(() => deps.clock.now(), hasPriority) };
    }
    return claims?.of;
  }

  /** Fences a node once, regardless of the number of claims. The outcome appears in the ledger. */
  function fence(target: NodeConfig, why?: string): void {
    if (running.has(target.id)) return;
    deps.began(target, why);
    const done = deps.operators().fence({ node: target.name, action: 'configured', why: why ?? LOST });
    running.set(target.id, done);
    void done.then(({ code, message }) => {
      running.delete(target.id);
      const last = sent.get(target.id);
      if (last !== undefined) last.words = message;
      if (code === 'SUCCESS') return void failures.delete(target.id);
      if (code !== 'AGAIN') failures.set(target.id, { at: deps.clock.now(), message });
      spare(target.id, [LOST, YIELDED, HUNG]);
    });
  }

  /** Decides another member's claim, as coordinator. */
  function heard(claim: DrbdClaim): CommandResult {
    const here = current();
    if (here === undefined) return result('AGAIN', 'the coordinator changed');
    if (claim.outdatedProof !== undefined) {
      deps.operators().fenceAgain(claim.target, claim.outdatedProof);
      return result('AGAIN', 'it is being fenced again');
    }
    if (claim.isWithdrawn) {
      spare(claim.target, [LOST]);
      return result('AGAIN', 'the claim was withdrawn');
    }
    // A stale copy must not claim a fence.
    if (claim.target === self && deps.copies.hasOvertaken(claim.asker))
      return result('FAIL', 'the peer has newer data, because this node was fenced; reset this node');
    const failure = recentFailure(claim.target);
    if (failure !== undefined) return result('FAIL', failure);
    const verdict = here.hear(claim);
    switch (verdict.kind) {
      case 'wait':
        return result('AGAIN', 'the link may recover');
      case 'yield':
        return result(
          'AGAIN',
          'the peer has also lost the connection, and is healthier or has the higher fencing priority',
        );
      case 'fence': {
        // The coordinator does not fence itself. If it is the target, the claimant fences it, and the coordinator's own
        // claim against the claimant is refused.
        const target = deps.config().nodes.find(({ id }) => id === claim.target);
        if (target !== undefined && target.id !== self) fence(target);
        return result('SUCCESS', 'it is being fenced');
      }
    }
  }

  async function send(target: NodeConfig, ready: boolean): Promise<string> {
    const claim: DrbdClaim = { asker: self, target: target.id, ready };
    const { agreement } = deps.membership();
    const view = agreement.activeView;
    if (view === undefined) return 'this node has not joined a view';
    if (hasYielded()) return 'this node has requested its own fence';
    if (agreement.isCoordinator) return heard(claim).message;
    const failure = recentFailure(target.id);
    if (failure !== undefined) return failure;
    const { code, message } = await deps.forward('drbd-claim', claim);
    const isSameView = sameEpoch(deps.membership().agreement.activeView?.epoch, view.epoch);
    const isWanted = sent.get(target.id)?.ready === true && !hasYielded();
    if (code === 'SUCCESS' && isSameView && isWanted && view.epoch.proposer === target.id) fence(target);
    return message;
  }

  /** A node cannot fence itself, so a coordinator that yields asks another member to replace it. */
  async function sendYield(cause: string | undefined): Promise<string> {
    const view = deps.membership().agreement.activeView;
    const others = view?.members.filter(({ id }) => id !== self) ?? [];
    const member = others.find(({ id }) => id === view?.epoch.proposer) ?? others[0];
    if (member === undefined) return 'this node has not joined a view';
    yieldedAt = deps.clock.now();
    const answer = await deps.ask(member, 'drbd-yield', { node: self, ...(cause && { cause }) });
    if (answer instanceof Error) return answer.message;
    const { code, message } = answer;
    if (code !== 'SUCCESS') failures.set(self, { at: deps.clock.now(), message });
    return message;
  }

  /** Limits the rate of the requests about a node, and returns the last reply. */
  function repeat(target: NodeId, ready: boolean, request: () => Promise<string>): string {
    const now = deps.clock.now();
    const last = sent.get(target);
    const isDue = last === undefined || now - last.at >= REPEAT_MS || last.ready !== ready;
    if (!isDue || last?.open === true) return last?.words ?? '';
    const mine: Sent = { at: now, ready, open: true, words: last?.words ?? '' };
    sent.set(target, mine);
    void request().then((words) => Object.assign(mine, { words, open: false }));
    return mine.words;
  }

  return {
    claim: (target, ready) => repeat(target.id, ready, () => send(target, ready)),
    withdraw(target) {
      if (sent.get(target)?.ready !== true) return;
      sent.delete(target);
      spare(target, [LOST]);
      const claim: DrbdClaim = { asker: self, target, ready: false, isWithdrawn: true };
      if (!deps.membership().agreement.isCoordinator) void deps.forward('drbd-claim', claim);
    },
    mayYield: () => recentFailure(self) === undefined,
    yield: (cause) => repeat(self, true, () => sendYield(cause)),
    yielded(request) {
      const target = deps.config().nodes.find(({ id }) => id === request.node);
      if (target === undefined) return result('NODE', 'the node is not in cluster.xml');
      const failure = hasYielded() ? 'the peer has also requested its own fence' : recentFailure(target.id);
      if (failure !== undefined) return result('FAIL', failure);
      fence(target, request.cause === 'hung-disk' ? HUNG : YIELDED);
      return result('SUCCESS', 'the fence was requested');
    },
    renew({ id }) {
      const { agreement } = deps.membership();
      const { since } = nodeRecord(committedLedger(agreement), id);
      const claim: DrbdClaim = { asker: self, target: id, ready: false, outdatedProof: since };
      if (agreement.isCoordinator) heard(claim);
      else void deps.forward('drbd-claim', claim);
    },
    heard,
  };
}
