/**
 * Which lockspaces of the kernels' lock manager have to be told new members, from what each node has. A lockspace must never
 * go on while a node has it that the others do not count as a member, and never with different members on two nodes. Pure.
 */
import type { NodeId } from '#src/membership/types.ts';

/** A start of a lockspace on all its members: number of the view, and a count within it. */
export type Round = readonly [view: number, count: number];

/** A lockspace as one node has it. */
export interface Lockspace {
  readonly name: string;
  /**
   * `joining`, `leaving`: a mount or an unmount on that node waits for it. `withdrawn`: the node has left with a dirty journal. An earlier
   * version as coordinator rejects that phase, treats the node as unreachable, and therefore waits for its fence.
   */
  readonly phase: 'joining' | 'in' | 'leaving' | 'withdrawn';
  /** Its last start there; undefined before the first. */
  readonly round: Round | undefined;
  /** Members that it was told then. */
  readonly members: readonly NodeId[];
  /** Whether it was stopped since. */
  readonly stopped: boolean;
  /** Whether the node can replay the journal of a withdrawn node that is still up. Earlier versions cannot, and omit the field. */
  readonly replays?: boolean;
  /** Whether the node is leaving after a normal unmount. Earlier versions cannot distinguish that from a withdrawal, and omit the field. */
  readonly clean?: boolean;
}

export interface LockspacesSeen {
  /** Lockspaces of each member of the view; undefined for one that did not answer. */
  readonly seen: ReadonlyMap<NodeId, readonly Lockspace[] | undefined>;
  /** Nodes outside the view whose kernels may go on: lost and not proven off, or with a daemon that restarts. */
  readonly absent: ReadonlySet<NodeId>;
}

export interface LockspacePlan {
  readonly name: string;
  /** Members that it has, or is to get. */
  readonly members: readonly NodeId[];
  /** `waits`: it has to be started anew, but others may still have it. */
  readonly kind: 'settled' | 'waits' | 'round';
  /** Nodes for which it waits. */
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
  /** Nodes that still have it, though it went on without them: only a reboot helps them. */
  readonly evicted: readonly NodeId[];
  /** Whether a member has it stopped. */
  readonly stopped: boolean;
}

interface NodeLockspace extends Lockspace {
  readonly node: NodeId;
}

export function planLockspaces(input: LockspacesSeen): readonly LockspacePlan[] {
  const all = new Map<string, NodeLockspace[]>();
  for (const [node, lockspaces] of input.seen) {
    for (const lockspace of lockspaces ?? []) {
      const onNodes = all.get(lockspace.name) ?? [];
      onNodes.push({ ...lockspace, node });
      all.set(lockspace.name, onNodes);
    }
  }
  return [...all]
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
  // Where nobody has it yet, anybody may. So it is where it was stopped: another node may have joined with the start that did not arrive.
  const anybody = started.every(({ stopped }) => stopped);
  const holders = anybody ? [...unclear] : before.filter((node) => unclear.has(node));
  const waitsFor = sorted([...new Set([...holders, ...evicted, ...needFence])]);
  const isSettled =
    fresh.length === 0 &&
    left.length === 0 &&
    stays.every(({ stopped, round }) => !stopped && compareRounds(round, last?.round) === 0) &&
    sameNodes(last?.members ?? [], members);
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

function sameNodes(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node, index) => node === b[index]);
}
