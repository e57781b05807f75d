/**
 * Decides whether a DRBD copy has the current data, in the cases where DRBD cannot determine that. A copy that once
 * continued without its peer attaches as UpToDate and is promoted without the fence-peer handler, even if an operator
 * has since chosen the other copy.
 */
import type { Millis } from '#src/base/ports.ts';
import { type CopyRecord, type Divergence, isPresumed } from '#src/cluster/ledger/drbd-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ReplicaState } from '#src/config/agent.ts';

/** One node's copy of a resource. */
export interface Copy {
  readonly node: string;
  readonly record: CopyRecord | undefined;
  /** The node's boot id if it is a member of the active view. */
  readonly memberBoot: string | undefined;
}

/** All copies of a resource, as this node knows them. */
export interface Copies {
  readonly resource: string;
  /** This node's boot id. */
  readonly boot: string;
  /** Earlier boots since which the witness has not voted for a peer, so that no operator can have chosen its copy. */
  readonly unopposedSince?: readonly string[];
  readonly own: Copy;
  readonly peers: readonly Copy[];
}

/** This node's record after it has observed the state of its copy. `previous` is this daemon's preceding observation. */
export function observe(
  copies: Copies,
  state: ReplicaState,
  now: Millis,
  previous?: ReplicaState,
): CopyRecord {
  const { boot, own, peers } = copies;
  if (isCompared(state) && state.synchronized) {
    // A reading proves nothing about a mark that has arrived since, and a hung disk prevents further readings.
    const isNew = state !== previous;
    const supersedes = isNew ? marksOf(peers, ({ isPending }) => isPending !== true) : own.record?.supersedes;
    return { boot, verified: true, supersedes };
  }
  const wasVerified = isVerified(copies);
  const needsComparison = isDoubtful(copies, state, previous);
  const isOnlyCopy = state.connected && state.disklessPeer !== undefined;
  // A copy that is UpToDate right after a boot must have continued without its peer earlier. It is marked as diverged,
  // in case that mark was lost or never stored.
  const hasMovedOn =
    state.upToDate &&
    !state.synchronized &&
    !needsComparison &&
    !isMissing(copies, own) &&
    (state.writable || isOnlyCopy || !wasVerified);
  const kept = state.inconsistent ? undefined : confirmed(divergenceOf(copies, own), state);
  const mark: Divergence = own.record === undefined ? { since: now, historyLost: true } : { since: now };
  const verified =
    wasVerified ||
    isCompared(state) ||
    state.writable ||
    havePeersReported(copies, state) ||
    isUnopposed(copies);
  return {
    boot,
    verified,
    verifiedIn: verified ? undefined : lastVerifiedBoot(own),
    ...(needsComparison && { needsComparison }),
    diverged: kept ?? (hasMovedOn ? mark : undefined),
    supersedes: own.record?.supersedes,
  };
}

/** With three copies, two stale ones can be in sync while the current data is on a disk that is not attached. */
export function isCompared(state: ReplicaState): boolean {
  return state.connected && state.disklessPeer !== 'Secondary';
}

/** Once the copy is writable alone, it has a new data generation, and every handshake leads to a resync. */
function confirmed(mark: Divergence | undefined, state: ReplicaState): Divergence | undefined {
  if (mark === undefined || !state.writable) return mark;
  const { isPending: _, ...rest } = mark;
  return mark.isPending ? rest : mark;
}

/** The mark of a copy that is about to continue without a live peer. A new ID escapes any `supersedes` in flight. */
export function pendingMark(copies: Copies, now: Millis): Divergence {
  const mark = divergenceOf(copies, copies.own);
  return { ...mark, since: mark?.chosenBy === undefined ? now : mark.since, isPending: true };
}

/** Whether this node's copy may have data that its peers lack. */
export function isAhead(copies: Copies): boolean {
  return divergenceOf(copies, copies.own) !== undefined;
}

/**
 * DRBD 8.4 makes an Outdated or Consistent copy UpToDate when it connects to a diskless peer, whatever is on that peer's
 * disk. The copy stays UpToDate after the connection has ended, so the doubt is kept in the record.
 */
function isDoubtful(copies: Copies, state: ReplicaState, previous: ReplicaState | undefined): boolean {
  if (state.outdated) return true;
  // A diskless Primary accepts only a peer with the data generation that it has been using.
  if (state.synchronized || state.inconsistent || state.writable || state.disklessPeer === 'Primary')
    return false;
  // A copy that was used alone or chosen is UpToDate for a known reason.
  if (state.unproven && isVerified(copies) && divergenceOf(copies, copies.own) === undefined) return true;
  const wasDoubtful = copies.own.record?.needsComparison === true;
  if (state.disklessPeer === undefined) return wasDoubtful;
  const stayedCurrent = previous?.upToDate === true && isVerified(copies) && !wasDoubtful;
  const mark = divergenceOf(copies, copies.own);
  const isRecordedAhead = mark !== undefined && !isPresumed(mark) && havePeersReported(copies, state);
  return rivalOf(copies) !== undefined || !(stayedCurrent || isRecordedAhead);
}

/**
 * This node's record when it returns to the cluster. DRBD keeps running after a node has left, so the copy may have been
 * Outdated and then connected to a diskless peer while no daemon observed it. After a missed reset, the peer may have taken over.
 */
export function afterAbsence(record: CopyRecord, boot: string): CopyRecord {
  return record.boot === boot && record.diverged === undefined
    ? { ...record, needsComparison: true }
    : record;
}

function havePeersReported({ peers }: Copies, state: ReplicaState): boolean {
  return peers.filter(({ record, memberBoot }) => record && record.boot === memberBoot).length >= state.peers;
}

/** A peer whose copy may have data that this node's copy lacks. */
export function rivalOf(copies: Copies): Copy | undefined {
  return copies.peers.find(
    (peer) => divergenceOf(copies, peer) !== undefined && !prevails(copies, copies.own, peer),
  );
}

/**
 * Why a suspended Primary may lack writes, although DRBD reports UpToDate. A peer can overtake a Primary only after a fence
 * that the Primary has survived, or by an operator's choice. Any other mark of a peer is a precaution, and must not keep the
 * I/O suspended.
 */
export function whyOvertaken(copies: Copies, hasSurvivedFence: boolean): string | undefined {
  const rival = rivalOf(copies);
  if (rival === undefined) return undefined;
  return hasSurvivedFence || isChosen(divergenceOf(copies, rival)) ? rivalText(copies, rival) : undefined;
}

function rivalText(copies: Copies, rival: Copy): string {
  return isChosen(divergenceOf(copies, rival))
    ? `an operator chose the copy on ${rival.node}`
    : `${rival.node} has used its copy alone`;
}

/**
 * This node's record after an operator has chosen its copy. The decision replaces all earlier ones that are known here.
 */
export function choose(copies: Copies, who: string, now: Millis): CopyRecord {
  const { boot, own, peers } = copies;
  const missingOn = divergenceOf(copies, own)?.missingOn;
  return {
    boot,
    verified: true,
    diverged: { since: now, chosenBy: who, ...(missingOn !== undefined && { missingOn }) },
    supersedes: marksOf(peers, mayBeChosen),
  };
}

/** The record of a resource that was created without its peer. All other marks belong to an earlier resource of that name. */
export function created({ boot, peers }: Copies, who: string, now: Millis, missingOn: string): CopyRecord {
  const diverged = { since: now, chosenBy: who, missingOn };
  return { boot, verified: true, diverged, supersedes: marksOf(peers, () => true) };
}

/**
 * Whether the resource was created without this copy's node, and has not been replicated there. If the node has a disk of
 * that name, it holds other data.
 */
export function isMissing(copies: Copies, { node }: Copy): boolean {
  return [copies.own, ...copies.peers].some((copy) => divergenceOf(copies, copy)?.missingOn === node);
}

export function neverCopied(resource: string, node: string): string {
  return `DRBD ${resource} has only one copy, because it was created while ${node} was offline`;
}

/**
 * This node's record while its resource is down; undefined unless it has never had a copy. The record lets the peer verify
 * its own copy after a reboot, because it shows that no operator has chosen a copy here.
 */
export function observeDown(copies: Copies): CopyRecord | undefined {
  const { boot, own } = copies;
  if (!isMissing(copies, own) || divergenceOf(copies, own) !== undefined) return undefined;
  return { boot, verified: false, supersedes: own.record?.supersedes };
}

/**
 * Whether a node that may have a copy is not a member. Only then can `picket drbd use-data` help, because it discards the
 * newer writes of nodes that are off.
 */
export function isPeerMissing({ peers }: Copies): boolean {
  const holders = peers.filter(({ record }) => record !== undefined);
  return (holders.length > 0 ? holders : peers).some(({ memberBoot }) => memberBoot === undefined);
}

/** Why no service may start on this node's copy, or move to it from a running peer; undefined if the records permit it. */
export function whyStale(copies: Copies, action: 'start' | 'move' = 'start'): string | undefined {
  const { resource, own, peers } = copies;
  if (isMissing(copies, own)) return neverCopied(resource, own.node);
  const mayChoose = action === 'start' && isPeerMissing(copies);
  const useData = `run: picket drbd use-data ${resource} ${own.node}`;
  const remedy = (peer: string, isOffline = true): string =>
    mayChoose && isOffline ? `if ${peer} does not come back, ${useData}` : 'DRBD must connect first';
  if (own.record?.needsComparison) {
    const [only, second] = peers.filter(({ record }) => record !== undefined || peers.length === 1);
    const peer = second === undefined ? only?.node : undefined;
    const name = peer ?? 'the peer';
    const doubt = `the local copy of DRBD ${resource} may be outdated because it has not been compared with the disk of ${name}`;
    if (action === 'move') return `${doubt}; ${remedy(name)}`;
    const lastResort = mayChoose ? `; if ${name} is off and stays off, ${useData}` : '';
    return `${doubt}; ${missingDiskRemedy(resource, peer)}${lastResort}`;
  }
  const rival = rivalOf(copies);
  if (rival !== undefined) {
    const cause = rivalText(copies, rival);
    return `the local copy of DRBD ${resource} needs a resync because ${cause}; ${remedy(rival.node, rival.memberBoot === undefined)}`;
  }
  if (isVerified(copies)) return undefined;
  return `the local copy of DRBD ${resource} may be outdated because its peer has not been seen since this node booted; ${remedy('the peer')}`;
}

/** `peer` is the node whose disk is not attached, if its name is known. */
export function missingDiskRemedy(resource: string, peer: string | undefined): string {
  return `to attach that disk, run drbdadm adjust ${resource} on ${peer ?? 'the peer'}; if its data is permanently lost, run: picket node rebuild ${peer ?? 'PEER'} --accept-outdated ${resource}`;
}

/** Describes a split brain between two members, and how to resolve it; undefined if there is none. */
export function splitBrain(copies: Copies): Condition | undefined {
  const { resource, own, peers } = copies;
  const [first, second] = [own, ...peers]
    .filter((copy) => copy.memberBoot !== undefined && divergenceOf(copies, copy) !== undefined)
    .filter((copy) => !isMissing(copies, copy))
    .toSorted((a, b) => (a.node < b.node ? -1 : 1));
  if (first === undefined || second === undefined) return undefined;
  const history = (copy: Copy): string => {
    const mark = divergenceOf(copies, copy);
    return mark?.chosenBy === undefined
      ? `${copy.node} has used its copy alone`
      : `${mark.chosenBy} chose the copy on ${copy.node} at ${timeText(mark.since)}`;
  };
  const [kept, lost] = prevails(copies, first, second) ? [first, second] : [second, first];
  return condition('drbd.split-brain', {
    resource,
    nodes: [first.node, second.node],
    cause: `${history(first)}, and ${history(second)}`,
    kept: kept.node,
    lost: lost.node,
    isDecided: prevails(copies, kept, lost),
  });
}

export function timeText(at: Millis): string {
  return `${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

/**
 * Whether this node's copy has been verified during this boot. The result holds until the next boot, because an
 * operator can choose another copy only while this node is off or connected to that copy.
 */
function isVerified({ boot, own }: Copies): boolean {
  return lastVerifiedBoot(own) === boot;
}

function lastVerifiedBoot({ record }: Copy): string | undefined {
  return record?.verified === true ? record.boot : record?.verifiedIn;
}

/** Whether the copy was verified in an earlier boot, and the witness confirms that no peer has had quorum since. */
function isUnopposed(copies: Copies): boolean {
  const verifiedIn = lastVerifiedBoot(copies.own);
  return verifiedIn !== undefined && copies.unopposedSince?.includes(verifiedIn) === true;
}

/** Returns the record that the copy has diverged, unless another node's record supersedes it. */
function divergenceOf({ own, peers }: Copies, copy: Copy): Divergence | undefined {
  const mark = copy.record?.diverged;
  if (mark === undefined) return undefined;
  const isSuperseded = [own, ...peers].some(
    (other) => other !== copy && other.record?.supersedes?.includes(mark.since) === true,
  );
  return isSuperseded ? undefined : mark;
}

/**
 * A copy that an operator chose prevails over one that only continued without its peer. If both copies were chosen,
 * neither prevails: the clocks may be wrong, so it is unknown which choice came last.
 */
function prevails(copies: Copies, copy: Copy, other: Copy): boolean {
  return isChosen(divergenceOf(copies, copy)) && !mayBeChosen(divergenceOf(copies, other));
}

function isChosen(mark: Divergence | undefined): boolean {
  return mark?.chosenBy !== undefined;
}

function mayBeChosen(mark: Divergence | undefined): boolean {
  return isChosen(mark) || mark?.historyLost === true;
}

function marksOf(
  peers: readonly Copy[],
  matches: (mark: Divergence) => boolean,
): readonly Millis[] | undefined {
  const marks = peers.flatMap(({ record }) => record?.diverged ?? []).filter(matches);
  return marks.length === 0 ? undefined : marks.map(({ since }) => since);
}
