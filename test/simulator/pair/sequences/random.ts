/** Generates a sequence of two to four events from a seed. */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import { EVENTS, type EventName } from './events.ts';
import { SETUPS, type Sequence, type SequenceStep, subjectsOf } from './sequence.ts';

/** An event occurs together with the previous one, during the reaction to it, or in the resulting state. */
const LONGEST_PAUSES: readonly Millis[] = [1_000, 8_000, 25_000, 70_000, 70_000];
const LONGEST_FAULTS: readonly Millis[] = [15_000, 60_000, 90_000];
const RESOLUTION_MS: Millis = 200;

export function randomSequence(seed: number): Sequence {
  const dice = createDice(seed).fork();
  const setup = dice.chance(0.8)
    ? dice.pick(['recommended', 'recommended', 'recommended', 'recommended', 'pinned', 'third-host'] as const)
    : dice.pick(['no-witness', 'no-self-fencing', 'pdu'] as const);
  const events = (Object.keys(EVENTS) as EventName[])
    .filter((name) => SETUPS[setup].witness || !name.startsWith('witness'))
    .flatMap((name) => Array.from({ length: EVENTS[name].weight }, () => name));
  const time = (limits: readonly Millis[]): Millis =>
    RESOLUTION_MS * dice.below(dice.pick(limits) / RESOLUTION_MS);
  const steps = Array.from({ length: 2 + dice.below(3) }, (_, index): SequenceStep => {
    const event = dice.pick(events);
    // No client reaches a guest without the switch, so a lasting failure would leave nothing to check.
    // The client cannot distinguish a guest on a crawling disk from one that is down.
    const isUndone =
      'undo' in EVENTS[event] && (event === 'switch' || event === 'data-crawls' || dice.chance(0.5));
    return {
      after: index === 0 ? 0 : time(LONGEST_PAUSES),
      event,
      node: 'isGlobal' in EVENTS[event] ? undefined : dice.pick(subjectsOf(setup, event)),
      lasts: isUndone ? 1_000 + time(LONGEST_FAULTS) : undefined,
    };
  });
  return { setup, seed, steps: dice.chance(0.5) ? [{ after: 0, event: 'load' }, ...steps] : steps };
}
