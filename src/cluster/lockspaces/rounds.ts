/**
 * Leads the lockspaces of all members through changes, as coordinator of one view: stops them wherever they are, then starts them
 * with the same members. Where a node may still have one though nobody hears it, that waits for its fence.
 *
 * Each kernel first learns which nodes are dead or have rebooted. Otherwise it would treat them as unmounted, skip their
 * journals, and lose their last writes. A helper process that outlives the daemon holds the lockspaces, so a daemon
 * restart stops nothing.
 */
import type { Clock, Millis } from '#src/host/ports.ts';
import type { Member, NodeId, View } from '#src/membership/types.ts';
import type { LockspaceAnswer, LockspaceBoots, LockspaceOrder } from './orders.ts';
import { type LockspacePlan, type LockspacesSeen, planLockspaces } from './plan.ts';

export interface LockspaceRoundsDeps {
  readonly view: View;
  /** Gives an order to a member, once this node is sure of its view. Never rejects. */
  readonly order: (member: Member, order: LockspaceOrder) => Promise<LockspaceAnswer>;
  /** Whether this view may decide who still has a lockspace: see Coordinator.decisionsBlocked. */
  readonly mayDecide: () => boolean;
  /** See LockspacesSeen. */
  readonly absent: () => ReadonlySet<NodeId>;
  /** Nodes that are proven off. */
  readonly off: () => readonly NodeId[];
  /** Boot ids of nodes that have left after they had stopped everything. */
  readonly left: () => LockspaceBoots;
  readonly clock: Clock;
  /** Called when they have been looked at. */
  readonly changed: () => void;
}

export interface LockspaceRounds {
  /** Looks at all members, and does what is due. Call it when a member has said so, or a node is proven off. */
  look(): void;
  /** Resolves when the round that is under way is over, or has to wait for something; undefined when none is. */
  underWay(): Promise<void> | undefined;
  /** Lockspaces as last seen. */
  known(): readonly LockspacePlan[];
  /** Whether that member had a lockspace when it answered last. Before its first answer any may have one, and so may a node outside the view. */
  has(node: NodeId): boolean;
  stop(): void;
}

/** Pause before another try, when a member did not answer or a lockspace has to wait. */
const AGAIN_MS: Millis = 1_000;

export function createLockspaceRounds(deps: LockspaceRoundsDeps): LockspaceRounds {
  const { view, clock } = deps;
  const { epoch, members } = view;
  let plans: readonly LockspacePlan[] = [];
  /** Members that had a lockspace when they answered last, or have not answered yet. */
  const holders = new Set<NodeId>(members.map(({ id }) => id));
  let count = 0;
  let isBusy = false;
  let running: Promise<void> | undefined;
  let isDue = false;
  let isOver = false;
  let cancel: () => void = () => {};

  /** Gives everybody an order; undefined for who did not obey. */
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

  /** False when something has to be tried again later. */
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
    // A stop may take long, and what was recorded when it began may have turned out wrong.
    if (isUnanswered(stopped) || !deps.mayDecide()) return false;
    count += 1;
    const started = await start(
      due,
      (plan, node) => [...plan.members, ...plan.left].includes(node) && !plan.withdrawn.includes(node),
    );
    if (isUnanswered(started) || isOver) return isDue;
    // A withdrawn node is the only record of its dirty journal, so it is released last.
    const isWithdrawn = due.some((plan) => plan.withdrawn.length > 0);
    if (isWithdrawn && isUnanswered(await start(due, (plan, node) => plan.withdrawn.includes(node))))
      return isDue;
    // Look again: others may have joined meanwhile.
    isDue = true;
    return true;
  }

  /** Sends each member the start of the lockspaces that concern it. */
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
    if (!isDone && !isOver) cancel = clock.after(AGAIN_MS, look);
  }

  function look(): void {
    isDue = true;
    if (!isBusy && !isOver) running = run();
  }

  return {
    look,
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
