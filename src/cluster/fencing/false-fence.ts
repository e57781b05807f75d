/**
 * Finds a node that is recorded as off, and is heard all the same: its fence device or an operator was wrong. What was
 * started since may run twice, so nothing more is started, and everybody is told. Pure.
 */

import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Millis } from '#src/host/ports.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { heardAs, MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';

/** Whether this very incarnation was confirmed off. */
export function countsAsOff(ledger: Ledger, { id, incarnation }: Member): boolean {
  const record = nodeRecord(ledger, id);
  // A fence by time proves that the node owns nothing, not that it is off.
  if (record.byTime === true) return false;
  return record.standing === 'fenced' && sameIncarnation(record.incarnation, incarnation);
}

/**
 * Whether this very incarnation counts as fenced by time. It may be alive with nothing to run, and come back: only by a
 * proposal of the coordinator, or the two would go on taking turns.
 */
export function isFencedByTimeout(ledger: Ledger, { id, incarnation }: Member): boolean {
  const { standing, byTime, incarnation: fenced } = nodeRecord(ledger, id);
  return standing === 'fenced' && byTime === true && sameIncarnation(fenced, incarnation);
}

export interface FalseFenceInput {
  readonly ledger: Ledger;
  readonly peers: readonly PeerView[];
  readonly nodeName: (id: NodeId) => string;
  /** Time between two heartbeats. */
  readonly keepalive: Millis;
  /** ms since the node was confirmed off; undefined where that is not known. */
  readonly offFor: (node: NodeId) => Millis | undefined;
}

/** Returns the warning about such a node; undefined when there is none. */
export function findFalseFence({
  ledger,
  peers,
  nodeName,
  keepalive,
  offFor,
}: FalseFenceInput): Condition | undefined {
  // A node that was shot while it sent counts as heard for a deadtime. One whose device lies goes on sending.
  const isSilent = ({ id, silentFor = Infinity }: PeerView): boolean =>
    silentFor > MISSED_KEEPALIVES * keepalive && silentFor >= (offFor(id) ?? Infinity);
  const falselyFenced = peers.find((peer) => {
    const incarnation = heardAs(peer);
    return incarnation !== undefined && countsAsOff(ledger, { id: peer.id, incarnation }) && !isSilent(peer);
  });
  if (falselyFenced === undefined) return undefined;
  const { why } = nodeRecord(ledger, falselyFenced.id);
  return condition('fence.false-proof', { node: nodeName(falselyFenced.id), cause: why });
}
