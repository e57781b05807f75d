/** The pause between repeated attempts. */
import type { Millis } from './ports.ts';

/** Doubles the first pause for each earlier repetition, up to `longest`. */
export function backoff(first: Millis, longest: Millis, repetitions: number): Millis {
  return Math.min(first * 2 ** repetitions, longest);
}
