/**
 * Computes the fencing priorities of two nodes and the duration of a power-off. Both come from the replicated ledger,
 * so that the two sides of a split get the same results.
 */
import type { Millis } from '#src/base/ports.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig, HeartbeatConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { PeerSilence } from '#src/fencing/bmc-watchdog.ts';
import { landingTime, longestPowerWait } from '#src/fencing/power-times.ts';
import { type Pace, type Place, type Turn, turnOf } from '#src/fencing/race.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { offTime } from './off-times.ts';
import { pingTargets } from './ping-watch.ts';

export interface RaceInput {
  readonly config: ClusterConfig;
  readonly self: NodeId;
  readonly peer: NodeId;
  /** The locally stored ledger. */
  readonly ledger: Ledger;
  /** The ledger without a change that the peer may not have stored. Set only on the coordinator. */
  readonly ledgerBeforeDoubt: Ledger | undefined;
  /**
   * Whether this node's information may be incomplete. Either the ledger, and with it the priorities, has been lost, or
   * the peer has not received a heartbeat from this daemon yet. In the latter case each node may have run alone for a
   * while, and the loss may predate this daemon.
   */
  readonly mayBeOutdated: boolean;
}

/**
 * Returns the node's fencing priority. Each service that it owns adds one plus the service's priority. A migrating
 * service is counted at its source.
 */
export function weightOf(config: ClusterConfig, ledger: Ledger, node: NodeId): number {
  const owned = config.services.filter(({ id }) => serviceEntry(ledger, id)?.owner === node);
  return owned.reduce((sum, { priority }) => sum + 1 + Math.max(0, priority), 0);
}

/**
 * Returns this node's slot in the fence race. The coordinator's ledger can be one change ahead of the peer's. If that
 * change decides who fences first, the nodes may disagree, so the coordinator takes a later slot that the peer never
 * uses.
 */
export function raceTurn(input: RaceInput): Turn {
  const { config, self, peer, ledgerBeforeDoubt } = input;
  const turnBy = (ledger: Ledger): Turn =>
    turnOf(
      { id: self, weight: weightOf(config, ledger, self) },
      { id: peer, weight: weightOf(config, ledger, peer) },
      nameOfNode(config.nodes, peer),
    );
  // The peer may be equally uncertain if both daemons have just started.
  const place = self < peer ? 'unsure' : 'last';
  const unsure = (why: string): Turn => ({ place, why: `yielding to the peer because ${why}` });
  const turn = turnBy(input.ledger);
  if (input.mayBeOutdated) return unsure('this node may have missed changes from before its daemon started');
  const isSure = ledgerBeforeDoubt === undefined || turnBy(ledgerBeforeDoubt).place === turn.place;
  return isSure ? turn : unsure('the peer may have missed the last change in fencing priority');
}

export function paceOf(config: ClusterConfig, ledger: Ledger): Pace {
  const { heartbeat, fencing, nodes } = config;
  return {
    configured: fencing.fenceDelay,
    skew: skewOf(heartbeat),
    deadtime: heartbeat.deadtime,
    offMs: Math.min(
      landingTime(nodes.flatMap(({ fence }) => fence)),
      Math.max(longestPowerWait(nodes), offTime(config, ledger)),
    ),
    asksPings: pingTargets(config).length > 0,
    checksAhead: heartbeat.fastFailover === true,
  };
}

function skewOf({ keepalive }: HeartbeatConfig): Millis {
  return 2 * keepalive;
}

/**
 * The time without heartbeats after which a peer is treated as dead. The case of a host that reports its daemon as not
 * running is ignored here, because such a peer cannot take part in a fence race.
 */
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
  /** The time since the peer's last heartbeat on any link. */
  readonly silentFor: Millis;
  /** The time since the peer last received a heartbeat from this node, as far as known. Undefined if it never did. */
  readonly unheardFor: Millis | undefined;
  /** A new daemon on the peer is sending heartbeats, but has not received any from this node. */
  readonly restarted: boolean;
}

/**
 * Returns the time since the loss, for a node in the given slot. Both nodes count from the same last heartbeats.
 *
 * The node in the first slot counts from the earliest time at which the peer can have detected the loss. A node in any
 * other slot counts from the peer's last heartbeat, even one that arrives during the wait: the peer is then alive, and
 * may detect the loss that much later. If the peer's daemon has restarted and receives nothing, both nodes count from
 * the restart. These adjustments are limited to one deadtime, so that a peer with a broken device cannot delay fencing
 * indefinitely.
 */
export function sinceLoss(heartbeat: HeartbeatConfig, place: Place, times: LossTimes): Millis {
  const { knownFor, silentFor, unheardFor } = times;
  const least = knownFor - heartbeat.deadtime;
  if (place !== 'first') {
    // `unheardFor` counts from when the acknowledged heartbeat was sent, up to one keepalive before the peer's reply.
    const sinceRestart = times.restarted ? (unheardFor ?? 0) - heartbeat.keepalive : 0;
    return Math.max(Math.max(silentFor, sinceRestart) - silenceOf(heartbeat), least);
  }
  const peerKnowsFor = (unheardFor ?? Infinity) - silenceOf(heartbeat);
  const isSame = unheardFor === undefined || Math.abs(peerKnowsFor - knownFor) <= skewOf(heartbeat);
  return isSame ? knownFor : Math.max(peerKnowsFor, least);
}

/** Returns the times that `judgeTimer` needs, or undefined if the peer's BMC timer shows nothing about its daemon. */
export function peerSilence(
  timing: HeartbeatConfig,
  lastHeard: Pick<Heartbeat, 'feedsBmc' | 'unfedLimit'> | undefined,
  times: (Pick<PeerView, 'silentFor' | 'unheardFor'> & { readonly restarted?: boolean }) | undefined,
): PeerSilence | undefined {
  const { silentFor, unheardFor, restarted = false } = times ?? {};
  if (lastHeard?.feedsBmc !== true || silentFor === undefined || unheardFor === undefined || restarted)
    return undefined;
  const { unfedLimit } = lastHeard;
  // After an early verdict, the peer counts from its own acknowledged heartbeat, which may be a keepalive older.
  const lead = unfedLimit === undefined ? 0 : timing.keepalive;
  return { silentFor, knowsFor: unheardFor - silenceOf(timing) + lead, unfedLimit };
}
