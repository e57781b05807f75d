/**
 * What the watchdog timer of a BMC tells in the race of two nodes: how long ago its host fed it.
 *
 * A daemon feeds before it shoots, and lets a shot of the other node land first where it finds that it had not fed for
 * `unfedLimit`. So a peer that has not fed for so long, and not since it can know of the loss, has no shot under way and
 * sends none: its turn need not be waited for.
 *
 * A timer that reports a wrong value can at worst power off both nodes.
 */

import type { HeartbeatConfig, NodeConfig } from '#src/config/model.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts, BmcTimer } from '#src/fencing/drivers/driver.ts';
import { BUILT_IN, driverOf } from '#src/fencing/drivers/select.ts';
import type { Millis } from '#src/host/ports.ts';

/** Reads the timer of a node's BMC; words for why not, when none runs or it can't be read. Never rejects. */
export type ReadBmcTimer = (node: NodeConfig, cancel: AbortSignal) => Promise<BmcTimer | string>;

/** Uses the first fence device of the node whose driver can read the timer. */
export function bmcTimerReader(ports: AgentPorts): ReadBmcTimer {
  return async (node, cancel) => {
    for (const { device } of fenceDevices(node)) {
      const { readWatchdog } = driverOf(device.agent);
      if (readWatchdog !== undefined) return readWatchdog(ports, device, cancel);
    }
    const capable = BUILT_IN.filter(({ readWatchdog }) => readWatchdog !== undefined);
    return `only ${capable.map(({ agent }) => agent).join(' or ')} reads it`;
  };
}

export interface PeerSilence {
  /** When its last heartbeat came, ms ago. */
  readonly silentFor: Millis;
  /** How long it can have known of the loss, at most; negative while it can't know yet. */
  readonly knowsFor: Millis;
}

export type TimerVerdict =
  /** The peer shoots nobody. */
  | { readonly kind: 'unfed'; readonly unfedFor: Millis }
  /** A later reading may tell. */
  | { readonly kind: 'open'; readonly wait: Millis }
  /** The peer may be shooting, or the timer can't be believed. */
  | { readonly kind: 'no-proof' };

type Timing = Pick<HeartbeatConfig, 'keepalive' | 'deadtime'>;

/** The finest resolution of a BMC's timer. */
const TICK: Millis = 100;
/** Some BMCs count down in whole seconds. */
const COARSE_TICK: Millis = 1_000;
/** Share of a BMC's time that has passed for sure: its clock may be fast. */
const SURE_SHARE = 0.9;

/** Time between two feedings after which a node counts as one that stood still. It feeds each keepalive. */
export function unfedLimit({ keepalive, deadtime }: Timing): Millis {
  return Math.max(deadtime / 2, 2 * keepalive);
}

export function judgeTimer(timer: BmcTimer, peer: PeerSilence, timing: Timing): TimerVerdict {
  const shown = timer.initialMs - timer.remainingMs;
  const tick = shown % COARSE_TICK === 0 ? COARSE_TICK : TICK;
  const sure = (shown - tick) * SURE_SHARE;
  const limit = unfedLimit(timing);
  // A daemon that sends heartbeats feeds, too: a timer that says otherwise is stuck, or is another host's.
  const isCredible = shown >= 0 && timer.remainingMs > 0 && sure <= peer.silentFor + limit;
  if (!isCredible || shown + tick < peer.knowsFor) return { kind: 'no-proof' };
  if (sure >= limit && sure > peer.knowsFor) return { kind: 'unfed', unfedFor: shown };
  return { kind: 'open', wait: Math.max(TICK, limit - shown) };
}
