/**
 * Fence race: decides which of two nodes that lose each other shoots when. Both may shoot, and two BMCs may both obey;
 * so each node shoots only in its turn, and a turn is long enough for a shot to land. A node that comes too late for
 * its turn waits for its next one. Pure: both sides compute the same turns from what both had stored before the
 * failure.
 *
 * | turn       | begins                       | whose it is                                                    |
 * | ---------- | ---------------------------- | -------------------------------------------------------------- |
 * | first      | with the loss                | carries more, or as much and has the lower node id             |
 * | second     | `fence_delay`                | the other one                                                  |
 * | unsure     | a shot's time later          | one that can't know which of the two it is                     |
 * | last       | a shot's time later          | the same, with the higher node id: both may not know           |
 * | next cycle | a shot's time and a deadtime | the same again; the first turn of a node that seems to be cut off |
 *
 * With short keepalives and quick devices the first turn is shorter. The second one then begins sooner and lasts longer, so
 * that all later turns are those of versions without a short first turn.
 */
import { isolationMs } from '#src/fencing/isolation.ts';
import type { Millis } from '#src/host/ports.ts';

export interface Contender {
  readonly id: number;
  /** What the node carries; see weightOf in cluster/fencing/race-weights.ts. */
  readonly weight: number;
}

export type Place = 'first' | 'second' | 'unsure' | 'last';

export interface Turn {
  readonly place: Place;
  /** Reason of the turn, for people. */
  readonly why: string;
}

/** Values that decide how long a turn is, the same on both sides. */
export interface Pace {
  /** `fence_delay` of cluster.xml. */
  readonly configured: Millis | 'auto';
  /** By how much the two nodes may notice the same failure at different times. */
  readonly skew: Millis;
  readonly deadtime: Millis;
  /** How long the slower of the two takes to be off, from the order on. */
  readonly offMs: Millis;
  /** Whether ping targets are asked before a shot. */
  readonly asksPings: boolean;
  /** Whether the other node is known to keep a short first turn. The only value that the two sides need not share. */
  readonly peerIsQuick?: boolean;
}

/** Time to be off that is assumed before a fence has shown it: a BMC may hold the button for 4 s after it says ok. */
export const UNSEEN_OFF_MS: Millis = 5_000;
/** How late a node may come to its turn: clocks, schedulers and BMCs are not exact. */
export const MARGIN: Millis = 1_000;
/** The same for the shortest first turn: the view that declares the loss has to be stored within it. */
const LEAST_MARGIN: Millis = 400;

/** Decides which node goes first: the one that carries more; with equal weights, the one with the lower node id. */
export function turnOf(self: Contender, peer: Contender): Turn {
  const weights = `weight ${self.weight} against ${peer.weight}`;
  if (self.weight > peer.weight) return { place: 'first', why: `carries more (${weights})` };
  if (self.weight === peer.weight && self.id < peer.id)
    return { place: 'first', why: `carries as much (${weights}) and has the lower node id` };
  const because =
    self.weight < peer.weight
      ? `node ${peer.id} carries more (weight ${peer.weight} against ${self.weight})`
      : `node ${peer.id} carries as much (${weights}) and has the lower node id`;
  return { place: 'second', why: `lets the other go first: ${because}` };
}

/**
 * How long a node still waits for its turn, `elapsed` ms after the loss. One that seems to be cut off lets its first
 * turn pass, so the other, if it lives, has had each of its own by then.
 */
export function untilTurn(pace: Pace, place: Place, cutOff: boolean, elapsed: Millis): Millis {
  const { second, longer } = turnsOf(pace);
  const begins = { first: 0, second, unsure: second + longer, last: second + 2 * longer }[place];
  // The sides may count from heartbeats up to a deadtime apart, where only one direction is cut.
  const cycle = second + 3 * longer + pace.deadtime;
  // A turn that a long `fence_delay` has made longer than a shot needs may be used until its shot just lands in time.
  const spare = Math.max(0, second - stepOf(pace));
  const margin = MARGIN + spare - (place === 'first' ? savedMs(pace) : 0);
  // Before the first turn of all, the ping targets have been asked already.
  if (place === 'first' && !cutOff && elapsed >= 0 && elapsed <= margin + lookMs(pace)) return 0;
  if (place === 'second' && !cutOff && pace.peerIsQuick === true && elapsed < second)
    return Math.max(0, second - savedMs(pace) - elapsed);
  const missed = Math.max(0, Math.ceil((elapsed - begins - margin) / cycle));
  return Math.max(0, begins + Math.max(missed, cutOff ? 1 : 0) * cycle - elapsed);
}

/**
 * How long a node that went first waits with another try, `elapsed` ms after the loss: a shot in the other one's turn could cross that
 * one's, and both would be off. Who still lives after that turn races nobody.
 */
export function untilOthersTurnIsOver(pace: Pace, elapsed: Millis): Millis {
  const { second, longer } = turnsOf(pace);
  // Without a delay the other one shoots when it likes.
  const isBefore = second === 0 || elapsed + landsWithin(pace) <= second - savedMs(pace);
  return isBefore ? 0 : Math.max(0, second + longer - elapsed);
}

/** By how much the first turn is shorter: where everything else takes little time, so does coming to it. */
function savedMs(pace: Pace): Millis {
  if (pace.configured !== 'auto') return 0;
  return Math.max(0, MARGIN - Math.max(LEAST_MARGIN, pace.skew, landsWithin(pace)));
}

/** When the second turn begins at the latest, and how long it and each later one is. */
function turnsOf(pace: Pace): { readonly second: Millis; readonly longer: Millis } {
  const step = stepOf(pace);
  const second = pace.configured === 'auto' ? step : pace.configured;
  return { second, longer: Math.max(step, second) };
}

/** Least `fence_delay` with which two nodes can't both be shot, and what `auto` waits, before any fence was timed. */
export function safeDelays(
  race: Pick<Pace, 'skew' | 'asksPings'>,
  powerWait: Millis = 0,
): {
  readonly least: Millis;
  readonly auto: Millis;
} {
  const unseen = { ...race, offMs: Math.max(UNSEEN_OFF_MS, powerWait) };
  return { least: race.skew + landsWithin(unseen), auto: stepOf(unseen) };
}

/** Time from the decision to shoot until the power is off. */
function landsWithin(pace: Pick<Pace, 'offMs' | 'asksPings'>): Millis {
  return pace.offMs + lookMs(pace);
}

/** Time to ask the ping targets, and then the devices. */
function lookMs({ offMs, asksPings }: Pick<Pace, 'offMs' | 'asksPings'>): Millis {
  return asksPings ? isolationMs(offMs / CALLS_PER_SHOT) : 0;
}

/** Calls to a device in one `off`: a status, the order and a status again, as fence_ipmilan does. */
export const CALLS_PER_SHOT = 3;

/** Time within which a shot has landed that the other node may just have decided on. */
export function stepOf(pace: Pick<Pace, 'skew' | 'offMs' | 'asksPings'>): Millis {
  return Math.ceil(pace.skew + landsWithin(pace) + MARGIN);
}
