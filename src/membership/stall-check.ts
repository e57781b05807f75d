/**
 * A node that has stalled for longer than a deadtime may have been dropped from the cluster. It neither executes nor
 * issues commands until its view is confirmed.
 *
 * With fast_failover, a shorter stall can have that effect too, but needs no check. The node is then in the position of
 * one that has not detected a partition yet: its peers start nothing until it is fenced, and it cannot commit a change.
 *
 * A member queries its coordinator, and the coordinator queries every member. Each replies whether that exact view is
 * active. A stalled coordinator replies only after its own check. The view is abandoned unless all replies confirm it.
 */
import type { Clock, Log, Millis } from '#src/base/ports.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import type { Agreement } from './agreement.ts';
import { includesMember, sameEpoch, sameMember } from './epoch.ts';
import type { Epoch, Member, View } from './types.ts';

export interface StallCheckDeps {
  readonly self: Member;
  readonly keepalive: Millis;
  readonly deadtime: Millis;
  readonly agreement: () => Agreement;
  readonly request: (to: Member, body: Request, timeout: Millis) => Promise<Reply>;
  /** Called when a stall is detected. Queued operations must not start. */
  readonly doubting: () => void;
  /** Called when the view has been abandoned because the other nodes continued without this node. */
  readonly overtaken?: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

export interface StallCheck {
  /** Records that the event loop is running. Call it every keepalive. */
  turned(): void;
  /**
   * Call this immediately before executing or issuing a command, because a command may be read before any timer detects
   * the stall. Returns undefined if no check is pending. Otherwise the promise resolves within a deadtime, with either
   * the same view active or none.
   */
  confirmed(): Promise<void> | undefined;
  /** Answers a stalled member that asks whether its view is still active on this node. */
  answer(from: Member, epoch: Epoch): Promise<Reply>;
  /** When the pending check started, in monotonic ms. */
  readonly since: Millis | undefined;
  /** When the last stall was detected, in monotonic ms. This node may have missed transient events before then. */
  readonly last: Millis | undefined;
  /** A clock that stops while this daemon stalls, because a peer's silence cannot be observed then. */
  observedTime(): Millis;
}

export function createStallCheck(deps: StallCheckDeps): StallCheck {
  const { self, clock, log, deadtime, keepalive } = deps;
  let turnedAt: Millis | undefined;
  let last: Millis | undefined;
  let doubt: { readonly since: Millis; readonly over: Promise<void> } | undefined;
  let stalledTotal: Millis = 0;
  const overdue = (now: Millis): Millis => Math.max(0, now - (turnedAt ?? now) - keepalive);

  function detectStall(): void {
    const now = clock.now();
    const stalledMs = overdue(now);
    stalledTotal += stalledMs;
    turnedAt = turnedAt === undefined ? undefined : Math.max(turnedAt, now);
    if (stalledMs <= deadtime) return;
    last = now;
    const view = deps.agreement().activeView;
    if (view === undefined || doubt !== undefined) return;
    log.warn(
      { stalledMs: Math.round(stalledMs) },
      'this node stalled for longer than deadtime; suspending operations until its view is confirmed',
    );
    // Set `doubt` first: callbacks below read it.
    const mine = { since: now, over: Promise.resolve().then(() => clear(view)) };
    doubt = mine;
    deps.doubting();
  }

  async function clear(view: View): Promise<void> {
    const failure = await confirmationFailure(view);
    doubt = undefined;
    const { activeView } = deps.agreement();
    // The view may already have ended because another pending request was refused. The other nodes have still
    // continued without this node.
    if (activeView === undefined && failure !== undefined) return deps.overtaken?.();
    if (!sameEpoch(activeView?.epoch, view.epoch)) return;
    if (failure === undefined) return log.info({}, 'view confirmed; resuming operations');
    log.warn({ reason: failure }, 'view not confirmed; abandoning it');
    deps.agreement().abandonView();
    deps.overtaken?.();
  }

  async function confirmationFailure({ epoch, members }: View): Promise<string | undefined> {
    const isCoordinator = epoch.proposer === self.id;
    const asked = members.filter((member) =>
      isCoordinator ? !sameMember(member, self) : member.id === epoch.proposer,
    );
    const answers = await Promise.all(
      asked.map(async (member) => {
        try {
          const reply = await deps.request(member, { type: 'confirm', epoch }, deadtime);
          if (reply.type === 'done') return undefined;
          return `node ${member.id}: ${reply.type === 'refused' ? reply.reason : reply.type}`;
        } catch (error) {
          if (error instanceof Error) return error.message;
          throw error;
        }
      }),
    );
    return answers.find((answer) => answer !== undefined);
  }

  return {
    turned() {
      detectStall();
      turnedAt = clock.now();
    },
    confirmed() {
      detectStall();
      return doubt?.over;
    },
    async answer(from, epoch) {
      const refused = (reason: string): Reply => ({
        type: 'refused',
        reason,
        promised: deps.agreement().highestEpoch,
      });
      detectStall();
      if (epoch.proposer === self.id) await doubt?.over;
      const view = deps.agreement().activeView;
      if (view === undefined || !sameEpoch(view.epoch, epoch))
        return refused('that view is not active on this node');
      return includesMember(view.members, from)
        ? { type: 'done' }
        : refused('the sender is not a member of that view');
    },
    observedTime() {
      const now = clock.now();
      return now - stalledTotal - overdue(now);
    },
    get last() {
      return last;
    },
    get since() {
      return doubt?.since;
    },
  };
}
