/**
 * Decides how to answer DRBD when it has lost a peer and requests fencing. Reevaluated after each change.
 *
 * It is not enough that the peer is off: DRBD may continue only on a node whose data is up to date. An unresponsive
 * peer is never assumed to be dead (DRBD's exit code 5), no matter how much time has passed.
 */
import type { DrbdResource, DrbdState } from '#src/base/ports.ts';
import type { NodeRecord } from '#src/membership/types.ts';

/** The result of asking a live peer to outdate its copy (live-peer.ts). */
export interface PeerCopy {
  /** `healthier`: the peer was not asked, because it should take over. */
  readonly state: 'pending' | 'outdated' | 'refused' | 'healthier';
  /** A phrase that follows the peer's name. For `healthier`, the fault of this node. */
  readonly why: string;
}

export interface DrbdFacts {
  readonly resource: string;
  readonly drbd: DrbdState;
  /** See UseData.isChosen. */
  readonly chosen: boolean;
  /** See CopyTracker.whyOvertaken. */
  readonly overtaken?: string | undefined;
  /** See CopyRecord. */
  readonly needsComparison?: boolean | undefined;
  /** Whether the peer is a live member that could fence this node, and then run all of its services. */
  readonly isReplaceable?: boolean;
  /** Whether the connection to the peer is established. */
  readonly connected: boolean;
  /** Quorum of this node's active view; undefined if there is none, or if it is unconfirmed after a stall. */
  readonly quorum: { readonly quorate: boolean; readonly reason: string } | undefined;
  /** Whether this node cannot write its ledger, and can therefore fence no peer. */
  readonly isUnwritable?: boolean;
  readonly peer: {
    readonly name: string;
    readonly standing: NodeRecord['standing'];
    /** Whether heartbeats from the peer's daemon are being received. */
    readonly heard: boolean;
    /** Proof that the peer has been powered off since DRBD was last connected to it; undefined while there is none. */
    readonly proof: string | undefined;
    /** Whether the peer is recorded as fenced but its device reports on, so that another fence can provide the proof. */
    readonly isRenewable: boolean;
    /** The fence that is in progress for that purpose, if any. `lastError` is empty until an attempt has failed. */
    readonly renewal?: { readonly lastError: string } | undefined;
    /** Undefined if outdating the peer's copy is not an option. */
    readonly copy?: PeerCopy | undefined;
    /** The peer's power state, as read since DRBD asked; undefined before the first reading. */
    readonly power: { readonly off: string | undefined } | undefined;
  };
  /** Whether the grace period for the link to recover has passed. */
  readonly graceOver: boolean;
}

export type DrbdDecision = {
  /**
   * `fenced`, `outdated` and `connected` are passed to DRBD. `refuse` answers immediately that DRBD cannot continue. The
   * other kinds wait for the event in `ends`: `wait` does nothing else, `look` reads the peer's power state, `announce`
   * gives notice of a claim against the peer, `claim` requests that the peer be fenced, and `renew` requests that a fenced
   * peer be fenced again. `will-yield` and `yield` replace `announce` and `claim` if this node is to be fenced instead.
   * These four kinds also ask the peer to outdate its copy, and `outdate` does only that.
   */
  readonly kind:
    | 'fenced'
    | 'outdated'
    | 'outdate'
    | 'connected'
    | 'refuse'
    | 'wait'
    | 'look'
    | 'announce'
    | 'claim'
    | 'renew'
    | 'will-yield'
    | 'yield';
  /** The reason, phrased as the end of a sentence. */
  readonly why: string;
  /** Event that ends the wait. */
  readonly ends: string;
  /** What an operator can do if that event does not occur. */
  readonly remedy?: 'fence-this-node' | 'reset-this-node' | 'confirm-peer';
};

export function decideDrbd(facts: DrbdFacts): DrbdDecision {
  const { resource, drbd, peer, quorum } = facts;
  if (drbd === undefined)
    return decision('refuse', `DRBD resource ${resource} does not exist on this node`, 'it is set up');
  if ('problem' in drbd) return decision('wait', `its state is unknown: ${drbd.problem}`, 'DRBD responds');
  const reconnected = `${resource} is connected to ${peer.name} again`;
  if (facts.connected) return decision('connected', reconnected, '');
  if (!hasAllData(drbd) && !(facts.chosen && isComplete(drbd))) {
    const disks = drbd.disks.length === 0 ? 'no disk' : `a disk that is ${drbd.disks.join(', ')}`;
    const refusal = decision(
      'refuse',
      `this node has ${disks} and needs the data of ${peer.name}`,
      reconnected,
    );
    if (!isFrozen(drbd) || !peer.heard) return refusal;
    // A service whose I/O is suspended can neither migrate nor stop.
    const remedy = 'fence-this-node';
    if (!facts.isReplaceable || !facts.graceOver || drbd.connections.length > 1)
      return { ...refusal, remedy };
    const why = `${refusal.why}, so ${peer.name} fences it and takes over`;
    return { ...decision('yield', why, `${reconnected}, or this node is fenced`), remedy };
  }
  if (drbd.role !== 'Primary' && facts.needsComparison && !facts.chosen)
    return decision('refuse', `${peer.name} may have newer data`, reconnected);
  if (isFrozen(drbd) && facts.overtaken !== undefined) {
    const why = `${peer.name} may have newer data, because ${facts.overtaken}`;
    return decision('wait', why, `${reconnected}, or you reset this node`);
  }
  if (quorum === undefined && facts.isUnwritable && !peer.heard) {
    const wait = decision(
      'wait',
      'this node cannot write the cluster state',
      `it can write again, or ${reconnected}`,
    );
    return { ...wait, remedy: 'reset-this-node' };
  }
  if (quorum === undefined)
    return decision('wait', 'this node has not joined a view', 'this node joins a view');
  if (!quorum.quorate)
    return decision('wait', `there is no quorum (${quorum.reason})`, `there is quorum, or ${reconnected}`);
  if (peer.proof !== undefined) return decision('fenced', `${peer.name} is ${peer.proof}`, '');
  switch (peer.standing) {
    case 'lost':
    case 'held':
      return decision('wait', `${peer.name} is not fenced yet`, `${peer.name} is fenced, or ${reconnected}`);
    case 'member':
      return aboutMember(facts, drbd, reconnected);
    case 'left':
    case 'never':
    case 'fenced':
      return aboutOutsider(facts, drbd, reconnected);
  }
}

/** Whether every volume is up to date. Promoting or continuing with anything less loses data. */
export function hasAllData({ disks }: DrbdResource): boolean {
  return disks.length > 0 && disks.every((disk) => disk === 'UpToDate');
}

/** Whether every volume holds a consistent state, although possibly not the latest one. */
export function isComplete({ disks }: DrbdResource): boolean {
  return disks.length > 0 && disks.every((disk) => ['UpToDate', 'Consistent', 'Outdated'].includes(disk));
}

/** Whether the resource is in use here and its I/O is suspended until the peer is off. */
export function isFrozen({ role, suspended }: DrbdResource): boolean {
  return role === 'Primary' && suspended.includes('fencing');
}

/** Decides what to do about a peer that is a live member. It is fenced only if it cannot outdate its copy, and never for a promotion. */
function aboutMember(
  { peer, resource, graceOver }: DrbdFacts,
  drbd: DrbdResource,
  reconnected: string,
): DrbdDecision {
  const ends = `${reconnected}, or ${peer.name} is fenced`;
  if (!peer.heard)
    return decision('wait', `${peer.name} sends no heartbeats and will be fenced after deadtime`, ends);
  const alive = `${peer.name} is a live member`;
  const { copy } = peer;
  if (drbd.role === 'Primary' && !isFrozen(drbd))
    return decision('wait', `${alive}, and I/O on ${resource} is not suspended for fencing`, ends);
  if (copy?.state === 'outdated') return decision('outdated', `${peer.name} ${copy.why}`, '');
  const reply = copy === undefined ? '' : `; it ${copy.why}`;
  const outdated = `${peer.name} has outdated its copy, or ${reconnected}`;
  const isOpen = copy?.state === 'pending';
  if (drbd.role !== 'Primary') {
    if (isOpen) return decision('outdate', `${peer.name} ${copy.why}`, outdated);
    // Before a promotion, the kernel calls the handler four times before it gives up, and the start waits for that.
    return decision('refuse', `${alive}, and ${resource} is not in use here${reply}`, ends);
  }
  if (copy?.state === 'healthier') {
    const why = `this node is cut off from its clients (${copy.why}), so ${peer.name} fences it and takes over`;
    const repaired = `${reconnected}, or this node is fenced`;
    return graceOver
      ? decision('yield', why, repaired)
      : decision('will-yield', `${why} unless the link recovers`, repaired);
  }
  // The peer may claim a fence too, and the healthier node wins.
  const raced = `${reconnected}, or ${peer.name} or this node is fenced`;
  if (!graceOver || isOpen)
    return decision('announce', `${alive}, and the link may recover${reply}`, isOpen ? outdated : raced);
  return decision('claim', `${alive}, but the link has not recovered${reply}`, raced);
}

/**
 * Decides about a node that is not a member. What runs there outside Picket is unknown, so only its power state is
 * evidence. A node that has left is never fenced. A fenced node is fenced again if its device reports on. Only the
 * resources that have asked wait for that fence.
 */
function aboutOutsider(
  { peer, graceOver }: DrbdFacts,
  drbd: DrbdResource,
  reconnected: string,
): DrbdDecision {
  const past = peer.standing === 'never' ? 'was never a member' : `is not a member (${peer.standing})`;
  const ends = `${reconnected}, or ${peer.name} is powered off or rejoins`;
  // A node that sends heartbeats is alive, regardless of what its fence device reports.
  if (peer.heard) return decision('wait', `${peer.name} ${past} but is sending heartbeats`, ends);
  if (peer.power?.off !== undefined) return decision('fenced', `${peer.name} is off: ${peer.power.off}`, '');
  if (peer.renewal !== undefined) {
    const { lastError } = peer.renewal;
    const why = `${peer.name} has been powered on since it was fenced`;
    const fenced = `${reconnected}, or ${peer.name} is fenced again`;
    if (lastError === '') return decision('wait', why, fenced);
    const failure = `${why}, and fencing it again has failed (${lastError})`;
    return { ...decision('wait', failure, fenced), remedy: 'confirm-peer' };
  }
  // A Primary gives the link time to recover. A promotion would fail before that.
  if (peer.isRenewable && (drbd.role !== 'Primary' || (isFrozen(drbd) && graceOver)))
    return decision(
      'renew',
      `${peer.name} has been powered on since it was fenced`,
      `${reconnected}, or ${peer.name} is fenced again`,
    );
  if (peer.power === undefined)
    return decision('look', `${peer.name} ${past}; reading its power state`, ends);
  const unproven = decision('look', `${peer.name} ${past} and may be powered on`, ends);
  return peer.standing === 'left' ? { ...unproven, remedy: 'confirm-peer' } : unproven;
}

function decision(kind: DrbdDecision['kind'], why: string, ends: string): DrbdDecision {
  return { kind, why, ends };
}
