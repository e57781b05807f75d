/**
 * Acts on a proof of "off" that turns out to be false. Heartbeats notify the node, which then contains its services
 * (containment.ts), and the coordinator forms a view in which the node is lost again.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { isStorageMethod } from '#src/config/fencing/storage-agents.ts';
import type { Millis } from '#src/host/ports.ts';
import { sameIncarnation, sameMember } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { heardAs } from '#src/membership/peer-machine.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import type { Echo, Heartbeat } from '#src/wire/types.ts';
import { currentFence } from './being-fenced.ts';
import type { Containment } from './containment.ts';
import { isConfirmedOff, isFencedAgain } from './false-fence.ts';
import type { FenceTimes } from './fence-times.ts';

export interface RefutationDeps extends Pick<NodeContext, 'config' | 'membership'> {
  readonly self: Member;
  readonly offFor: FenceTimes['offFor'];
  /** See QuorumController. */
  readonly mayAct: () => boolean;
  readonly containment: Pick<Containment, 'contain' | 'runsServices'>;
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
  const { self, config, membership, containment } = deps;
  const ledger = (): Ledger => committedLedger(membership().agreement);
  const isPair = (): boolean => votesOf(config()).twoNode;
  const hasRebooted = (): boolean =>
    nodeRecord(ledger(), self.id).incarnation?.boot !== self.incarnation.boot;
  const mayFence = (): boolean => membership().agreement.isCoordinator && deps.mayAct();

  /** A host may keep running after a storage fence or a fence by timeout, so its heartbeats refute neither. */
  function shouldBeOff(id: NodeId): boolean {
    const { standing, byTime } = nodeRecord(ledger(), id);
    if (standing !== 'fenced' || byTime === true) return false;
    const node = config().nodes.find((one) => one.id === id);
    const used = lastFenceOf(ledger(), id)?.record.method;
    return node?.fence.some((method) => method.name === used && isStorageMethod(node, method)) === false;
  }

  /**
   * Whether the cluster cannot have continued without this node. An outdated ledger would halt the only copy of a
   * service. One of two nodes needs no view for this, because its peer must power it off in order to continue.
   */
  function isLedgerCurrent(): boolean {
    if (membership().isContained) return false;
    if (isPair()) return !hasRebooted();
    return mayFence() && membership().stallCheck.since === undefined;
  }

  function recordedOff(peer: Member): Echo['off'] {
    const isOff = shouldBeOff(peer.id) || currentFence(ledger(), peer.id)?.refuted === true;
    if (!isOff || !isLedgerCurrent()) return undefined;
    const { incarnation } = nodeRecord(ledger(), peer.id);
    if (sameIncarnation(incarnation, peer.incarnation)) return 'incarnation';
    return incarnation?.boot === peer.incarnation.boot ? 'boot' : undefined;
  }

  function isRefuted(id: NodeId): boolean {
    if (!shouldBeOff(id)) return false;
    const peer = membership().peer(id);
    const incarnation = heardAs(peer);
    if (peer === undefined || incarnation === undefined) return false;
    if (peer.heartbeat?.contained !== true && !isConfirmedOff(ledger(), { id, incarnation })) return false;
    const offFor = deps.offFor(id) ?? 0;
    if (lastFenceOf(ledger(), id)?.record.refuted === true && offFor < REPEAT_AFTER_MS) return false;
    // A delayed or replayed heartbeat cannot echo one that this node sent after the proof.
    return (peer.unheardFor ?? Infinity) < offFor;
  }

  /** Contains this node if the peer's latest heartbeat requires it. */
  function follow(id: NodeId): void {
    const heartbeat = membership().peer(id)?.heartbeat;
    const off = heartbeat?.echoes.find(({ node, incarnation }) =>
      sameMember(self, { id: node, incarnation }),
    )?.off;
    if (heartbeat === undefined || off === undefined) return;
    // If two nodes have recorded each other as off, the one with the lower ID continues.
    if (isPair() && self.id < id && recordedOff({ id, incarnation: heartbeat.incarnation }) !== undefined)
      return;
    // A new daemon may rejoin if no service has survived. Once it has, the notice is outdated.
    const hasRejoined = membership().agreement.view?.members.some((member) => member.id === id) === true;
    if (off === 'incarnation' || (!hasRejoined && containment.runsServices())) containment.contain(id);
  }

  return {
    recordedOff,
    isRefuted,
    bars(peer) {
      if (membership().peer(peer.id)?.heartbeat?.contained === true) return true;
      // This node runs nothing yet. It would otherwise form a view alone, and fence the peer that runs everything.
      if (isPair() && hasRebooted()) return false;
      const stored = membership().agreement.ledger;
      return isConfirmedOff(stored, peer) || isFencedAgain(stored, peer);
    },
    probed() {
      for (const { id } of config().nodes) follow(id);
    },
    heard({ sender, echoes }) {
      if (echoes.some(({ off }) => off !== undefined)) follow(sender);
      if (isRefuted(sender) && mayFence()) membership().agreement.abandonView();
    },
  };
}
