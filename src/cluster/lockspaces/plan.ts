/**
 * Decides which lockspaces need a new member list, based on the state of each node. A lockspace must never run while a
 * node that is not in its member list still has it, or with different member lists on two nodes.
 */
import { sameItems } from '#src/base/json.ts';
import type { Lockspace } from '#src/cluster/base/call-schemas.ts';
import type { NodeId } from '#src/membership/types.ts';

/** Identifies a start of a lockspace on all its members, by the view number and a counter within the view. */
export type Round = readonly [view: number, count: number];

export interface LockspacesSeen {
  /** The lockspaces of each member of the view. Undefined for a member that did not respond. */
  readonly seen: ReadonlyMap<NodeId, readonly Lockspace[] | undefined>;
  /** Nodes outside the view whose kernels may still run: lost but not confirmed off, or restarting their daemon. */
  readonly absent: ReadonlySet<NodeId>;
}

export interface LockspacePlan {
  readonly name: string;
  /** The current or planned members. */
  readonly members: readonly NodeId[];
  /** `waits` means that the lockspace must be restarted, but other nodes may still have it. */
  readonly kind: 'settled' | 'waits' | 'round';
  /** The nodes that it is waiting for. */
  readonly waitsFor: readonly NodeId[];
  /** Members that join with this round, and nodes that leave. */
  readonly fresh: readonly NodeId[];
  readonly left: readonly NodeId[];
  /** The nodes of `left` that unmounted normally. The journal of any other former member is replayed. */
  readonly clean: readonly NodeId[];
  /** The nodes of `left` that withdrew. */
  readonly withdrawn: readonly NodeId[];
  /** Members that can replay the journal of a withdrawn node only after that node is fenced. */
  readonly cannotReplay: readonly NodeId[];
  /** Nodes that still have the lockspace although it continued without them. They must be rebooted. */
  readonly evicted: readonly NodeId[];
  /** Whether the lockspace is stopped on any member. */
  readonly stopped: boolean;
}

interface NodeLockspace extends Lockspace {
  readonly node: NodeId;
}

export function planLockspaces(input: LockspacesSeen): readonly LockspacePlan[] {
  const all = [...input.seen].flatMap(([node, lockspaces = []]) =>
    lockspaces.map((one) => ({ ...one, node })),
  );
  return [...Map.groupBy(all, ({ name }) => name)]
    .map(([name, onNodes]) => planOne(name, onNodes, input))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function planOne(
  name: string,
  onNodes: readonly NodeLockspace[],
  { seen, absent }: LockspacesSeen,
): LockspacePlan {
  const started = onNodes.filter(({ phase, round }) => phase !== 'joining' && round !== undefined);
  const last = started.toSorted((a, b) => compareRounds(b.round, a.round))[0];
  const isEvicted = ({ node, phase }: NodeLockspace): boolean =>
    phase === 'in' && last !== undefined && !last.members.includes(node);
  const stays = started.filter((one) => one.phase === 'in' && !isEvicted(one));
  const fresh = nodesOf(onNodes.filter(({ phase }) => phase === 'joining'));
  const members = sorted([...nodesOf(stays), ...fresh]);
  const leaving = onNodes.filter(({ phase }) => phase === 'leaving');
  const clean = nodesOf(leaving.filter((one) => one.clean === true));
  const withdrawn = nodesOf(onNodes.filter(({ phase }) => phase === 'withdrawn'));
  const left = sorted([...nodesOf(leaving), ...withdrawn]);
  const cannotReplay = withdrawn.length === 0 ? [] : nodesOf(stays.filter((one) => one.replays !== true));
  const needFence = cannotReplay.length === 0 ? [] : withdrawn;
  const evicted = nodesOf(started.filter(isEvicted));
  const before = sorted([...new Set(started.flatMap((one) => one.members))]);
  const silent = [...seen].flatMap(([node, lockspaces]) => (lockspaces === undefined ? [node] : []));
  const unclear = new Set([...absent, ...silent]);
  // If the lockspace is new or stopped on all members, any unreachable node may have it, because that node may have
  // joined in a start that no member received.
  const mayBeAnywhere = started.every(({ stopped }) => stopped);
  const holders = mayBeAnywhere ? [...unclear] : before.filter((node) => unclear.has(node));
  const waitsFor = sorted([...new Set([...holders, ...evicted, ...needFence])]);
  const isSettled =
    fresh.length === 0 &&
    left.length === 0 &&
    stays.every(({ stopped, round }) => !stopped && compareRounds(round, last?.round) === 0) &&
    sameItems(last?.members ?? [], members);
  const kind = isSettled ? 'settled' : waitsFor.length > 0 ? 'waits' : 'round';
  const isStopped = stays.some(({ stopped }) => stopped);
  return {
    name,
    members,
    kind,
    waitsFor: isSettled ? [] : waitsFor,
    fresh,
    left,
    clean,
    withdrawn,
    cannotReplay,
    evicted,
    stopped: isStopped,
  };
}

function compareRounds(a: Round | undefined, b: Round | undefined): number {
  return (a?.[0] ?? 0) - (b?.[0] ?? 0) || (a?.[1] ?? 0) - (b?.[1] ?? 0);
}

function nodesOf(onNodes: readonly NodeLockspace[]): readonly NodeId[] {
  return sorted(onNodes.map(({ node }) => node));
}

function sorted(nodes: readonly NodeId[]): readonly NodeId[] {
  return nodes.toSorted((a, b) => a - b);
}
