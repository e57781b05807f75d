/** This node's part in `picket shutdown`. Once all services have stopped, it leaves and exits. */
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { type ShutdownRecord, type ShutdownTerms, shutdownOf } from '#src/cluster/ledger/shutdown-record.ts';
import { includesMember } from '#src/membership/epoch.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Member } from '#src/membership/types.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { createShutdownDeadline, type ShutdownDeadline } from './deadline.ts';

export interface ShutdownExecutorDeps
  extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'membership' | 'nextChange'> {
  readonly self: Member;
  readonly node: Pick<NodeDeps, 'exit'>;
  readonly local: Pick<LocalServices, 'deadlineSet'>;
  /** See Departure.leaveWhenPossible. */
  readonly leave: (stays: (why: string) => void) => Promise<void>;
  /** Reevaluates the services if this node is the coordinator. */
  readonly evaluate: () => void;
}

export interface ShutdownExecutor {
  readonly deadline: ShutdownDeadline;
  /** Resolves just before the daemon exits, with whether this node has left cleanly. */
  readonly finished: Promise<boolean>;
  /** The shutdown in which this daemon takes part. */
  current(): ShutdownRecord | undefined;
  /** Why the last attempt to leave has failed, if it has. */
  failure(): string | undefined;
  /** Must be called after each ledger change. */
  follow(): void;
  /** Applies the terms to this node only, because it is not a member or is already leaving. */
  leaveAlone(terms: ShutdownTerms): void;
}

export function createShutdownExecutor(deps: ShutdownExecutorDeps): ShutdownExecutor {
  const { self, clock, log } = deps;
  const finished = Promise.withResolvers<boolean>();
  const deadline = createShutdownDeadline(clock, {
    limited: deps.local.deadlineSet,
    halfOver: deps.evaluate,
    overdue,
  });
  let record: ShutdownRecord | undefined;
  let failure: string | undefined;
  let hasLeft = false;
  let isOverdue = false;
  let isExiting = false;

  function adopt(next: ShutdownRecord): void {
    const before = record;
    record = before?.phase === 'leaving' ? { ...before, poweroff: before.poweroff || next.poweroff } : next;
    if (next.within !== undefined) deadline.limit(next.within);
    if (before?.phase !== 'leaving' && next.phase === 'leaving') void leave();
    if (isOverdue) overdue();
  }

  /** Whether this node must stay to record the departures of the other members, which needs no quorum. */
  function isNeeded(): boolean {
    const { view } = deps.membership().agreement;
    const others = record?.members.filter(({ id }) => id !== self.id) ?? [];
    return view?.epoch.proposer === self.id && others.some((other) => includesMember(view.members, other));
  }

  async function leave(): Promise<void> {
    const end = clock.now() + deps.config().heartbeat.deadtime;
    do await deps.nextChange();
    while (isNeeded() && clock.now() < end);
    await deps.leave((reason) => {
      failure = reason;
      log.error({ reason }, 'the shutdown is waiting because this node cannot leave');
    });
    failure = undefined;
    hasLeft = true;
    exit();
  }

  /** A UPS is about to cut the power. The node is not recorded as left, so no service is treated as stopped (S7). */
  function overdue(): void {
    isOverdue = true;
    if (record?.poweroff !== true || isExiting) return;
    log.error({}, 'the shutdown did not finish in time; powering off anyway');
    exit();
  }

  function exit(): void {
    if (isExiting) return;
    isExiting = true;
    finished.resolve(hasLeft);
    // The response to the operator's command is sent first.
    clock.after(1, () => deps.node.exit?.(record?.poweroff === true));
  }

  return {
    deadline,
    finished: finished.promise,
    current: () => record,
    failure: () => failure,
    follow() {
      const next = shutdownOf(committedLedger(deps.membership().agreement), [self]);
      if (record?.phase === 'stopping' && record.since !== next?.since) {
        record = undefined;
        isOverdue = false;
        deadline.clear();
      }
      if (next !== undefined && next !== record) adopt(next);
    },
    leaveAlone: (terms) => adopt({ ...terms, phase: 'leaving', members: [self], since: clock.wall() }),
  };
}
