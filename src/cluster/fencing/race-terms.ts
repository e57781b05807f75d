/**
 * Reconciles the settings of the two-node fence race. They differ between the nodes while a configuration change is
 * incomplete, and the turns would then overlap. Each node therefore announces its settings in its heartbeats, and both use
 * the longer of each time.
 */

import { pairOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig, HeartbeatConfig } from '#src/config/model.ts';
import { type Pace, stepOf } from '#src/fencing/race.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { RaceTerms } from '#src/wire/types.ts';
import { pingTargets } from './ping-watch.ts';
import { paceOf } from './race-weights.ts';

/** See ledger/witness-role.ts for `isIndependent`. */
export function raceTermsOf(config: ClusterConfig, isIndependent: boolean): RaceTerms | undefined {
  if (config.nodes.length !== 2 && pairOf(config.nodes).length === 0) return undefined;
  const { keepalive, warntime, deadtime, fastDeath } = config.heartbeat;
  return {
    keepalive,
    warntime,
    deadtime,
    fastDeath: fastDeath === true,
    fenceDelay: config.fencing.fenceDelay,
    asksPings: pingTargets(config).length > 0,
    twoNode: config.quorum.twoNode || isIndependent,
  };
}

/** `peer` is undefined for a node that has announced no terms, which is assumed to have the same settings. */
export function sharedTiming(own: HeartbeatConfig, peer: RaceTerms | undefined): HeartbeatConfig {
  if (peer === undefined) return own;
  return {
    ...own,
    keepalive: Math.max(own.keepalive, peer.keepalive),
    warntime: Math.max(own.warntime, peer.warntime),
    deadtime: Math.max(own.deadtime, peer.deadtime),
    fastDeath: own.fastDeath === true && peer.fastDeath,
  };
}

/** `checksAhead` remains this node's own, because the turns already allow for a difference in `fast_failover`. */
export function sharedPace(config: ClusterConfig, ledger: Ledger, peer: RaceTerms | undefined): Pace {
  const own = paceOf({ ...config, heartbeat: sharedTiming(config.heartbeat, peer) }, ledger);
  if (peer === undefined) return own;
  const pace = { ...own, asksPings: own.asksPings || peer.asksPings };
  if (own.configured === peer.fenceDelay) return pace;
  const delays = [own.configured, peer.fenceDelay].map((delay) => (delay === 'auto' ? stepOf(pace) : delay));
  return { ...pace, configured: Math.max(...delays) };
}
