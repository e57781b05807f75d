/**
 * Weights of two nodes in the race for the fence device, and the time that a shot takes, from the replicated ledger, so
 * that both sides of a split compute them from the same record. Pure.
 */

import { slowDevice } from '#src/cluster/ledger/device-records.ts';
import { type FenceRecord, fenceRecords, serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig, HeartbeatConfig } from '#src/config/model.ts';
import { landingTime, longestPowerWait } from '#src/fencing/power-times.ts';
import { type Pace, type Place, type Turn, turnOf, UNSEEN_OFF_MS } from '#src/fencing/race.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { pingTargets } from './ping-watch.ts';

export interface RaceInput {
  readonly config: ClusterConfig;
  readonly self: NodeId;
  readonly peer: NodeId;
  /** Ledger as stored here. */
  readonly ledger: Ledger;
  /** Ledger without a change that the peer may not have stored; only on the coordinator. */
  readonly ledgerBeforeDoubt: Ledger | undefined;
  /**
   * Whether the peer has not heard this daemon yet, as each may know of a time when it went on alone, and the loss may be older than
   * this daemon; or whether the ledger is lost, and with it who carries more.
   */
  readonly knowsLittle: boolean;
}

/** Sum over the node's services: one for each, plus its priority. One that migrates still counts at its source. */
export function weightOf(config: ClusterConfig, ledger: Ledger, node: NodeId): number {
  const owned = config.services.filter(({ id }) => serviceEntry(ledger, id)?.owner === node);
  return owned.reduce((sum, { priority }) => sum + 1 + Math.max(0, priority), 0);
}

/**
 * Turn of this node in the race. Only the coordinator can be one change ahead of the other side; when that change
 * decides who goes first, the sides may disagree, and the coordinator takes the turn that neither of the two can have.
 */
export function raceTurn(input: RaceInput): Turn {
  const { config, self, peer, ledgerBeforeDoubt } = input;
  const turnBy = (ledger: Ledger): Turn =>
    turnOf(
      { id: self, weight: weightOf(config, ledger, self) },
      { id: peer, weight: weightOf(config, ledger, peer) },
    );
  // The peer may know as little, when both daemons have just been started.
  const place = self < peer ? 'unsure' : 'last';
  const unsure = (why: string): Turn => ({ place, why: `lets the other go first: ${why}` });
  const turn = turnBy(input.ledger);
  if (input.knowsLittle) return unsure('it may not know what was before its start, and the other may');
  const isSure = ledgerBeforeDoubt === undefined || turnBy(ledgerBeforeDoubt).place === turn.place;
  return isSure ? turn : unsure('it may not know of the last change of who carries more');
}

export function paceOf(config: ClusterConfig, ledger: Ledger): Pace {
  const { heartbeat, fencing, nodes } = config;
  const devices = nodes.map(({ id }) => Math.max(offTime(ledger, id), slowDevice(ledger, id)));
  return {
    configured: fencing.fenceDelay,
    skew: skewOf(heartbeat),
    deadtime: heartbeat.deadtime,
    offMs: Math.min(
      landingTime(nodes.flatMap(({ fence }) => fence)),
      Math.max(longestPowerWait(nodes), ...devices),
    ),
    asksPings: pingTargets(config).length > 0,
  };
}

/** Longest time that the node's power took to go off in any fence of the ledger. */
function offTime(ledger: Ledger, node: NodeId): Millis {
  const seen = fenceRecords(ledger).flatMap(({ record }) => (record.node === node ? seenOff(record) : []));
  return seen.length === 0 ? UNSEEN_OFF_MS : Math.max(...seen);
}

function seenOff({ state, alreadyOff, offMs, began, ended, agentMs }: FenceRecord): readonly Millis[] {
  if (state !== 'fenced' || alreadyOff === true || agentMs === undefined) return [];
  if (offMs !== undefined) return [offMs];
  // Older versions noted only the whole fence, with what it waited before the shot.
  const whole = (ended ?? began) - began;
  return whole > 0 && whole < UNSEEN_OFF_MS ? [whole] : [];
}

function skewOf({ keepalive }: HeartbeatConfig): Millis {
  return 2 * keepalive;
}

/** Silence after which a peer counts as dead. A daemon that its kernel calls dead races nobody. */
export function silenceOf({
  deadtime,
  warntime,
  fastDeath,
}: Pick<HeartbeatConfig, 'deadtime' | 'warntime' | 'fastDeath'>): Millis {
  return fastDeath ? warntime : deadtime;
}

export interface LossTimes {
  /** How long this node has known of the loss. */
  readonly knownFor: Millis;
  /** When the peer was last heard on any link, ms ago. */
  readonly silentFor: Millis;
  /** How long the peer has not heard this node, as far as known; undefined when it never did. */
  readonly unheardFor: Millis | undefined;
  /** A new daemon of the peer is heard that has not heard this node. */
  readonly restarted: boolean;
}

/**
 * How long ago the loss was, for the node in that place. Both sides count from the same last heartbeats. The first one
 * takes the earliest time at which the other can have noticed; any other counts from the peer's last heartbeat, also
 * from one that comes while it waits: the peer is alive then, may have heard this node as lately, and notices the loss
 * as much later. A peer whose daemon has restarted since, and hears nothing, counts from that restart, and so does this
 * node. At most a deadtime: a peer whose device does not work holds up nobody for ever.
 */
export function sinceLoss(heartbeat: HeartbeatConfig, place: Place, times: LossTimes): Millis {
  const { knownFor, silentFor, unheardFor } = times;
  const least = knownFor - heartbeat.deadtime;
  if (place !== 'first') {
    // An echo is as old as the heartbeat that it answers.
    const sinceRestart = times.restarted ? (unheardFor ?? 0) - heartbeat.keepalive : 0;
    return Math.max(Math.max(silentFor, sinceRestart) - silenceOf(heartbeat), least);
  }
  const peerKnowsFor = (unheardFor ?? Infinity) - silenceOf(heartbeat);
  const isSame = unheardFor === undefined || Math.abs(peerKnowsFor - knownFor) <= skewOf(heartbeat);
  return isSame ? knownFor : Math.max(peerKnowsFor, least);
}
