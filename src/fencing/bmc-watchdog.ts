/**
 * Shortens the fence race between two nodes by reading the watchdog timer of the peer's BMC, which shows when the peer
 * last fed it.
 *
 * A daemon always feeds its timer before it fences. If it has not fed the timer for `unfedLimit`, it first waits long
 * enough for any power-off command from its peer to take effect. Suppose that the peer has not fed its timer for that
 * long, and has not fed it since it could have detected the loss of contact. Then the peer has no command in flight
 * and will not send one, so this node does not have to wait for the peer's turn in the race.
 *
 * With fast_failover, a peer can also detect the loss early, but only from a gap in this node's own feedings. This node
 * therefore draws no conclusion from the peer's timer until a command that such a gap has caused would have taken effect.
 *
 * In the worst case, a timer that reports a wrong value causes both nodes to be powered off.
 */
import type { Millis } from '#src/base/ports.ts';
import type { HeartbeatConfig, NodeConfig } from '#src/config/model.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts, BmcTimer } from '#src/fencing/drivers/driver.ts';
import { BUILT_IN, driverOf } from '#src/fencing/drivers/select.ts';

/** Returns the timer of a node's BMC, or the reason why it is not running or not readable. Never rejects. */
export type ReadBmcTimer = (node: NodeConfig, cancel: AbortSignal) => Promise<BmcTimer | string>;

/** Uses the first fence device of the node whose driver can read the timer. */
export function bmcTimerReader(ports: AgentPorts): ReadBmcTimer {
  return async (node, cancel) => {
    for (const { device } of fenceDevices(node)) {
      const { readWatchdog } = driverOf(device.agent);
      if (readWatchdog !== undefined) return readWatchdog(ports, device, cancel);
    }
    const capable = BUILT_IN.filter(({ readWatchdog }) => readWatchdog !== undefined);
    return `only ${capable.map(({ agent }) => agent).join(' or ')} can read the timer`;
  };
}

export interface PeerSilence {
  /** The age of the peer's last heartbeat. */
  readonly silentFor: Millis;
  /** The time since the earliest moment at which the peer could have detected the loss. Negative before then. */
  readonly knowsFor: Millis;
  /** The limit that the peer has announced, if it runs with fast_failover. */
  readonly unfedLimit?: Millis | undefined;
}

export type TimerVerdict =
  /** The peer is not fencing. */
  | { readonly kind: 'unfed'; readonly unfedFor: Millis }
  /** A later reading may be conclusive. */
  | { readonly kind: 'open'; readonly wait: Millis }
  /** The peer may be fencing, or the timer is implausible. */
  | { readonly kind: 'no-proof' };

type Timing = Pick<HeartbeatConfig, 'keepalive' | 'deadtime' | 'fastFailover'>;

/** The finest resolution of a BMC timer. */
const TICK: Millis = 100;
/** Some BMCs count down in whole seconds. */
const COARSE_TICK: Millis = 1_000;
/** The fraction of the BMC's elapsed time that has certainly passed, because its clock may run fast. */
const SURE_SHARE = 0.9;
/** A shorter limit would mistake a busy BMC or a long garbage collection for a crash. */
const SHORTEST_LIMIT: Millis = 1_500;
/** The countdown has 16 bits. */
const LONGEST_TIMEOUT: Millis = 6_553_000;

/** The gap between feeds after which a node is treated as stalled. It normally feeds once per keepalive. */
export function unfedLimit({ keepalive, deadtime, fastFailover }: Timing): Millis {
  const limit = Math.max(deadtime / 2, 2 * keepalive);
  return fastFailover ? Math.min(limit, Math.max(3 * keepalive, SHORTEST_LIMIT)) : limit;
}

/** The timeout of `<bmc_timer>`. It must outlast the deadtime, because an expired timer provides no information. */
export function evidenceTimeout({ deadtime }: Pick<Timing, 'deadtime'>): Millis {
  return Math.min(Math.max(60_000, 3_000 * Math.ceil(deadtime / 1_000)), LONGEST_TIMEOUT);
}

/** The time since the last feeding as the timer shows it, its resolution, and the time that has certainly passed. */
export function sinceFeeding(timer: BmcTimer): Readonly<Record<'shown' | 'tick' | 'sure', Millis>> {
  const shown = timer.initialMs - timer.remainingMs;
  const tick = shown % COARSE_TICK === 0 ? COARSE_TICK : TICK;
  return { shown, tick, sure: (shown - tick) * SURE_SHARE };
}

export function judgeTimer(
  timer: BmcTimer,
  peer: PeerSilence,
  { keepalive, deadtime }: Timing,
): TimerVerdict {
  const { shown, tick, sure } = sinceFeeding(timer);
  const limit = peer.unfedLimit ?? unfedLimit({ keepalive, deadtime });
  // A daemon that sends heartbeats also feeds its timer. If the timer shows no feed around the last heartbeat, it is
  // stuck or belongs to another host.
  const isCredible = shown >= 0 && timer.remainingMs > 0 && sure <= peer.silentFor + limit;
  if (!isCredible || shown + tick < peer.knowsFor) return { kind: 'no-proof' };
  if (sure >= limit && sure > peer.knowsFor) return { kind: 'unfed', unfedFor: shown };
  return { kind: 'open', wait: Math.max(TICK, limit - shown) };
}
