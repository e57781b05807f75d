/** The wording of the results of trial starts, which status, why and the web page share. */
import { duration } from '#src/base/elapsed-time.ts';
import { firstOf } from './format.ts';

interface Trial {
  readonly guest: string;
  readonly node: string;
  readonly state: string;
  readonly at?: number;
  readonly why?: string;
  readonly omitted?: readonly string[];
}

export function trialText({ guest, node, state, why, omitted }: Trial): string {
  const cause = why === undefined ? '' : `: ${why}`;
  const without = omitted === undefined ? '' : ` (not tested: ${omitted.join(', ')})`;
  if (state === 'proven') return `${guest} passed a trial start on ${node}${without}`;
  if (state === 'pending') return `${guest} is waiting for a trial start on ${node}`;
  return state === 'failed'
    ? `${guest} cannot start on ${node}${cause}`
    : `${guest} cannot be tested on ${node}${cause}`;
}

/** Each part that no check covers, with the guests that have it: `<shmem> (web0, db)`. */
export function untestedParts(trials: readonly Trial[]): readonly string[] {
  const all = trials.flatMap(({ guest, omitted = [] }) => omitted.map((part) => ({ guest, part })));
  return [...Map.groupBy(all, ({ part }) => part)].map(
    ([part, found]) => `${part} (${firstOf([...new Set(found.map(({ guest }) => guest))], 3)})`,
  );
}

/** One line for any number of guests. Undefined if there are no results. */
export function trialsSummary(trials: readonly Trial[], now: number): string | undefined {
  if (trials.length === 0) return undefined;
  const times = trials.flatMap(({ state, at }) => (state === 'proven' ? (at ?? []) : []));
  const count = (...states: readonly string[]): number =>
    trials.filter(({ state }) => states.includes(state)).length;
  const age = `${times.length > 1 ? 'the oldest ' : ''}${duration(Math.max(0, now - Math.min(now, ...times)))} ago`;
  const counts = [
    [times.length, `passed (${age})`],
    [count('failed'), 'failed'],
    [count('pending'), 'pending'],
    [count('unknown', 'unsupported'), 'not possible'],
  ] as const;
  return `Trial starts: ${counts.flatMap(([number, text]) => (number > 0 ? `${number} ${text}` : [])).join(', ')}`;
}
