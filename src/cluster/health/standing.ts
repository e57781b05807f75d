/** Warnings about other nodes that follow from what their heartbeats say: clocks that differ, hosts that stood still. Pure. */

import type { Warning } from '#src/api/types/status.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import { took } from '#src/config/lengths-of-time.ts';
import type { Millis } from '#src/host/ports.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView, StoodStill } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';

/** Clocks that are kept by NTP differ by far less, and a heartbeat is never that late. */
const APART_MS: Millis = 10_000;
/** A standstill is told for so long. */
const TOLD_MS: Millis = 60 * 60_000;

export interface ClockDifference {
  readonly node: NodeId;
  /** How far the peer's clock is ahead of this node's; negative when it is behind. */
  readonly ahead: Millis;
}

/** Peers whose clock shows another time than this node's. `wall`: the time here. */
export function clocksApart(peers: readonly PeerView[], wall: Millis): readonly ClockDifference[] {
  return peers.flatMap(({ id, state, heartbeat, silentFor = 0 }) => {
    if (!isHeard(state) || heartbeat?.wall === undefined) return [];
    const ahead = heartbeat.wall + silentFor - wall;
    return Math.abs(ahead) < APART_MS ? [] : [{ node: id, ahead }];
  });
}

/** Nobody can tell which of two clocks is right; an NTP service on both does no harm. */
export function clockAdvice(own: string, peer: string, ahead: Millis): Advice {
  const sync = (on: string): Step => ({ command: ['timedatectl', 'set-ntp', 'true'], on });
  const what = `the clock of ${peer} is ${took(Math.abs(ahead))} ${ahead > 0 ? 'ahead of' : 'behind'} that of ${own}`;
  const { text } =
    advise`${what}: times in logs and in status differ. Have both set by NTP, on ${own} and on ${peer}: ${sync(own)}`;
  return { text, steps: [sync(own), sync(peer)] };
}

export interface StandstillInput {
  readonly names: (id: NodeId) => string;
  readonly self: NodeId;
  readonly own: StoodStill | undefined;
  readonly peers: readonly PeerView[];
  readonly deadtime: Millis;
  readonly wall: Millis;
}

export function standstills({
  names,
  self,
  own,
  peers,
  deadtime,
  wall,
}: StandstillInput): readonly Warning[] {
  const all = [{ id: self, stoodStill: own }, ...peers];
  return all
    .toSorted((a, b) => a.id - b.id)
    .flatMap(({ id, stoodStill }) => {
      if (stoodStill === undefined || stoodStill.ago > TOLD_MS) return [];
      const name = names(id);
      const how = `${name} stood still for ${took(stoodStill.for)}: its host, or only its daemon`;
      const limit = `after ${took(deadtime)} (deadtime) without a sign of life it is fenced`;
      const said = advise`${how}. It goes on, and nothing has to be done now; but ${limit}. If it happens again, look for load or swapping there; which deadtime would fit: ${picket('status', '--timing')}`;
      return [{ ...said, since: wall - stoodStill.ago }];
    });
}
