/**
 * Detects a node that is recorded as off but still sends heartbeats, which means that its fence device or an operator
 * was wrong. Services started since then may be running twice, so further starts are blocked and a warning is raised.
 * refutation.ts has the node fenced again.
 */
import type { Millis } from '#src/base/ports.ts';
import { fenceFacts, isInvalidFence } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { heardAs, MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import { currentFence } from './being-fenced.ts';

/** Whether this exact incarnation was confirmed off. */
export function isConfirmedOff(ledger: Ledger, { id, incarnation }: Member): boolean {
  const record = nodeRecord(ledger, id);
  // A fence by timeout proves that the node owns nothing, not that it is off.
  if (record.byTime === true) return false;
  return record.standing === 'fenced' && sameIncarnation(record.incarnation, incarnation);
}

/** Whether the node was recorded as fenced, even if a startup has distrusted that record since. */
export function wasFenced(ledger: Ledger, id: NodeId): boolean {
  const record = nodeRecord(ledger, id);
  const last = record.standing === 'lost' ? record.before : record;
  return last?.standing === 'fenced';
}

/** The last successful fence of that boot of the node. */
export function lastFenceInBoot(
  ledger: Ledger,
  id: NodeId,
  boot: string | undefined,
): ReturnType<typeof fenceFacts>[number] | undefined {
  return fenceFacts(ledger).findLast(
    ({ record }) => record.node === id && record.state === 'fenced' && record.boot === boot,
  );
}

/** The ID of the last fence that may have succeeded in that boot of the node, which includes one with an invalid record. */
export function lastPossibleFence(
  ledger: Ledger,
  node: NodeId,
  boot: string | undefined,
): string | undefined {
  return fenceFacts(ledger).findLast(({ id, record }) => {
    if (record.node !== node) return false;
    if (record.state === 'fenced') return record.boot === boot;
    return (record.boot ?? boot) === boot && isInvalidFence(ledger, id);
  })?.id;
}

/** Whether this exact incarnation is lost because it responded after it had been confirmed off. */
export function isFencedAgain(ledger: Ledger, { id, incarnation }: Member): boolean {
  return (
    currentFence(ledger, id)?.refuted === true &&
    sameIncarnation(nodeRecord(ledger, id).incarnation, incarnation)
  );
}

/**
 * Whether this exact incarnation was fenced by timeout. It may be alive without services. It can rejoin only through a
 * proposal from the coordinator, because the two nodes would otherwise keep replacing each other's views.
 */
export function isFencedByTimeout(ledger: Ledger, { id, incarnation }: Member): boolean {
  const { standing, byTime, incarnation: fenced } = nodeRecord(ledger, id);
  return standing === 'fenced' && byTime === true && sameIncarnation(fenced, incarnation);
}

export interface FalseFenceInput {
  readonly ledger: Ledger;
  readonly peers: readonly PeerView[];
  readonly nodeName: (id: NodeId) => string;
  /** The heartbeat interval. */
  readonly keepalive: Millis;
  /** The time since the node was confirmed off, if known. */
  readonly offFor: (node: NodeId) => Millis | undefined;
}

/** Returns the warning about a falsely fenced node, if there is one. */
export function findFalseFence({
  ledger,
  peers,
  nodeName,
  keepalive,
  offFor,
}: FalseFenceInput): Condition | undefined {
  // A node that was sending heartbeats when it was fenced still appears alive for one deadtime. The fence was false
  // only if the heartbeats continue.
  const isSilent = ({ id, silentFor = Infinity }: PeerView): boolean =>
    silentFor > MISSED_KEEPALIVES * keepalive && silentFor >= (offFor(id) ?? Infinity);
  const falselyFenced = peers.find((peer) => {
    const incarnation = heardAs(peer);
    if (incarnation === undefined || isSilent(peer)) return false;
    const member = { id: peer.id, incarnation };
    return (
      peer.heartbeat?.contained === true || isConfirmedOff(ledger, member) || isFencedAgain(ledger, member)
    );
  });
  if (falselyFenced === undefined) return undefined;
  const { why } = nodeRecord(ledger, falselyFenced.id);
  return condition('fence.false-proof', { node: nodeName(falselyFenced.id), cause: why });
}
