/** Collects the facts for decision.ts from the kernel, the ledger and the peer's power state. */
import type { DrbdState, Millis } from '#src/base/ports.ts';
import { lastFenceFacts, lastFenceTexts, repeatedFence } from '#src/cluster/ledger/records.ts';
import { fencesItself, guardsDisks } from '#src/cluster/ledger/watchdog-terms.ts';
import { peerGrace } from '#src/config/membership/peer-grace.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { isUp } from '#src/drbd/condition.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { heardAs, MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { DrbdContext } from './context.ts';
import type { DrbdFacts, PeerCopy } from './decision.ts';
import type { DrbdNote } from './notes.ts';
import { connectionTo } from './peer.ts';

export interface DrbdFactsDeps
  extends Pick<
    DrbdContext,
    'clock' | 'config' | 'membership' | 'quorum' | 'isConfigured' | 'fencedAt' | 'hasTimedOut'
  > {
  /** When the resource last connected to the peer, monotonic ms; undefined when this daemon has seen none. */
  readonly connectedSince: (resource: string, peer: NodeId) => Millis | undefined;
  /** See UseData.isChosen. */
  readonly isChosen: (resource: string) => boolean;
  /** ID of the last proof reported to DRBD for that resource and node. */
  readonly reportedProof: (key: string) => string | undefined;
}

/** Facts that belong to one call. */
export interface DrbdCallFacts {
  readonly note: DrbdNote;
  readonly peer: NodeConfig;
  /** When DRBD last asked, in monotonic ms. */
  readonly askedAt: Millis;
  /** See DrbdCall. */
  readonly liveSince: Millis | undefined;
  readonly copy: PeerCopy | undefined;
  /** The peer's last fence when DRBD asked, and whether it had completed. */
  readonly before: LastFence;
  /** ID of the proof that was reported for this call. */
  readonly proof: string | undefined;
  readonly power:
    | { readonly at: Millis; readonly off: string | undefined; readonly isOn: boolean }
    | undefined;
}

export type LastFence = { readonly id: string; readonly fenced: boolean } | undefined;

export interface DrbdProof {
  /** Uniquely identifies the fence. */
  readonly id: string;
  /** How the peer was fenced, phrased as the end of a sentence. */
  readonly words: string;
}

/** How long a power reading remains valid. */
export const POWER_FRESH_MS: Millis = 10_000;

/** Whether the peer sends heartbeats and is a member of a view in which this node may act. */
export function isLiveMember(deps: Pick<DrbdFactsDeps, 'membership' | 'quorum'>, peer: NodeId): boolean {
  const membership = deps.membership();
  const isMember = membership.agreement.activeView?.members.some(({ id }) => id === peer) === true;
  return isMember && heardAs(membership.peer(peer)) !== undefined && deps.quorum().quorate;
}

export function proofKey(resource: string, peer: NodeId): string {
  return `${resource}>${peer}`;
}

export function lastFence(ledger: Ledger, node: NodeId): LastFence {
  const last = lastFenceFacts(ledger, node);
  return last && { id: last.id, fenced: last.record.state === 'fenced' };
}

/** `drbd` must have just been read. All other facts are read synchronously. */
export function drbdFacts(deps: DrbdFactsDeps, call: DrbdCallFacts, drbd: DrbdState): DrbdFacts {
  const { note, peer, askedAt, liveSince, copy, power } = call;
  const membership = deps.membership();
  const { activeView } = membership.agreement;
  const isSure = membership.stallCheck.since === undefined && activeView !== undefined;
  const now = deps.clock.now();
  const { standing } = nodeRecord(committedLedger(membership.agreement), peer.id);
  const reading = power !== undefined && now - power.at < POWER_FRESH_MS ? power : undefined;
  // A coordinator of an earlier release would accept a fence by timeout. That would prove nothing, because no watchdog is
  // armed on a host that boots without its daemon. Of two nodes, this one is the coordinator.
  const mayTimeOut = deps.config().nodes.length > 2 && fencesItself(deps.config().nodes, peer.id);
  const again = repeatedFence(committedLedger(membership.agreement), peer.id);
  // The link cannot recover while the peer is away, so a member's time counts from its return.
  const graceFrom = standing === 'member' ? Math.max(askedAt, liveSince ?? now) : askedAt;
  return {
    resource: note.resource,
    chosen: deps.isChosen(note.resource),
    drbd,
    connected: isUp(drbd) && connectionTo(drbd, note)?.state === 'Connected',
    quorum: isSure ? deps.quorum() : undefined,
    isUnwritable: membership.agreement.disk.isUnwritable,
    peer: {
      name: peer.name,
      standing,
      heard: heardAs(membership.peer(peer.id)) !== undefined,
      proof: drbdProof(deps, call)?.words,
      isRenewable: standing === 'fenced' && reading?.isOn === true && !mayTimeOut,
      renewal: again && {
        lastError:
          again.attempts > 0 ? lastFenceTexts(committedLedger(membership.agreement), peer.id).lastError : '',
      },
      copy,
      power: reading && { off: reading.off },
    },
    graceOver: now - graceFrom >= peerGrace(deps.config().heartbeat.deadtime),
  };
}

/**
 * Returns proof that the peer has been powered off since DRBD was last connected to it.
 *
 * A fence after DRBD's call is such a proof. An earlier fence can be one too, because DRBD may detect the loss later
 * than the cluster. It can be used only once per resource: if DRBD asks again about a peer that was reported off, the
 * peer has reconnected. An earlier fence is also no proof if the peer sent a heartbeat after it, or if the lost
 * connection was made after it. In both cases the peer has booted again, and may be running without its daemon.
 *
 * A fence by timeout is proof only if the peer's watchdog protects its disks. A peer that has left and taken its devices
 * down is like one that was powered off, because its copies attach as Consistent at best. If it fails before it
 * announces that, its watchdog is still armed, so the same timeout applies.
 */
export function drbdProof(
  deps: Omit<DrbdFactsDeps, 'quorum' | 'isChosen'>,
  { note, peer, before, proof }: Pick<DrbdCallFacts, 'note' | 'peer' | 'before' | 'proof'>,
): DrbdProof | undefined {
  const membership = deps.membership();
  const ledger = committedLedger(membership.agreement);
  const { standing, incarnation, since, why, byTime } = nodeRecord(ledger, peer.id);
  // A peer's watchdog protects only the resources in cluster.xml.
  const isGuarded = deps.isConfigured(note.resource) && guardsDisks(ledger, peer.id);
  const acceptsTimeout = isGuarded || !deps.isConfigured(note.resource);
  const isFenced = standing === 'fenced';
  const seen = membership.peer(peer.id);
  // A fenced node still appears alive for one deadtime. Only continuing heartbeats show that the fence did not work.
  const isSilent = (seen?.silentFor ?? 0) > MISSED_KEEPALIVES * deps.config().heartbeat.keepalive;
  const heard = isSilent ? undefined : heardAs(seen);
  // The incarnation that is recorded as off is alive: the fence device was wrong.
  if (isFenced && heard !== undefined && sameIncarnation(heard, incarnation)) return undefined;
  // The ID is the same whether the proof comes from the fence record or the node record.
  const id = `${incarnation?.boot ?? ''}/${incarnation?.count ?? 0}/${since}`;
  const last = lastFenceFacts(ledger, peer.id);
  const isNew = last?.record.state === 'fenced' && !(before?.id === last.id && before.fenced);
  if (isNew && (acceptsTimeout || last.record.method !== 'self')) {
    const words = `fenced with ${last.record.method}: ${lastFenceTexts(ledger, peer.id).evidence}`;
    return { id: isFenced ? id : `fence ${last.id}`, words };
  }
  // The peer takes down only the resources in its own version of cluster.xml.
  const isTakenDown =
    seen?.heartbeat?.disksDown?.except.includes(note.resource) === false &&
    seen.heartbeat.configVersion === deps.config().version &&
    deps.isConfigured(note.resource);
  const isAnnounced = (isGuarded || isTakenDown) && seen?.heartbeat?.state === 'left';
  const hasLeft =
    standing === 'left' &&
    sameIncarnation(seen?.incarnation, incarnation) &&
    (isAnnounced || (isGuarded && deps.hasTimedOut(peer.id)));
  const isOff = isFenced && (acceptsTimeout || byTime !== true);
  if (!(isOff || hasLeft) || heard !== undefined) return undefined;
  const at = isOff ? (deps.fencedAt(peer.id) ?? 0) : deps.clock.now() - (seen?.silentFor ?? Infinity);
  if (at < (deps.connectedSince(note.resource, peer.id) ?? 0)) return undefined;
  const reportedId = deps.reportedProof(proofKey(note.resource, peer.id));
  const down = isAnnounced
    ? 'it took its devices down when it left'
    : 'it left, and its watchdog has expired';
  const words = hasLeft ? `offline: ${down}` : byTime ? `fenced: ${why}` : why;
  return proof === id || reportedId !== id ? { id, words } : undefined;
}
