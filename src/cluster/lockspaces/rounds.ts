/**
 * Coordinates lockspace membership changes during one view. A lockspace is stopped on all nodes and then started with
 * the same member list everywhere. If an unreachable node may still have it, the change waits for that node's fence.
 *
 * Each kernel first learns which nodes are dead or have rebooted. Otherwise it would treat them as unmounted, skip
 * their journals, and lose their last writes. A helper process that outlives the daemon holds the lockspaces, so a
 * daemon restart stops nothing.
 */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { LockspaceAnswer, LockspaceBoots, LockspaceOrder } from '#src/cluster/base/call-schemas.ts';
import type { Member, NodeId, View } from '#src/membership/types.ts';
import { type LockspacePlan, type LockspacesSeen, planLockspaces } from './plan.ts';

export interface LockspaceRoundsDeps {
  readonly view: View;
  /** Sends a command to a member, after this node has confirmed its view. Never rejects. */
  readonly order: (member: Member, order: LockspaceOrder) => Promise<LockspaceAnswer>;
  /** Whether this view may decide on lockspace membership. See Coordinator.decisionsBlocked. */
  readonly mayDecide: () => boolean;
  /** See LockspacesSeen. */
  readonly absent: () => ReadonlySet<NodeId>;
  /** The nodes that are confirmed off. */
  readonly off: () => readonly NodeId[];
  /** The boot IDs of the nodes that left the cluster cleanly. */
  readonly left: () => LockspaceBoots;
  readonly clock: Clock;
  /** Called after the members have been queried. */
  readonly changed: () => void;
}

export interface LockspaceRounds {
  /** Queries all members and makes the due changes. Call this after a member's report or a confirmed fence. */
  recheck(): void;
  /** Resolves when the current round has finished or has to wait. Undefined if no round is in progress. */
  underWay(): Promise<void> | undefined;
  /** Lockspaces as last seen. */
  known(): readonly LockspacePlan[];
  /**
   * Whether the node had a lockspace in its last reply. True before its first reply, and for nodes outside the view.
   */
  has(node: NodeId): boolean;
  stop(): void;
}

/** The retry delay after a member did not respond or a lockspace had to wait. */
const RETRY_MS: Millis = 1_000;

export function createLockspaceRounds(deps: LockspaceRoundsDeps): LockspaceRounds {
  const { view, clock } = deps;
  const { epoch, members } = view;
  let plans: readonly LockspacePlan[] = [];
  /** The members that had a lockspace in their last reply, or have not replied yet. */
  const holders = new Set<NodeId>(members.map(({ id }) => id));
  let count = 0;
  let isBusy = false;
  let running: Promise<void> | undefined;
  let isDue = false;
  let isOver = false;
  let cancel: () => void = () => {};

  /** Sends a command to every member. The result is undefined for a member that did not execute it. */
  async function all(
    orderFor: (node: NodeId) => LockspaceOrder | undefined,
  ): Promise<LockspacesSeen['seen']> {
    const answers = await Promise.all(
      members.map(async (member) => {
        const order = orderFor(member.id);
        if (order === undefined) return [member.id, []] as const;
        const answer = await deps.order(member, order);
        if ('foreign' in answer && answer.foreign === true) holders.delete(member.id);
        return [member.id, 'lockspaces' in answer ? answer.lockspaces : undefined] as const;
      }),
    );
    return new Map(answers);
  }

  /** Runs one round. Resolves with false if a later retry is needed. */
  async function once(): Promise<boolean> {
    const seen = await all(() => ({ epoch, step: 'look' }));
    if (isOver) return true;
    plans = planLockspaces({ seen, absent: deps.absent() });
    for (const [node, lockspaces] of seen) {
      if (lockspaces?.length === 0) holders.delete(node);
      else if (lockspaces !== undefined) holders.add(node);
    }
    deps.changed();
    const due = plans.filter(({ kind }) => kind === 'round');
    if (due.length === 0) return !isUnanswered(seen) && plans.every(({ kind }) => kind === 'settled');
    if (!deps.mayDecide()) return false;
    const names = due.map(({ name }) => name);
    const boots = [...members.map(({ id, incarnation }) => [id, incarnation.boot] as const), ...deps.left()];
    const stopped = await all((node) => {
      const here = names.filter((name) => seen.get(node)?.some((one) => one.name === name) === true);
      return here.length === 0 ? undefined : { epoch, step: 'stop', lockspaces: here, boots };
    });
    if (isOver) return true;
    // A stop can take a long time, and the view may have lost the right to decide in the meantime.
    if (isUnanswered(stopped) || !deps.mayDecide()) return false;
    count += 1;
    const started = await start(
      due,
      (plan, node) => [...plan.members, ...plan.left].includes(node) && !plan.withdrawn.includes(node),
    );
    if (isUnanswered(started) || isOver) return isDue;
    // Only the withdrawn node records that its journal is dirty, so it leaves last, after the others have started.
    const isWithdrawn = due.some((plan) => plan.withdrawn.length > 0);
    if (isWithdrawn && isUnanswered(await start(due, (plan, node) => plan.withdrawn.includes(node))))
      return isDue;
    // Other nodes may have joined during the round, so the members are queried again.
    isDue = true;
    return true;
  }

  /** Sends each member the start command for the lockspaces that concern it. */
  function start(
    due: readonly LockspacePlan[],
    concerns: (plan: LockspacePlan, node: NodeId) => boolean,
  ): Promise<LockspacesSeen['seen']> {
    return all((node) => {
      const lockspaces = due
        .filter((plan) => concerns(plan, node))
        .map(({ name, members: next, fresh, left, clean }) => ({ name, members: next, fresh, left, clean }));
      if (lockspaces.length === 0) return undefined;
      return { epoch, step: 'start', round: [epoch.number, count], lockspaces, off: deps.off() };
    });
  }

  async function run(): Promise<void> {
    cancel();
    isBusy = true;
    let isDone = true;
    while (isDue && !isOver) {
      isDue = false;
      isDone = await once();
    }
    isBusy = false;
    if (!isDone && !isOver) cancel = clock.after(RETRY_MS, recheck);
  }

  function recheck(): void {
    isDue = true;
    if (!isBusy && !isOver) running = run();
  }

  return {
    recheck,
    underWay: () => (isBusy ? running : undefined),
    known: () => plans,
    has: (node) => holders.has(node) || !members.some(({ id }) => id === node),
    stop() {
      isOver = true;
      cancel();
    },
  };
}

function isUnanswered(answers: LockspacesSeen['seen']): boolean {
  return [...answers.values()].includes(undefined);
}
