/**
 * Detects two nodes that fence each other repeatedly, since another fence will not repair the fault between them. The
 * count comes from the ledger, which every member has. The returning node is excluded (loop-guard.ts).
 */
import type { Millis } from '#src/base/ports.ts';
import { LET_IN_RECORD, type LetIn } from '#src/cluster/ledger/fence-record.ts';
import { type FenceFacts, fenceFacts } from '#src/cluster/ledger/records.ts';
import { times } from '#src/conditions/format.ts';
import { FENCE_LOOP_LIMIT } from '#src/config/defaults.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** The period in which fences are counted. */
export const LOOP_WINDOW_MS: Millis = 3_600_000;

/** A fence loop between two nodes. While it lasts, `node` must not rejoin a view that contains `other`. */
export interface FenceLoop {
  readonly node: NodeId;
  readonly other: NodeId;
  /** The number of fences between the two nodes in the last hour. */
  readonly count: number;
  /** When the last of these fences ended, wall-clock ms. */
  readonly since: Millis;
  /** When the number of fences in the last hour is back within the limit, wall-clock ms. */
  readonly until: Millis;
}

const LET_IN = 'let-in:';

export function letInKey(node: NodeId): string {
  return `${LET_IN}${node}`;
}

/** The node that a `let-in:` key refers to. Undefined for other keys. */
export function letInNode(key: string): NodeId | undefined {
  return key.startsWith(LET_IN) ? Number(key.slice(LET_IN.length)) : undefined;
}

/** Builds the record that admits the node. It covers all fences so far in which the node was fencer or target. */
export function letIn(ledger: Ledger, node: NodeId, who: string, now: Millis): LetIn {
  const fences = fenceFacts(ledger).filter(({ record }) => record.node === node || record.by === node);
  return { who, since: now, fences: fences.map(({ id }) => id) };
}

/** `fence_loop_limit` of cluster.xml, or its default. */
export function loopLimit({ fencing }: Pick<ClusterConfig, 'fencing'>): number {
  return fencing.loopLimit ?? FENCE_LOOP_LIMIT;
}

/** The end times of the fences between two nodes that are counted at `now` (wall-clock ms), oldest first. */
export function fencesBetween(ledger: Ledger, a: NodeId, b: NodeId, now: Millis): readonly Millis[] {
  const settled = new Set([a, b].flatMap((node) => admissionOf(ledger, node)?.fences ?? []));
  return fenceFacts(ledger)
    .filter(({ id, record }) => isBetween(record, a, b) && !settled.has(id))
    .flatMap(({ record }) => (counts(record) ? [record.ended ?? record.began] : []))
    .filter((ended) => ended > now - LOOP_WINDOW_MS)
    .sort((one, another) => one - another);
}

/**
 * Returns the longest-lasting loop between `node` and one of `others`, or undefined if no pair exceeds `limit`. A limit
 * of 0 disables the check. Fences dated in the future are counted, because a clock may have been set back.
 */
export function findLoop(
  ledger: Ledger,
  node: NodeId,
  others: readonly NodeId[],
  limit: number,
  now: Millis,
): FenceLoop | undefined {
  if (limit === 0) return undefined;
  const loops = others.flatMap((other): readonly FenceLoop[] => {
    const ends = fencesBetween(ledger, node, other, now);
    const due = ends.at(-limit - 1);
    if (due === undefined) return [];
    return [{ node, other, count: ends.length, since: ends.at(-1) ?? due, until: due + LOOP_WINDOW_MS }];
  });
  return loops.toSorted((a, b) => b.until - a.until)[0];
}

/** Formats a loop as `it and node1 have fenced each other 4 times in the last hour (fence_loop_limit 3)`. */
export function loopText(
  { count, other }: FenceLoop,
  limit: number,
  nodeName: (id: NodeId) => string,
): string {
  return `it and ${nodeName(other)} have fenced each other ${times(count)} in the last hour (fence_loop_limit ${limit})`;
}

function admissionOf(ledger: Ledger, node: NodeId): LetIn | undefined {
  return LET_IN_RECORD.read(ledger.get(letInKey(node))?.value);
}

function isBetween({ node, by }: FenceFacts, a: NodeId, b: NodeId): boolean {
  return (node === a && by === b) || (node === b && by === a);
}

/** A fence is counted if a device powered the node off and no operator requested it. */
function counts({ state, asked, method, alreadyOff }: FenceFacts): boolean {
  return state === 'fenced' && !asked && method !== 'operator' && method !== 'self' && alreadyOff !== true;
}
