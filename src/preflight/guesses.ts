/** Guesses which name was meant. Bounded: a daemon does it beside its heartbeats, and every service may have a slip. */
import { nearest } from '#src/config/suggest.ts';

export type Guess = (word: string, names: readonly string[]) => string | undefined;

const MOST = 100;

/** After that many words there are no more suggestions. */
export function createGuess(): Guess {
  let left = MOST;
  return (word, names) => (left-- > 0 ? nearest(word, names) : undefined);
}
