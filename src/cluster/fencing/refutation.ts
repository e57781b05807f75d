/**
 * Acts on a proof of "off" that turns out to be false. Heartbeats notify the node, which then contains its services
 * (containment.ts), and the coordinator forms a view in which the node is lost again.
 *
 * A host may survive a fence by timeout or a storage fence, so it is contained only if one of its services has survived too.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type FenceFacts, fenceFacts, lastFenceFacts, serviceEntry } from '#src/cluster/ledger/records.ts';
import { votesIn } from '#src/cluster/ledger/witness-role.ts';
import { isStorageMethod } from '#src/config/fencing/storage-agents.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { isSharedDrbd } from '#src/config/resources/shared-storage.ts';
import { sameIncarnation, sameMember } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { heardAs, isHeard } from '#src/membership/peer-machine.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import type { Echo, Heartbeat } from '#src/wire/types.ts';
import { currentFence } from './being-fenced.ts';
import type { Containment } from './containment.ts';
import { isConfirmedOff, isFencedAgain, lastFenceInBoot, wasFenced } from './false-fence.ts';
import type { FenceTimes } from './fence-times.ts';

export interface RefutationDeps extends Pick<NodeContext, 'config' | 'membership'> {
  readonly self: Member;
  readonly fenceTimes: Omit<FenceTimes, 'follow' | 'confirmed'>;
  /** See QuorumController. */
  readonly mayAct: () => boolean;
  readonly containment: Pick<
    Containment,
    'contain' | 'report' | 'mayRunServices' | 'hasActiveServices' | 'runsInheritedServices'
  >;
}

export interface Refutation {
  /** See Echo.off. */
  recordedOff(peer: Member): Echo['off'];
  /** Whether the peer must not join a view, because it is or was recorded as off. */
  bars(peer: Member): boolean;
  /** Whether the node has responded since it was recorded as off, so that it must be fenced again. */
  isRefuted(node: NodeId): boolean;
  /** Must be called when the local services have been probed, before this node may join a view. */
  probed(): void;
  /** Must be called with each accepted heartbeat. */
  heard(heartbeat: Heartbeat): void;
}

/** Limits the rate of further fences, because an unknown agent may succeed every time without cutting the power. */
const REPEAT_AFTER_MS: Millis = 60_000;

export function createRefutation(deps: RefutationDeps): Refutation {
  const { self, config, membership, fenceTimes, containment } = deps;
  const ledger = (): Ledger => committedLedger(membership().agreement);
  const isPair = (): boolean => votesIn(config(), ledger(), self.incarnation.boot).twoNode;
  /** Unlike `isPair`, this includes two nodes that depend on a witness. A node without a vote counts, because it relays records. */
  const hasOnePeer = (): boolean => config().nodes.length === 2;
  const mayFence = (): boolean => membership().agreement.isCoordinator && deps.mayAct();
  let isProbed = false;

  /** Whether this node has rebooted or left since its last view. */
  function wasAbsent(): boolean {
    const { standing, incarnation } = nodeRecord(ledger(), self.id);
    return standing === 'left' || incarnation?.boot !== self.incarnation.boot;
  }

  /**
   * Whether an absent node leaves it to the peer to act on the `earlier` notice, instead of barring it. One of two nodes
   * would otherwise form a view alone, and fence the peer that runs everything. In a larger cluster, it would wait for the
   * nodes that hold a view while it refuses their coordinator. The peer ignores the notice of a node that had left, so all
   * nodes that stored the proof must be running. None of them may have continued without the peer, which could otherwise
   * gain a majority and fence it.
   */
  function reliesOnNotice(peer: NodeId): boolean {
    if (hasOnePeer()) return true;
    if (membership().peer(peer)?.heartbeat === undefined) return false;
    const others = config().nodes.flatMap(({ id }) => (id === self.id || id === peer ? [] : id));
    const withProof = others.filter((id) => nodeRecord(ledger(), id).standing === 'member');
    // The other voter cannot have stored a departure of this node if it was lost from a common view, and nothing relayed it.
    const fence = lastFenceInBoot(ledger(), peer, nodeRecord(ledger(), peer).incarnation?.boot)?.record;
    if (
      withProof.length === 0 &&
      partnerOf(config().nodes, self.id)?.id === peer &&
      fence?.lookFirst === false
    )
      return true;
    return (
      others.map(heartbeatOf).some((heard) => heard !== undefined && heard.state !== 'joining') &&
      withProof
        .map(heartbeatOf)
        .every((heard) => heard?.state === 'joining' || heard?.view?.proposer === peer)
    );
  }

  function heartbeatOf(id: NodeId): Heartbeat | undefined {
    const peer = membership().peer(id);
    return isHeard(peer?.state) ? peer?.heartbeat : undefined;
  }

  /** Whether another node may have started a service, or written to shared DRBD, since the peer was recorded as off. */
  function hasTakenOver(peer: NodeId): boolean {
    const { standing, since, before } = nodeRecord(ledger(), peer);
    // A peer that has been lost again may no longer have the time of the first false proof in its record.
    const from = standing === 'fenced' && before === undefined ? since : -Infinity;
    return config().services.some((service) => {
      const entry = serviceEntry(ledger(), service.id);
      if (entry === undefined || [0, peer].includes(entry.owner || entry.lastOwner)) return false;
      return entry.since >= from || (entry.owner !== 0 && startOrder(service).some(isSharedDrbd));
    });
  }

  /** A host may keep running after a storage fence or a fence by timeout, so its heartbeats refute neither. */
  function shouldBeOff(id: NodeId): boolean {
    const { standing, byTime } = nodeRecord(ledger(), id);
    if (standing !== 'fenced' || byTime === true) return false;
    // A repeated fence is not the proof until it has succeeded.
    return cutsPower(id, ({ state, repeats }) => state === 'fenced' || repeats === undefined);
  }

  /** Whether the node is lost only because a startup distrusted the record that it was fenced. */
  function wasFencedUntilStartup(id: NodeId): boolean {
    const { standing } = nodeRecord(ledger(), id);
    if (standing !== 'lost' || currentFence(ledger(), id)?.refuted === true) return false;
    return wasFenced(ledger(), id);
  }

  /** Whether the last such fence of the node was meant to power it off. */
  function cutsPower(id: NodeId, isProof: (record: FenceFacts) => boolean): boolean {
    const node = config().nodes.find((one) => one.id === id);
    const used = fenceFacts(ledger()).findLast(({ record }) => record.node === id && isProof(record))?.record
      .method;
    return node?.fence.some((method) => method.name === used && isStorageMethod(node, method)) === false;
  }

  /**
   * Whether the cluster cannot have continued without this node. An outdated ledger would halt the only copy of a
   * service. One of two nodes needs no view for this, because its peer must power it off in order to continue.
   */
  function isRecordCurrent(peer: NodeId): boolean {
    if (wasFencedUntilStartup(peer)) return false;
    if (isPair()) return !wasAbsent();
    return mayFence() && membership().stallCheck.since === undefined;
  }

  function recordedOff(peer: Member): Echo['off'] {
    const isOff =
      shouldBeOff(peer.id) ||
      (wasFencedUntilStartup(peer.id) && cutsPower(peer.id, ({ state }) => state === 'fenced')) ||
      currentFence(ledger(), peer.id)?.refuted === true;
    if (!(isOff || wasFenced(ledger(), peer.id)) || membership().isContained) return undefined;
    const { incarnation } = nodeRecord(ledger(), peer.id);
    if (incarnation?.boot !== peer.incarnation.boot) return undefined;
    if (!isRecordCurrent(peer.id)) {
      if (!hasTakenOver(peer.id)) return undefined;
      return isOff ? 'earlier' : 'earlier-idle';
    }
    if (!isOff) return 'idle';
    return sameIncarnation(incarnation, peer.incarnation) ? 'incarnation' : 'boot';
  }

  function isRefuted(id: NodeId): boolean {
    const { standing, byTime } = nodeRecord(ledger(), id);
    // A storage fence is still effective, so repeating it would change nothing.
    if (standing !== 'fenced' || !(byTime === true || shouldBeOff(id))) return false;
    const peer = membership().peer(id);
    const incarnation = heardAs(peer);
    if (peer === undefined || incarnation === undefined) return false;
    if (peer.heartbeat?.contained !== true && !isConfirmedOff(ledger(), { id, incarnation })) return false;
    const offFor = fenceTimes.offFor(id) ?? 0;
    if (lastFenceFacts(ledger(), id)?.record.refuted === true && offFor < REPEAT_AFTER_MS) return false;
    return hasRespondedSinceFence(id);
  }

  /** A delayed or replayed heartbeat cannot echo one that this node sent after the proof. */
  function hasRespondedSinceFence(id: NodeId): boolean {
    return (membership().peer(id)?.unheardFor ?? Infinity) < (fenceTimes.offFor(id) ?? 0);
  }

  /**
   * The peer's record is still current unless this node has continued without it. In that case this node may have the
   * only current data, and halting it would let the peer start from an older copy.
   */
  function followEarlier(peer: Member): void {
    // Until the probe has ended, every service may be running.
    if (!isProbed) return;
    if (membership().agreement.view?.members.some((member) => sameMember(member, peer))) return;
    const { standing } = nodeRecord(ledger(), peer.id);
    // This node may have rejoined since the peer left. Otherwise a member of its last view sends the same notice.
    if (standing === 'left' && !hasOnePeer()) return;
    // A peer that had to be fenced again has yielded to this node, which was reported at that time.
    const isOut = standing === 'lost' || standing === 'fenced';
    if (isOut && lastFenceFacts(ledger(), peer.id)?.record.refuted === true) return;
    const fencedAt = fenceTimes.firstOf(peer.id);
    if (fencedAt === undefined) {
      if (containment.mayRunServices()) containment.contain(peer.id);
      return;
    }
    if (hasOnePeer()) containment.report(peer.id, fencedAt);
    // With the other nodes, the peer may have taken over between two of its fences.
    else if (!hasRejoinedWithout(peer.id))
      containment.report(peer.id, Math.max(fencedAt, fenceTimes.of(peer.id) ?? fencedAt));
  }

  /** Whether this node has rejoined after a fence in this boot, and the peer may have missed that. */
  function hasRejoinedWithout(peer: NodeId): boolean {
    const fence = lastFenceInBoot(ledger(), self.id, self.incarnation.boot)?.record;
    return fence !== undefined && fence.rejoinedWith?.includes(peer) !== true;
  }

  /** Whether this node may have started its services after the fence that the peer has recorded. */
  function mayHaveContinued(peer: NodeId): boolean {
    const { standing, incarnation } = nodeRecord(ledger(), peer);
    const fence = lastFenceInBoot(ledger(), peer, incarnation?.boot)?.record;
    if (fenceTimes.firstOf(peer) !== undefined || (fence !== undefined && fence.rejoinedWith === undefined))
      return true;
    return !hasOnePeer() && (standing === 'left' || hasRejoinedWithout(peer));
  }

  function followIdle(peer: Member, { highestEpoch }: Heartbeat): void {
    const { view } = membership().agreement;
    // A heartbeat may have been delayed until this node has rejoined. The view of a node that has stalled is older.
    const hasRejoined = view?.members.some(({ id }) => id === peer.id) && view.epoch.number >= highestEpoch;
    if (isProbed && !hasRejoined && containment.hasActiveServices()) containment.contain(peer.id);
  }

  /** If two nodes have recorded each other as fenced, a proof of "off" prevails, and then the lower ID. */
  function prevailsOver(peer: Member, received: Echo['off']): boolean {
    const sent = isPair() && isRecordCurrent(peer.id) ? recordedOff(peer) : undefined;
    if (sent === undefined) return false;
    return (sent === 'idle') === (received === 'idle') ? self.id < peer.id : received === 'idle';
  }

  /** Contains this node if the peer's latest heartbeat requires it. */
  function follow(id: NodeId): void {
    const heartbeat = membership().peer(id)?.heartbeat;
    const off = heartbeat?.echoes.find(({ node, incarnation }) =>
      sameMember(self, { id: node, incarnation }),
    )?.off;
    if (heartbeat === undefined || off === undefined) return;
    const peer = { id, incarnation: heartbeat.incarnation };
    if (off === 'earlier') {
      followEarlier(peer);
      return;
    }
    if (off === 'earlier-idle' ? mayHaveContinued(id) : prevailsOver(peer, off)) return;
    if (off === 'idle' || off === 'earlier-idle') {
      followIdle(peer, heartbeat);
      return;
    }
    // A new daemon may rejoin if no service has survived. Once it has, the notice is outdated.
    const hasRejoined = membership().agreement.view?.members.some((member) => member.id === id) === true;
    if (off === 'incarnation' || (!hasRejoined && containment.runsInheritedServices()))
      containment.contain(id);
  }

  return {
    recordedOff,
    isRefuted,
    bars(peer) {
      if (membership().peer(peer.id)?.heartbeat?.contained === true) return true;
      // Until the peer has received the notice, it is unknown whether any of its services has survived.
      if (recordedOff(peer) === 'idle' && !hasRespondedSinceFence(peer.id)) return true;
      if (wasAbsent() && reliesOnNotice(peer.id)) return false;
      const stored = membership().agreement.ledger;
      return isConfirmedOff(stored, peer) || isFencedAgain(stored, peer);
    },
    probed() {
      isProbed = true;
      for (const { id } of config().nodes) follow(id);
    },
    heard({ sender, echoes }) {
      if (echoes.some(({ off }) => off !== undefined)) follow(sender);
      if (isRefuted(sender) && mayFence()) membership().agreement.abandonView();
    },
  };
}
