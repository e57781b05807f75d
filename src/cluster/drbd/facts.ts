/** Gathers the facts for decision.ts when DRBD has lost a peer: from the kernel, the ledger, and the peer's power. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { guardsDisks } from '#src/cluster/ledger/watchdog-terms.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { peerGrace } from '#src/config/peer-grace.ts';
import type { DrbdResource, Millis } from '#src/host/ports.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { ledgerInForce, nodeRecord } from '#src/membership/ledger.ts';
import { heardAs, MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { DrbdFacts } from './decision.ts';
import type { DrbdNote } from './notes.ts';
import { connectionTo } from './peer.ts';

export interface DrbdFactsDeps extends Pick<NodeContext, 'clock' | 'config' | 'membership'> {
  readonly quorum: () => QuorumVerdict;
  /** When the resource's last connection was made, monotonic ms; undefined when this daemon has seen none. */
  readonly connectedSince: (resource: string) => Millis | undefined;
  /** Whether cluster.xml has the resource: only then does a peer's watchdog guard it. */
  readonly isConfigured: (resource: string) => boolean;
  /** See FenceTimes.of. */
  readonly fencedAt: (node: NodeId) => Millis | undefined;
  /** See UseData.isChosen. */
  readonly isChosen: (resource: string) => boolean;
  /** Id of the proof that was told last for that resource and node. */
  readonly told: (key: string) => string | undefined;
}

/** Facts that belong to one call. */
export interface DrbdCallFacts {
  readonly note: DrbdNote;
  readonly peer: NodeConfig;
  /** When DRBD asked last, monotonic ms. */
  readonly askedAt: Millis;
  /** The last fence of the peer when DRBD asked, and whether it was over. */
  readonly before: LastFence;
  /** Id of the proof that this call has been told. */
  readonly proof: string | undefined;
  readonly power: { readonly at: Millis; readonly off: string | undefined } | undefined;
}

export type LastFence = { readonly id: string; readonly fenced: boolean } | undefined;

export interface DrbdProof {
  /** Id of this fence and no other. */
  readonly id: string;
  /** How the peer was fenced, as the end of a sentence. */
  readonly words: string;
}

/** How long a reading of the power counts. */
export const POWER_FRESH_MS: Millis = 10_000;

export function proofKey(resource: string, peer: NodeId): string {
  return `${resource}>${peer}`;
}

export function lastFence(ledger: Ledger, node: NodeId): LastFence {
  const last = lastFenceOf(ledger, node);
  return last && { id: last.id, fenced: last.record.state === 'fenced' };
}

/** `drbd`: seen just now. The rest is read in this very turn. */
export function drbdFacts(
  deps: DrbdFactsDeps,
  call: DrbdCallFacts,
  drbd: DrbdResource | { readonly problem: string } | undefined,
): DrbdFacts {
  const { note, peer, askedAt, power } = call;
  const membership = deps.membership();
  const { activeView } = membership.agreement;
  const isSure = membership.stallCheck.since === undefined && activeView !== undefined;
  const now = deps.clock.now();
  const isSeen = drbd !== undefined && !('problem' in drbd);
  return {
    resource: note.resource,
    chosen: deps.isChosen(note.resource),
    drbd,
    connected: isSeen && connectionTo(drbd, note)?.state === 'Connected',
    quorum: isSure ? deps.quorum() : undefined,
    peer: {
      name: peer.name,
      standing: nodeRecord(ledgerInForce(membership.agreement), peer.id).standing,
      heard: heardAs(membership.peer(peer.id)) !== undefined,
      proof: drbdProof(deps, call)?.words,
      power: power !== undefined && now - power.at < POWER_FRESH_MS ? { off: power.off } : undefined,
    },
    graceOver: now - askedAt >= peerGrace(deps.config().heartbeat.deadtime),
  };
}

/**
 * A fence proves that what DRBD was connected to is off when it came after DRBD asked. One that came before does, too,
 * as DRBD may notice later than the cluster, but only once for a resource: DRBD does not ask again about a peer that it
 * was told is off, unless it has been connected since. And not when the node was heard after the fence, or the lost
 * connection was made after it: then the node has booted since, and maybe only its daemon does not run.
 *
 * Time proves it only of a node that guards its disks by its watchdog. Such a node's word that it has left does, too.
 */
export function drbdProof(
  deps: Omit<DrbdFactsDeps, 'quorum' | 'isChosen'>,
  { note, peer, before, proof }: Pick<DrbdCallFacts, 'note' | 'peer' | 'before' | 'proof'>,
): DrbdProof | undefined {
  const membership = deps.membership();
  const ledger = ledgerInForce(membership.agreement);
  const { standing, incarnation, since, why, byTime } = nodeRecord(ledger, peer.id);
  const isGuarded = deps.isConfigured(note.resource) && guardsDisks(ledger, peer.id);
  const timeCounts = isGuarded || !deps.isConfigured(note.resource);
  const isFenced = standing === 'fenced';
  const seen = membership.peer(peer.id);
  // A node that was shot counts as heard for a deadtime. One whose device lies goes on sending.
  const isSilent = (seen?.silentFor ?? 0) > MISSED_KEEPALIVES * deps.config().heartbeat.keepalive;
  const heard = isSilent ? undefined : heardAs(seen);
  // The incarnation that is recorded as off is alive: the fence device was wrong.
  if (isFenced && heard !== undefined && sameIncarnation(heard, incarnation)) return undefined;
  // The id is the same, whether the proof comes from the fence's record or from the node's.
  const id = `${incarnation?.boot ?? ''}/${incarnation?.count ?? 0}/${since}`;
  const last = lastFenceOf(ledger, peer.id);
  const isNew = last?.record.state === 'fenced' && !(before?.id === last.id && before.fenced);
  if (isNew && (timeCounts || last.record.method !== 'self')) {
    const words = `fenced with ${last.record.method}: ${last.record.evidence}`;
    return { id: isFenced ? id : `fence ${last.id}`, words };
  }
  const hasLeft =
    isGuarded &&
    standing === 'left' &&
    seen?.heartbeat?.state === 'left' &&
    sameIncarnation(seen.incarnation, incarnation);
  const isOff = isFenced && (timeCounts || byTime !== true);
  if (!(isOff || hasLeft) || heard !== undefined) return undefined;
  const at = isOff ? (deps.fencedAt(peer.id) ?? 0) : deps.clock.now() - (seen?.silentFor ?? Infinity);
  if (at < (deps.connectedSince(note.resource) ?? 0)) return undefined;
  const told = deps.told(proofKey(note.resource, peer.id));
  const words = hasLeft ? 'gone: it took its devices down when it left' : byTime ? `fenced: ${why}` : why;
  return proof === id || told !== id ? { id, words } : undefined;
}
