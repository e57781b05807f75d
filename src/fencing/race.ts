/**
 * Decides when each of two nodes may fence the other after they lose contact. If both sent a power-off command, both
 * BMCs could obey. Each node therefore fences only in its own turn, which is long enough for a command to take effect.
 * A node that misses its turn waits for its next one. Both nodes compute the same turns from the state that they stored
 * before the failure.
 *
 * | turn       | begins                          | belongs to                                                       |
 * | ---------- | ------------------------------- | ---------------------------------------------------------------- |
 * | first      | at the loss                     | the node with the higher fencing priority, then the lower ID     |
 * | second     | after `fence_delay`             | its peer                                                         |
 * | unsure     | one fence time later            | a node that cannot determine whether it is first or second       |
 * | last       | one fence time later            | an unsure node with the higher node ID, as both may be unsure    |
 * | next cycle | a fence time and deadtime later | all turns repeat; an apparently isolated node has its first turn |
 *
 * A node that could not send its command in its own turn, for example because a method failed, does not wait for the
 * next cycle. The nodes alternate instead, beginning with the unsure turn for the lower node ID and the last turn for
 * the higher one.
 *
 * The first turn is shorter with `fast_failover`, which checks for isolation before the deadtime. The second turn then
 * begins earlier but ends at the usual time, so all later turns stay compatible with peers that do not check ahead.
 *
 * A command cannot be recalled, so both nodes go off if one takes effect after its turn. docs/other-setups.md lists
 * the causes that a user can prevent. With `fast_failover`, two more remain, and each needs several faults within
 * seconds: a node acts on a false reading of off and stalls before its command takes effect, or a one-way link failure
 * reverses its direction late in the deadtime and a stall or a false reading follows. No service runs twice in any case.
 */
import type { Millis } from '#src/base/ports.ts';
import { isolationMs } from '#src/fencing/isolation.ts';

export interface Contender {
  readonly id: number;
  /** The fencing priority. See weightOf in cluster/fencing/race-weights.ts. */
  readonly weight: number;
}

export type Place = 'first' | 'second' | 'unsure' | 'last';

export interface Turn {
  readonly place: Place;
  /** The reason for the turn, for display. */
  readonly why: string;
}

/** The values that determine the length of a turn. Those that are required are the same on both nodes. */
export interface Pace {
  /** `fence_delay` from cluster.xml. */
  readonly configured: Millis | 'auto';
  /** The maximum difference between the times at which the two nodes detect the same failure. */
  readonly skew: Millis;
  readonly deadtime: Millis;
  /** The time from the command to the power-off, for the slower node. */
  readonly offMs: Millis;
  /** Whether ping targets are checked before a fence. */
  readonly asksPings: boolean;
  /** Whether this node checks for isolation before the deadtime, so that its first turn needs no time for that. */
  readonly checksAhead?: boolean;
  /** Whether the peer is known to check for isolation before the deadtime. */
  readonly peerChecksAhead?: boolean;
}

/** The shortest power-off time that the turns allow for. A BMC may hold the button for 4 s after it responds. */
export const ASSUMED_OFF_MS: Millis = 5_000;
/** How late a node may start its turn, because clocks, schedulers and BMCs are not exact. */
export const MARGIN: Millis = 1_000;

/** The node with the higher weight goes first. If the weights are equal, the lower node ID does. */
export function turnOf(self: Contender, peer: Contender, peerName: string): Turn {
  const weights = `weight ${self.weight} vs. ${peer.weight}`;
  if (self.weight > peer.weight)
    return { place: 'first', why: `this node has the higher fencing priority (${weights})` };
  if (self.weight === peer.weight && self.id < peer.id)
    return {
      place: 'first',
      why: `this node has the same fencing priority (${weights}) and the lower node ID`,
    };
  const because =
    self.weight < peer.weight
      ? `${peerName} has the higher fencing priority (weight ${peer.weight} vs. ${self.weight})`
      : `${peerName} has the same fencing priority (${weights}) and the lower node ID`;
  return { place: 'second', why: because };
}

/**
 * Returns the remaining wait for a node's turn, `elapsed` ms after the loss. A node that appears to be isolated skips
 * its first turn, so that a surviving peer has had all its turns by then. `allowance` extends the turn.
 */
export function untilTurn(
  pace: Pace,
  place: Place,
  cutOff: boolean,
  elapsed: Millis,
  allowance: Millis = 0,
): Millis {
  const { second, longer } = turnsOf(pace);
  const begins = { first: 0, second, unsure: second + longer, last: second + 2 * longer }[place];
  // If only one direction is cut, the nodes may count from heartbeats that are up to a deadtime apart.
  const cycle = second + 3 * longer + pace.deadtime;
  // A long `fence_delay` leaves spare time, so a node may start later in its turn if the command still takes effect
  // before the turn ends.
  const spare = Math.max(0, second - stepOf(pace));
  const margin = MARGIN + spare;
  if (place === 'first' && !cutOff && elapsed >= 0 && elapsed < longer) {
    // For the very first turn, the ping targets have already been checked.
    const latest = margin + isolationCheckMs(pace) - aheadMs(pace, pace.checksAhead);
    return elapsed <= latest ? 0 : cycle - elapsed;
  }
  if (place === 'second' && !cutOff && elapsed < second)
    return Math.max(0, second - aheadMs(pace, pace.peerChecksAhead) - elapsed);
  const missed = Math.max(0, Math.ceil((elapsed - begins - margin - allowance) / cycle));
  return Math.max(0, begins + Math.max(missed, cutOff ? 1 : 0) * cycle - elapsed);
}

export interface Sender {
  readonly place: Place;
  readonly hasLowerId: boolean;
  /** When `untilTurn` last let this node proceed, in ms after the loss. */
  readonly permittedAt: Millis;
}

/**
 * Returns the remaining wait before a power-off command may be sent, `elapsed` ms after the loss. The command then takes
 * effect before the peer's next turn.
 */
export function untilCommand(
  pace: Pace,
  { place, hasLowerId, permittedAt }: Sender,
  elapsed: Millis,
): Millis {
  const { second, longer } = turnsOf(pace);
  // Without a delay, the peer may fence at any time.
  if (second === 0) return 0;
  const begins = second + (hasLowerId ? 1 : 2) * longer;
  const latest = longer - pace.skew - pace.offMs;
  const missed = Math.max(0, Math.ceil((elapsed - begins - latest) / (2 * longer)));
  const alternating = Math.max(0, begins + missed * 2 * longer - elapsed);
  // The turns of later cycles overlap the alternating ones, so a node uses them only for its first command.
  if (elapsed >= begins && elapsed - permittedAt > longer) return alternating;
  return Math.min(alternating, untilTurn(pace, place, false, elapsed, isolationCheckMs(pace)));
}

/**
 * Returns the remaining wait while a command could cross with the one that the peer sends in its own first or second
 * turn, `peerElapsed` ms after the peer detected a loss.
 */
export function untilPeerHasActed(pace: Pace, place: Place, peerElapsed: Millis): Millis {
  const { second, longer } = turnsOf(pace);
  const begins = place === 'first' ? firstTurnEnds(pace) : 0;
  if (second === 0 || peerElapsed + pace.offMs <= begins) return 0;
  if (place !== 'second') return Math.max(0, second + longer - peerElapsed);
  return peerElapsed < second ? untilTurn(pace, place, false, peerElapsed) : 0;
}

/** Returns the earliest time after the loss at which the peer of the first node sends a command. */
export function firstTurnEnds(pace: Pace): Millis {
  return turnsOf(pace).second - aheadMs(pace, pace.checksAhead);
}

/** Returns how much shorter the first turn is for a node that checks for isolation before the deadtime. */
function aheadMs(pace: Pace, checksAhead: boolean | undefined): Millis {
  return checksAhead === true && pace.configured === 'auto' ? Math.floor(isolationCheckMs(pace)) : 0;
}

/** Returns the latest start of the second turn, and the length of that turn and all later ones. */
function turnsOf(pace: Pace): { readonly second: Millis; readonly longer: Millis } {
  const step = stepOf(pace);
  const second = pace.configured === 'auto' ? step : pace.configured;
  return { second, longer: Math.max(step, second) };
}

/** The time from the decision to fence until the power is off. */
export function landsWithin(pace: Pick<Pace, 'offMs' | 'asksPings'>): Millis {
  return pace.offMs + isolationCheckMs(pace);
}

/** The time to check the ping targets and then the devices. */
export function isolationCheckMs({ offMs, asksPings }: Pick<Pace, 'offMs' | 'asksPings'>): Millis {
  return asksPings ? isolationMs(offMs / CALLS_PER_POWER_OFF) : 0;
}

/** One `off` makes three calls to a device, as in fence_ipmilan: status, the command and status again. */
export const CALLS_PER_POWER_OFF = 3;

/** The time within which a fence that the peer may have just started takes effect. */
export function stepOf(pace: Pick<Pace, 'skew' | 'offMs' | 'asksPings'>): Millis {
  return Math.ceil(pace.skew + landsWithin(pace) + MARGIN);
}
